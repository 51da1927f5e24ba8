namespace Loom.Raft.Consensus;

/// <summary>
/// Which members the leader cannot count on. It has not heard them for an election timeout, or they still lack what was
/// committed an election timeout ago, or their match has stood still for two although entries wait for it.
/// This is the one meaning of "not well" (E12): for status, for the proof before a change, for the autopilot (E7), and for
/// <see cref="Counters"/>.
/// A heartbeat has them as bits by position in the configuration at the follower's match: both logs agree on that one.
/// Where the heartbeat names no match, each side can only take its newest.
/// </summary>
internal sealed class MissingMembers(CoreState state)
{
    private long expected;
    private long nextExpected;
    private long sampledAt;

    /// <summary>The term begins: only members that respond in it count.</summary>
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
            Progress member = members[i];
            bool isSelf = member.Id == state.Self;
            long match = isSelf ? state.Log.Log.DurableIndex : member.Match;
            member.ObserveMatch(match, state.Log.LastIndex, state.Now);
            member.IsMissing =
                IsStalled(member)
                || (!isSelf && (state.Now - member.LastHeard > state.ElectionTimeout || match < expected));
            missing |= member.IsMissing ? 1UL << i : 0;
        }

        return new VoterBits(state.Quorum.Configuration, missing);
    }

    /// <summary>Where each write waits for this member, the commit index stands still too, and does not show it.</summary>
    private bool IsStalled(Progress member) => member.StalledFor > 2 * state.ElectionTimeout;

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
    public static void Read(CoreState follower, Heartbeat heartbeat)
    {
        if (SharedAt(follower, heartbeat.Match) is { } shared)
        {
            follower.Missing = new VoterBits(shared, heartbeat.MissingBits);
        }
    }

    private static Configuration? SharedAt(CoreState member, long match) =>
        match == 0 ? member.Quorum.Configuration : member.Configurations.At(match);
}
