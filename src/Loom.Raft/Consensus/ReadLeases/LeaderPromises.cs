using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// G1 on the leader: asks the voters for their promise to elect no other leader, and knows until when a CommitQuorum has
/// promised. It asks only while a member wants a read lease, because a promise delays the next election.
/// </summary>
internal sealed class LeaderPromises(CoreState state, LeaderLog log, ConfirmationRounds rounds)
{
    private const long Never = long.MinValue;

    /// <summary>The configuration to whose positions <see cref="ends"/> belongs.</summary>
    private CommitQuorum? quorum;

    /// <summary>For each member: the time of this leader's clock before which its promise does not end.</summary>
    private long[] ends = [];

    private long firstRound;
    private long askUntil = Never;

    /// <summary>No other leader is elected before this time, apart from the error of the clocks.</summary>
    public long Until { get; private set; } = Never;

    /// <summary>A member has asked for a read lease lately.</summary>
    public bool AreWanted => state.Now < askUntil;

    /// <summary>A new term, or another configuration: the promises so far no longer count.</summary>
    public void Forget()
    {
        quorum = null;
        Until = Never;
    }

    public void Want() => askUntil = state.Now + state.ReadLeaseDuration;

    /// <summary>A round begins. The leader promises too.</summary>
    public void OnRound()
    {
        if (!AreWanted || state.ReadLeaseDuration == 0 || state.Configurations.Index > state.Commit)
        {
            return;
        }

        if (quorum is null)
        {
            (quorum, firstRound) = (state.Quorum, rounds.Sent);
            ends = new long[quorum.Count];
            Array.Fill(ends, Never);
        }

        if (Asks(state.Log.Log.DurableIndex))
        {
#if LOOM_MUTATIONS
            if (!Diagnostics.Mutations.On("G1-leader-does-not-promise"))
#endif
                state.Promise();
            Note(state.Self, state.Now);
        }
    }

    /// <summary>
    /// Whether the round asks a member with this match. The member must have the configuration on its disk. By that it
    /// knows the duration, and knows after a restart that it may have promised. With an entry of this term, its log no
    /// longer ends with another leader's configuration.
    /// </summary>
    public bool Asks(long match) =>
        quorum is not null && AreWanted && match >= Math.Max(state.Configurations.Index, log.FirstOfTerm);

    /// <summary>A member has promised in its response to this round. Its promise began after the round was sent.</summary>
    public void OnPromise(MemberId from, long round)
    {
        long age = rounds.Age(round, state.Now);
#if LOOM_MUTATIONS
        age = Diagnostics.Mutations.On("G2-promise-counts-from-response") ? Math.Min(age, 0) : age;
#endif
        // A fast clock ends its promise early (G8).
        if (quorum is not null && round >= firstRound && age >= 0 && !state.DoubtedClocks.Contains(from))
        {
            Note(from, state.Now - age);
        }
    }

    private void Note(MemberId member, long sentAt)
    {
        if (quorum!.PositionOf(member) is int position and >= 0)
        {
            ends[position] = Math.Max(ends[position], sentAt + state.ReadLeaseDuration);
            Until = quorum.Reached(ends);
#if LOOM_MUTATIONS
            Until = Diagnostics.Mutations.On("G2-one-promise-is-enough") ? ends.Max() : Until;
#endif
        }
    }
}
