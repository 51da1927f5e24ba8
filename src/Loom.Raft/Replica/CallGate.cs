using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>Decides whether this replica takes a call now, and whether it gives its state away.</summary>
internal sealed class CallGate(
    ReplicaOptions options,
    RaftCore core,
    ApplyQueue applyQueue,
    StateExchange exchange,
    ReplicaEffects effects
)
{
    /// <summary>The member is closing: it takes no new calls.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>There has been no leader for too long (N5), as the callers were told last.</summary>
    public bool NoQuorum { get; private set; }

    /// <inheritdoc cref="RaftNodeStatus.IsCutOff"/>
    public bool IsCutOff { get; private set; }

    /// <summary>When <see cref="NoticeQuorum"/> is due.</summary>
    public long NextDeadline { get; private set; } = long.MaxValue;

    /// <summary>This replica failed or is closing.</summary>
    public bool IsClosed => effects.Failure is not null || IsStopped;

    /// <summary>
    /// False: this replica failed, closes, or its state is wrong. A member that is filled from a wrong state is wrong,
    /// too, and may make that state the majority's (S5).
    /// </summary>
    public bool GivesState => !IsClosed && !exchange.IsQuarantined;

    /// <summary>What a caller is told whose deadline has passed.</summary>
    public RaftErrorCode Expired => NoQuorum ? RaftErrorCode.NoQuorum : RaftErrorCode.DeadlineExceeded;

    /// <summary>Why a new call is refused now, or 0.</summary>
    public RaftErrorCode Refusal(long now, bool isWrite) =>
        effects.Failure is not null ? effects.FailureCode
        : IsStopped ? RaftErrorCode.Stopped
        : core.NoQuorum(now) ? RaftErrorCode.NoQuorum
        : exchange.IsQuarantined ? RaftErrorCode.Corruption
        : isWrite && core.Commit - applyQueue.Applied > options.MaxForwardLag ? RaftErrorCode.Overloaded
        : 0;

    public void Stop() => IsStopped = true;

    /// <summary>Notices that the quorum is lost, or back.</summary>
    public void NoticeQuorum(long now)
    {
        if (core.NoQuorum(now) != NoQuorum)
        {
            NoQuorum = !NoQuorum;
            effects.StatusChanged = true;
        }

        long cutOffAt = core.CutOffAt;
        effects.StatusChanged |= IsCutOff != now >= cutOffAt;
        IsCutOff = now >= cutOffAt;
        NextDeadline = IsCutOff ? long.MaxValue : cutOffAt;
    }
}
