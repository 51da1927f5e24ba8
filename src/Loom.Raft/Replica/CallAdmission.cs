using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Decides whether this replica accepts a new call now, and whether it may give a snapshot of its state to others.
/// </summary>
internal sealed class CallAdmission(
    ReplicaOptions options,
    RaftCore core,
    ApplyQueue applyQueue,
    StateExchange exchange,
    ReplicaEffects effects
)
{
    /// <summary>True if the member is closing, and so takes no new calls.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>
    /// True if there has been no leader for too long, as of the last <see cref="NoticeQuorum"/> (rule N5).
    /// </summary>
    public bool NoQuorum { get; private set; }

    /// <inheritdoc cref="RaftNodeStatus.IsCutOff"/>
    public bool IsCutOff { get; private set; }

    /// <summary>The time at which <see cref="NoticeQuorum"/> must be called at the latest, in ns.</summary>
    public long NextDeadline { get; private set; } = long.MaxValue;

    /// <summary>True if this replica has failed or is closing.</summary>
    public bool IsClosed => effects.Failure is not null || IsStopped;

    /// <summary>
    /// True if this replica may give its state to others. It may not if it has failed or closes, or if its state is
    /// wrong: a copy would be wrong too, and could make that state the majority's (rule S5).
    /// </summary>
    public bool GivesState => !IsClosed && !exchange.IsQuarantined;

    /// <summary>The error for a caller whose deadline has passed.</summary>
    public RaftErrorCode Expired => NoQuorum ? RaftErrorCode.NoQuorum : RaftErrorCode.DeadlineExceeded;

    /// <summary>
    /// Returns the error with which a new read or write on this replica must be refused now, or 0 if it is accepted.
    /// </summary>
    public RaftErrorCode Refusal(long now, bool isWrite)
    {
        if (effects.Failure is not null)
        {
            return effects.FailureCode;
        }

        if (IsStopped)
        {
            return RaftErrorCode.Stopped;
        }

        if (core.NoQuorum(now))
        {
            return RaftErrorCode.NoQuorum;
        }

        if (exchange.IsQuarantined)
        {
            return RaftErrorCode.Corruption;
        }

        bool isFarBehind = core.Commit - applyQueue.Applied > options.MaxForwardLag;
        return isWrite && isFarBehind ? RaftErrorCode.Overloaded : 0;
    }

    public void Stop() => IsStopped = true;

    /// <summary>
    /// Updates <see cref="NoQuorum"/> and <see cref="IsCutOff"/>, and asks for a new status if either has changed.
    /// </summary>
    public void NoticeQuorum(long now)
    {
        if (core.NoQuorum(now) != NoQuorum)
        {
            NoQuorum = !NoQuorum;
            effects.StatusChanged = true;
        }

        long cutOffAt = core.CutOffAt;
        bool isCutOff = now >= cutOffAt;
        if (isCutOff != IsCutOff)
        {
            IsCutOff = isCutOff;
            effects.StatusChanged = true;
        }

        NextDeadline = IsCutOff ? long.MaxValue : cutOffAt;
    }
}
