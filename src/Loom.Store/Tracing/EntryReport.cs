using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// One member's timings for a log entry, as it reports them to another member. Durations are in ticks since the entry
/// was appended to the reporting member's log, so no clock reading leaves a member. A duration is null if it has not
/// ended yet, or is forgotten.
/// </summary>
/// <param name="IsDurable">Whether the member has flushed the entry.</param>
/// <param name="Disk">The time until the entry was flushed.</param>
/// <param name="Commit">The time until the member knew that the entry was committed.</param>
/// <param name="Acknowledged">The time until each other member acknowledged the entry, by member id. Only the leader
/// that appended the entry reports it.</param>
/// <param name="Holder">The holder of a read lease that delayed the commit. Only that leader reports it.</param>
internal sealed record EntryReport(
    bool IsDurable = false,
    long? Disk = null,
    long? Commit = null,
    Dictionary<ulong, long>? Acknowledged = null,
    HolderWait? Holder = null
)
{
    /// <summary>Converts a member's clock readings for an entry into durations.</summary>
    /// <param name="times">The readings for a committed entry.</param>
    /// <param name="self">The member that took the readings.</param>
    /// <param name="isApplied">Whether that member has applied the entry. The entry is then durable, even if the time
    /// of its flush is forgotten.</param>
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

    /// <summary>
    /// Merges this report with a later one from the same member. The later one knows more of the late steps, but may
    /// have forgotten the early ones.
    /// </summary>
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

/// <summary>
/// The id of a member with a read lease, and how long a commit waited for that member after a quorum had the entry.
/// </summary>
internal sealed record HolderWait(ulong Member, long Ticks);
