using System.Numerics;

namespace Loom.Raft.Consensus;

/// <summary>
/// Watches whether the leader still hears a quorum, and which rounds of heartbeats that quorum has confirmed.
/// </summary>
/// <remarks>
/// A leader that hears no quorum may have been replaced without knowing it, so it must step down. Raft calls this
/// check-quorum (rule E2). The class also notices a quorum that keeps responding late, in which case another member may
/// be a better leader (rule E8).
/// </remarks>
internal sealed class QuorumContact(CoreState state, ConfirmationRounds rounds, Replicator replicator)
{
    /// <summary>
    /// The number of heartbeats for which the leader still counts on a suspected member. It waits that long because
    /// stepping down causes an election.
    /// </summary>
    private const int GraceHeartbeats = 2;

    private const uint LastTwentyHeartbeats = (1 << 20) - 1;

    /// <summary>
    /// The min delay at which a response counts as overdue, in ns. A busy machine delays responses by tens of ms,
    /// however short the heartbeat interval is.
    /// </summary>
    private const long MinStall = 50_000_000;

    private const long Minute = 60_000_000_000;

    /// <summary>How long the newest confirmed round of heartbeats took, and the quickest one of this term, in ns.</summary>
    private long roundTime;
    private long leastRoundTime;
    private long heardAt;
    private long resignedAt;
    private int resignations;

    /// <summary>
    /// Has one bit for each of the last twenty heartbeats, which is set if the quorum was overdue. The lowest bit is
    /// the newest.
    /// </summary>
    private uint stalls;

    /// <summary>The earliest time at which <see cref="IsLost"/> may return true.</summary>
    public long Deadline { get; private set; }

    /// <summary>
    /// True if the quorum was overdue at five or more of the last twenty heartbeats, in separate stalls. A single stall
    /// does not count, because it may have been a pause.
    /// </summary>
    public bool IsUnsteady =>
        BitOperations.PopCount(stalls) >= 5 && BitOperations.PopCount(stalls & ~(stalls << 1)) > 1;

    /// <summary>Starts a term of this leader. The election counts as its first contact with a quorum.</summary>
    public void Begin()
    {
        rounds.Begin(state.Now);
        Heard(state.Now);
        Deadline = state.Now + state.ElectionTimeout + 1;
        stalls = 0;
        roundTime = 0;
        leastRoundTime = long.MaxValue;
    }

    /// <summary>
    /// Confirms this leader now, as if a quorum had responded to a round of heartbeats. That is for a sole voter, which
    /// needs no response from others (rule T5).
    /// </summary>
    public void ConfirmAlone()
    {
        state.ClusterTime.Confirmed(state.Now);
        Heard(state.Now);
    }

    /// <summary>
    /// Checks which round of heartbeats a quorum has responded to, and returns whether a further round is now
    /// confirmed.
    /// </summary>
    public bool Confirm()
    {
        if (!rounds.Confirm(replicator.RoundReached()))
        {
            return false;
        }

        if (rounds.Age(rounds.Confirmed, state.Now) is >= 0 and long age)
        {
            roundTime = age;
            leastRoundTime = Math.Min(leastRoundTime, age);
        }

        state.ClusterTime.Confirmed(state.Now);
        Heard(Math.Max(heardAt, replicator.HeardReached()));
        return true;
    }

    /// <summary>
    /// Returns whether heartbeats queue on the way to a quorum for clearly longer than this round trip of another voter.
    /// They need no flush, so slow disks do not delay them. The distance does not count, because it is in every round.
    /// </summary>
    public bool IsCongested(long otherRoundTrip)
    {
        long current = Math.Max(roundTime, rounds.Age(rounds.Confirmed + 1, state.Now));
        return current - leastRoundTime > otherRoundTrip + MinStall;
    }

    /// <summary>
    /// Records whether the responses of a quorum are overdue at the heartbeat that was due at <paramref name="dueAt"/>.
    /// If the leader itself is late, the quorum does not count as overdue.
    /// </summary>
    public void Sample(long dueAt)
    {
        long interval = state.Options.HeartbeatNanoseconds;
        bool isOverdue =
            state.Now - dueAt < interval / 4
            && state.Now - replicator.HeardReached() > interval + Math.Max(interval / 2, MinStall);
        stalls = ((stalls << 1) | (isOverdue ? 1u : 0)) & LastTwentyHeartbeats;
    }

    /// <summary>
    /// Returns whether this member may give up leadership now because of its links, and counts that if so.
    /// </summary>
    /// <remarks>
    /// If each leader finds its links worse than its successor's, another change does not help. So from the third time
    /// on the member must wait, and the wait doubles from a minute to about an hour.
    /// </remarks>
    public bool TryResign()
    {
        if (state.Now - resignedAt > 120 * Minute)
        {
            resignations = 0;
        }

        if (resignations >= 2 && state.Now - resignedAt < Minute << Math.Min(resignations - 2, 6))
        {
            return false;
        }

        resignedAt = state.Now;
        resignations++;
        return true;
    }

    public void Suspect(Progress member)
    {
        member.SuspectedAt = Math.Min(member.SuspectedAt, state.Now);
        Deadline = Math.Min(Deadline, TrustedUntil(member));
    }

    /// <summary>
    /// Returns whether the members that this leader still counts on are no quorum any more. It may then have been
    /// replaced without knowing it.
    /// </summary>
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
            if (isLost && member.LastHeard > (suspect?.LastHeard ?? long.MinValue))
            {
                suspect = member;
            }
        }

        Deadline = state.Quorum.Reached(until);
        if (state.Now >= Deadline && suspect is not null)
        {
            state.Suspicions.Raise(suspect.Id, suspect.LastHeard);
        }

        return state.Now >= Deadline;
    }

    /// <summary>
    /// Returns the time until which the leader counts on a silent member. That is one election timeout after its last
    /// message, or sooner if it is suspected.
    /// </summary>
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
