using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// The two newest durable checkpoints of the state. The log is cut behind them. Invariant (L9): previous ≤ checkpoint ≤
/// applied.
/// </summary>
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

    /// <summary>Index of the newest; 0: none.</summary>
    public long Index { get; private set; } = opened.CheckpointIndex;

    /// <summary>
    /// Index of the one before it, to which this member may have to fall back: the log is never cut above it. 0: none.
    /// </summary>
    public long PreviousIndex { get; private set; } = opened.PreviousCheckpointIndex;

    /// <summary>One was completed.</summary>
    /// <param name="now">The monotonic clock.</param>
    /// <param name="taken">The new one, and the one before it.</param>
    /// <param name="applied">Everything up to here is applied here.</param>
    /// <param name="mayCut">False: the state is wrong, and nothing may be thrown away on the strength of its
    /// checkpoints.</param>
    public void Take(long now, CheckpointTaken taken, long applied, bool mayCut)
    {
        // It was begun before a snapshot was installed above it, and is on disk only now: the installed state is the
        // newest.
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

        (Index, PreviousIndex) = (taken.Index, taken.PreviousIndex);
        if (mayCut)
        {
            CutLog(now, applied);
        }
    }

    /// <summary>A state was installed: it is both.</summary>
    public void Replace(in OpenedState installed) =>
        (Index, PreviousIndex) = (installed.CheckpointIndex, installed.PreviousCheckpointIndex);

    /// <summary>Cuts off damaged entries, as far as the newest checkpoint holds them. The one before may be of no use then.</summary>
    public void CutDamaged(long now, long last)
    {
        long limit = Math.Min(last, Index);
        PreviousIndex = limit > PreviousIndex ? 0 : PreviousIndex;
        consensus.Step(now, new TruncateLog(limit));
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
