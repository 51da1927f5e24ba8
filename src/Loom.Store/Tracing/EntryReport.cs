using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// What one member tells another about an entry. Durations are ticks since the entry came into its log: no reading of a
/// clock leaves a member. Null: not yet, or forgotten.
/// </summary>
/// <param name="IsDurable">The entry is flushed there.</param>
/// <param name="Disk">Until it was flushed.</param>
/// <param name="Commit">Until the member knew that it is committed.</param>
/// <param name="Acknowledged">Only from the leader that appended it: until each other member's acknowledgement.</param>
/// <param name="Holder">Only from that leader: the holder of a read lease that delayed the commit.</param>
internal sealed record EntryReport(
    bool IsDurable = false,
    long? Disk = null,
    long? Commit = null,
    Dictionary<ulong, long>? Acknowledged = null,
    HolderWait? Holder = null
)
{
    /// <param name="times">Of a committed entry.</param>
    /// <param name="self">The member that has these times.</param>
    /// <param name="isApplied">The entry is applied there. So it is durable, also where the time is forgotten.</param>
    public static EntryReport Of(EntryTimes times, MemberId self, bool isApplied) =>
        new(
            isApplied || times.Durable is not null,
            (times.Durable - times.Appended) / 100,
            (times.Committed - times.Appended) / 100,
            times.Leader == self && times.Appended is { } appended
                ? times.Acknowledged.ToDictionary(heard => heard.Key, heard => (heard.Value - appended) / 100)
                : null,
            times is { AwaitedHolder: var (holder, since), Committed: { } committed }
                ? new HolderWait(holder.Value, (committed - since) / 100)
                : null
        );

    /// <summary>A later response knows more of what came late, and may have forgotten what came early.</summary>
    public EntryReport With(EntryReport later) =>
        new(
            IsDurable || later.IsDurable,
            Disk ?? later.Disk,
            Commit ?? later.Commit,
            Acknowledged is null || later.Acknowledged is null
                ? Acknowledged ?? later.Acknowledged
                : Acknowledged.UnionBy(later.Acknowledged, heard => heard.Key).ToDictionary(),
            Holder ?? later.Holder
        );
}

/// <summary>The id of a holder, and how long the commit waited for it after a quorum had the entry.</summary>
internal sealed record HolderWait(ulong Member, long Ticks);
