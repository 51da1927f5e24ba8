namespace Loom.Store.Watch;

/// <summary>
/// Creates the errors that end a watch. Each has a code, and a message with the cause and then the fix.
/// </summary>
internal static class WatchEnds
{
    public static WatchCompactedException Compacted(long from, long compacted) =>
        new(
            $"the watch needs revision {from}, and the history below {compacted} is compacted. Read the keys again, and watch from the revision after that of the response.",
            new Revision(compacted)
        );

    public static LoomException Lost() =>
        new(
            LoomErrorCode.WatchLost,
            "the state of this member was found to differ from that of the majority, and what this watch delivered may have been wrong. Read the keys again, on another member, and watch from the revision after that of the response."
        );

    public static LoomException Failed(string why) =>
        new(
            LoomErrorCode.MemberFailed,
            $"this member failed and delivers nothing more: {why.TrimEnd('.')}. Go on at another member, from the revision after the last that was delivered."
        );

    public static LoomException TooMany(int limit) =>
        new(
            LoomErrorCode.Overloaded,
            $"{limit} watches are open on this member already. Close some, or watch on another member."
        );
}
