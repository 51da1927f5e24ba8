namespace Loom.Raft.Consensus;

/// <summary>Finds the members that the leader cannot count on, and shares that list with the followers.</summary>
/// <remarks>
/// <para>A member is <i>missing</i> in each of these cases (rule E12):</para>
/// <list type="bullet">
/// <item>The leader has not heard it for an election timeout.</item>
/// <item>It still lacks entries that were committed an election timeout ago.</item>
/// <item>It has flushed nothing for two election timeouts, although entries wait for it.</item>
/// </list>
/// <para>The status, the check before a change of the members, the autopilot (rule E7) and <see cref="Counters"/> all
/// use this one definition.</para>
/// <para>A heartbeat carries the list as bits by position. The positions are those of the configuration at the
/// follower's match, because both logs agree on that one. If the heartbeat names no match, each side can only take its
/// newest configuration.</para>
/// </remarks>
internal sealed class MissingMembers(CoreState state)
{
    /// <summary>An earlier commit index, which each member should have reached by now.</summary>
    private long expected;

    private long nextExpected;
    private long sampledAt;

    /// <summary>
    /// Starts anew to check which members keep up, for a new term of this leader. A member counts as healthy only once
    /// it has responded in this term.
    /// </summary>
    public void Begin()
    {
        expected = state.Commit;
        nextExpected = state.Commit;
        sampledAt = state.Now;
    }

    /// <summary>
    /// Notes the commit index once in each election timeout, and expects all members to have reached the one noted
    /// before. Call it at each heartbeat.
    /// </summary>
    public void Sample()
    {
        if (state.Now - sampledAt >= state.ElectionTimeout)
        {
            expected = nextExpected;
            nextExpected = state.Commit;
            sampledAt = state.Now;
        }
    }

    /// <summary>
    /// Updates <see cref="Progress.IsMissing"/> of each member, and returns the set of those that are missing.
    /// </summary>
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
            if (member.IsMissing)
            {
                missing |= 1UL << i;
            }
        }

        return new VoterBits(state.Quorum.Configuration, missing);
    }

    /// <summary>
    /// Returns whether a member has flushed nothing for too long. If every write needs this member, the commit index
    /// stands still too, so a comparison with that index would not show it.
    /// </summary>
    private bool IsStalled(Progress member) => member.StalledFor > 2 * state.ElectionTimeout;

    /// <summary>
    /// Returns the members that the leader cannot count on, for a heartbeat to a follower whose log equals the leader's
    /// up to <paramref name="match"/>. The result has one bit for each position in the configuration that is in force
    /// there.
    /// </summary>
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
            if (missing.Contains(id))
            {
                bits |= VoterBits.BitOf(id, shared);
            }
        }

        return bits;
    }

    /// <summary>
    /// Takes the list of missing members from a heartbeat, on a follower. If the configuration of those bits has left
    /// its log, the follower keeps the previous list.
    /// </summary>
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
