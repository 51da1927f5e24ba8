using System.Numerics;

namespace Loom.Raft.Consensus;

/// <summary>
/// Whether the leader still hears a CommitQuorum (check-quorum, E2), whether it does so steadily (E8), and which
/// confirmation rounds that quorum has responded to.
/// </summary>
internal sealed class QuorumContact(CoreState state, ConfirmationRounds rounds, Replicator replicator)
{
    /// <summary>A leader that steps down causes an election by itself. So it gives the suspects two more heartbeats.</summary>
    private const int GraceHeartbeats = 2;

    private const uint LastTwentyHeartbeats = (1 << 20) - 1;

    /// <summary>A busy machine holds a response up by tens of ms, however short the heartbeat interval is.</summary>
    private const long LeastStall = 50_000_000;

    private const long Minute = 60_000_000_000;

    private long heardAt;
    private long resignedAt;
    private int resignations;

    /// <summary>A bit for each heartbeat at which the quorum was overdue, the newest lowest.</summary>
    private uint stalls;

    /// <summary>When <see cref="IsLost"/> may become true.</summary>
    public long Deadline { get; private set; }

    /// <summary>The quorum was overdue at a quarter of the last twenty heartbeats, in several stalls. One stall may be a pause.</summary>
    public bool IsUnsteady =>
        BitOperations.PopCount(stalls) >= 5 && BitOperations.PopCount(stalls & ~(stalls << 1)) > 1;

    /// <summary>The election was the first contact.</summary>
    public void Begin()
    {
        rounds.Begin(state.Now);
        Heard(state.Now);
        (Deadline, stalls) = (state.Now + state.ElectionTimeout + 1, 0);
    }

    /// <summary>
    /// A single voter needs no other voter's response: each wake-up of the loop is a confirmed round (T5).
    /// </summary>
    public void ConfirmAlone()
    {
        state.ClusterTime.Confirmed(state.Now);
        Heard(state.Now);
    }

    /// <summary>True: a round was confirmed that was not before.</summary>
    public bool Confirm()
    {
        if (!rounds.Confirm(replicator.RoundReached()))
        {
            return false;
        }

        state.ClusterTime.Confirmed(state.Now);
        Heard(Math.Max(heardAt, replicator.HeardReached()));
        return true;
    }

    /// <summary>At each heartbeat. If the leader itself is late, the quorum is not to blame.</summary>
    public void Sample(long dueAt)
    {
        long interval = state.Options.HeartbeatNanoseconds;
        bool isOverdue =
            state.Now - dueAt < interval / 4
            && state.Now - replicator.HeardReached() > interval + Math.Max(interval / 2, LeastStall);
        stalls = ((stalls << 1) | (isOverdue ? 1u : 0)) & LastTwentyHeartbeats;
    }

    /// <summary>
    /// False: this member has given up leadership for its links too often. If each leader finds its links worse than its
    /// successor's, another one does not help. From the third time on the wait doubles, from a minute to an hour.
    /// </summary>
    public bool TryResign()
    {
        resignations = state.Now - resignedAt > 120 * Minute ? 0 : resignations;
        if (resignations >= 2 && state.Now - resignedAt < Minute << Math.Min(resignations - 2, 6))
        {
            return false;
        }

        (resignedAt, resignations) = (state.Now, resignations + 1);
        return true;
    }

    public void Suspect(Progress member)
    {
        member.SuspectedAt = Math.Min(member.SuspectedAt, state.Now);
        Deadline = Math.Min(Deadline, TrustedUntil(member));
    }

    /// <summary>No CommitQuorum is left that this leader trusts, so it may be deposed without knowing it.</summary>
    public bool IsLost()
    {
        if (state.Now < Deadline)
        {
            return false;
        }

        Heard(Math.Max(heardAt, replicator.HeardReached()));
        Span<long> until = stackalloc long[replicator.Members.Length];
        Progress? suspect = null;
        for (int i = 0; i < until.Length; i++)
        {
            Progress member = replicator.Members[i];
            until[i] = member.Id == state.Self ? state.Now + state.ElectionTimeout : TrustedUntil(member);
            bool isLost = until[i] <= state.Now && state.Quorum.IsVoter(i);
            suspect = isLost && member.LastHeard > (suspect?.LastHeard ?? long.MinValue) ? member : suspect;
        }

        Deadline = state.Quorum.Reached(until);
        if (state.Now >= Deadline && suspect is not null)
        {
            state.Suspicions.Raise(suspect.Id, suspect.LastHeard);
        }

        return state.Now >= Deadline;
    }

    private long TrustedUntil(Progress member)
    {
        long limit = member.LastHeard + state.ElectionTimeout + 1;
        long suspected = Math.Max(member.SuspectedAt, member.LastHeard + state.Suspicions.MinSilence);
        return suspected < limit
            ? Math.Min(limit, suspected + (GraceHeartbeats * state.Options.HeartbeatNanoseconds))
            : limit;
    }

    private void Heard(long at)
    {
        heardAt = at;
        state.LeaderHeardAt = at;
    }
}
