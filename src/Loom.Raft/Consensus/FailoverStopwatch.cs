using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Measures the three parts of a failover that this member wins: until it suspects the leader, until it is elected,
/// and until its first commit. The times are only shown to operators, and no decision depends on them.
/// </summary>
internal sealed class FailoverStopwatch(CoreState state, Follower follower)
{
    /// <summary>
    /// When this member first asked for pre-votes since it last heard a leader, or null if it has not.
    /// </summary>
    private long? suspectedAt;

    /// <summary>
    /// Since when the former leader has committed nothing, if it has said so. A leader that hears no quorum still sends
    /// heartbeats, so the pause of writes may be older than its silence.
    /// </summary>
    private long stalledAt = long.MaxValue;

    /// <summary>The failover that waits for its first commit, or null.</summary>
    private Failover? pending;

    private long electedAt;

    /// <inheritdoc cref="RaftCore.LastFailover"/>
    public Failover? Last { get; private set; }

    /// <summary>Forgets the measurement under way, because the cluster has a leader.</summary>
    public void Reset()
    {
        suspectedAt = null;
        stalledAt = long.MaxValue;
    }

    public void OnLeaderSuspected() => suspectedAt ??= state.Now;

    public void OnPreVoteRequest(PreVoteRequest request)
    {
        bool isPlausible = request.StalledFor >= 0 && request.StalledFor <= 3 * state.ElectionTimeout;
        if (request.From == follower.LastLeader && isPlausible)
        {
            stalledAt = Math.Min(stalledAt, state.Now - request.StalledFor);
        }
    }

    /// <summary>
    /// Notes the election of this member. A transfer, a first election and a re-election are no failover.
    /// </summary>
    public void OnElected()
    {
        MemberId former = follower.LastLeader;
        pending = null;
        if (suspectedAt is { } suspected && !former.IsNone && former != state.Self)
        {
            long pausedAt = Math.Min(follower.HeardAt, stalledAt);
            pending = new Failover(state.Term, former, suspected - pausedAt, state.Now - suspected, 0);
            electedAt = state.Now;
        }

        Reset();
    }

    public void OnCommitted()
    {
        if (pending is { } failover)
        {
            Last = failover with { Commit = state.Now - electedAt };
            pending = null;
            state.Output.StateChanged = true;
        }
    }
}
