namespace Loom.Raft.Observers;

/// <summary>How far a replica has applied the log.</summary>
/// <param name="Index">The index of the last entry that it has applied.</param>
/// <param name="Activity">A number that changes as long as the replica gets on. The index does not show that, because
/// it stands still during a batch of entries or a snapshot, which may take many seconds.</param>
internal readonly record struct AppliedReport(long Index, long Activity);

/// <summary>Tells a slow replica, for which bulk work waits, from a stuck one, for which it does not (rule P10).</summary>
internal sealed class ApplyProgress
{
    /// <summary>The nanoseconds without any change after which a replica is stuck. An observer reports each second.</summary>
    public const long StuckAfter = 3_000_000_000;

    private AppliedReport last;
    private long stuckAt = long.MinValue;

    public void Note(AppliedReport report, long now)
    {
        if (report != last)
        {
            last = report;
            stuckAt = now + StuckAfter;
        }
    }

    /// <summary>Returns whether the replica has yet to apply this index, and is getting on.</summary>
    public bool IsApproaching(long index, long now) => last.Index < index && now < stuckAt;
}
