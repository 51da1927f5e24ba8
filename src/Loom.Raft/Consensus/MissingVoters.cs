namespace Loom.Raft.Consensus;

/// <summary>
/// Which voters the leader cannot count on: it has not heard them for an election timeout, or they still lack what was
/// committed an election timeout ago. For what people are told of further losses, for the proof before a change (E7),
/// and for <see cref="Counters"/>.
/// A heartbeat has them as bits by position in the configuration at the follower's match: both logs agree on that one.
/// Where the heartbeat names no match, each side can only take its newest.
/// </summary>
internal sealed class MissingVoters(CoreState state)
{
    private long expected;
    private long nextExpected;
    private long sampledAt;

    /// <summary>The term begins: only members that answer in it count.</summary>
    public void Begin()
    {
        expected = nextExpected = state.Commit;
        sampledAt = state.Now;
    }

    /// <summary>At each heartbeat.</summary>
    public void Sample()
    {
        if (state.Now - sampledAt >= state.ElectionTimeout)
        {
            (expected, nextExpected, sampledAt) = (nextExpected, state.Commit, state.Now);
        }
    }

    public VoterBits Find(ReadOnlySpan<Progress> members)
    {
        ulong missing = 0;
        for (int i = 0; i < members.Length; i++)
        {
            bool counts =
                members[i].Id == state.Self
                || (state.Now - members[i].LastHeard <= state.ElectionTimeout && members[i].Match >= expected);
            missing |= !counts && state.Quorum.IsVoter(i) ? 1UL << i : 0;
        }

        return new VoterBits(state.Quorum.Configuration, missing);
    }

    /// <summary>On the leader: the bits for a heartbeat that names this match.</summary>
    public static ulong BitsFor(CoreState leader, long match)
    {
        VoterBits missing = leader.Missing;
        if (missing.Bits == 0 || SharedAt(leader, match) is not { } shared || ReferenceEquals(shared, missing.Among))
        {
            return missing.Bits;
        }

        ulong bits = 0;
        foreach (MemberId id in leader.Quorum.Ids)
        {
            bits |= missing.Contains(id) ? VoterBits.BitOf(id, shared) : 0;
        }

        return bits;
    }

    /// <summary>On a follower. Where the configuration has left its log, it keeps what it was told before.</summary>
    public static void Read(CoreState follower, Message heartbeat)
    {
        if (SharedAt(follower, heartbeat.Index) is { } shared)
        {
            follower.Missing = new VoterBits(shared, heartbeat.Context);
        }
    }

    private static Configuration? SharedAt(CoreState member, long match) =>
        match == 0 ? member.Quorum.Configuration : member.Configurations.At(match);
}
