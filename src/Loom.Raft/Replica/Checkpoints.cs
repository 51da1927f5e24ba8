using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Tracks the two newest durable checkpoints of the state, and cuts off the start of the log that they make
/// unnecessary.
/// </summary>
/// <remarks>The invariant is: previous checkpoint ≤ newest checkpoint ≤ applied index (rule L9).</remarks>
internal sealed class Checkpoints(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    IReplicaLog log,
    in OpenedState opened
)
{
    private readonly LogRetention retention = new(options);
    private readonly List<PeerView> peers = [];
    private readonly List<MemberId> missing = [];

    /// <summary>The index of the newest checkpoint, or 0 if there is none.</summary>
    public long Index { get; private set; } = opened.CheckpointIndex;

    /// <summary>
    /// The index of the checkpoint before the newest, or 0 if there is none. The log is kept from there on, because the
    /// member falls back to that checkpoint if the newest is damaged.
    /// </summary>
    public long PreviousIndex { get; private set; } = opened.PreviousCheckpointIndex;

    /// <summary>Notes a checkpoint that has become durable, and cuts the log as far as that allows.</summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="taken">The indexes of the new checkpoint and of the one before it.</param>
    /// <param name="applied">The index up to which this replica has applied the log.</param>
    /// <param name="mayCut">False if the state is known to be wrong. No entry may then be dropped on the strength of
    /// its checkpoints.</param>
    public void Take(long now, CheckpointTaken taken, long applied, bool mayCut)
    {
        // This checkpoint was started before a later snapshot was installed, so the snapshot stays the newest state.
        if (taken.Index < Index)
        {
            return;
        }

        if (taken.Index > applied || taken.PreviousIndex > taken.Index)
        {
            throw new InvalidOperationException(
                $"checkpoint {taken.Index} after {taken.PreviousIndex} breaks previous ≤ checkpoint ≤ applied ({applied})"
            );
        }

        Index = taken.Index;
        PreviousIndex = taken.PreviousIndex;
        NoteMissing(now);
        if (taken.FreeBytes < options.SpareDiskBytes)
        {
            _ = retention.GiveUpMissing(now);
        }

        if (mayCut)
        {
            CutLog(now, applied);
        }
    }

    /// <summary>
    /// Cuts off the entries that were kept only for missing members, because the disk is full. No further checkpoint may
    /// come until there is space (rule S6).
    /// </summary>
    public void FreeSpace(long now, long applied)
    {
        if (retention.GiveUpMissing(now))
        {
            CutLog(now, applied);
        }
    }

    /// <summary>
    /// Notes an installed snapshot, which counts as both the newest checkpoint and the one before it.
    /// </summary>
    public void Replace(in OpenedState installed)
    {
        Index = installed.CheckpointIndex;
        PreviousIndex = installed.PreviousCheckpointIndex;
    }

    /// <summary>
    /// Cuts the log up to the damaged entry <paramref name="last"/>, but not beyond the newest checkpoint. If the cut
    /// passes the previous checkpoint, that one can no longer be used.
    /// </summary>
    public void CutDamaged(long now, long last)
    {
        long limit = Math.Min(last, Index);
        if (limit > PreviousIndex)
        {
            PreviousIndex = 0;
        }

        consensus.Step(now, new TruncateLog(limit));
    }

    private void NoteMissing(long now)
    {
        // During an election no member is known to be missing, so the last list stays.
        if (!core.Leader.IsNone)
        {
            missing.Clear();
            core.MissingMembers(missing);
            retention.NoteMissing(now, missing);
        }
    }

    private void CutLog(long now, long applied)
    {
        core.Peers(peers);
        long limit = retention.Limit(now, PreviousIndex, applied, log, peers, core.Pins);
        if (limit > log.BaseIndex)
        {
            consensus.Step(now, new TruncateLog(limit));
        }
    }
}
