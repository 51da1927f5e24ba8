namespace Loom.Raft;

/// <summary>
/// No state on this member's disk can be used, and its log does not reach back far enough to rebuild one. The member
/// needs a snapshot from another member that reaches at least <see cref="MinIndex"/>.
/// </summary>
public sealed class SnapshotNeededException : RaftException
{
    /// <summary>Creates the exception. <paramref name="what"/> says why the state on disk cannot be used.</summary>
    public SnapshotNeededException(long minIndex, string what, Exception? inner = null)
        : base(
            RaftErrorCode.Corruption,
            $"This member needs a snapshot from another member that holds at least entry {minIndex}: {what}. Nothing was changed on its disk",
            WriteOutcome.NotApplied,
            inner
        ) => MinIndex = minIndex;

    /// <summary>The lowest index that the snapshot must reach. This member's log starts after that index.</summary>
    public long MinIndex { get; }
}
