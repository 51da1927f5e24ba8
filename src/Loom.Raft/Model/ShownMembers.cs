namespace Loom.Raft.Model;

/// <summary>Works out the members that Loom shows to people and their scripts (rule E17).</summary>
/// <remarks>
/// <para>Consensus uses a configuration as soon as it is appended, but a list must not. An operator stops a member once
/// no list shows it, and a voter that leaves is needed until the configuration <i>after</i> the joint one is committed.
/// Until then a voter may still go by the joint configuration, or a new leader may drop the change.</para>
/// <para>So the list has the members of both sides of a change, and each that votes on either side is a voter.</para>
/// </remarks>
internal static class ShownMembers
{
    /// <summary>Returns the list of a member that has these configurations in its log, and this commit index.</summary>
    public static Configuration Of(IReadOnlyList<ConfigurationAt> log, long commit) =>
        Of(log[^1].Configuration, CommittedOf(log, commit));

    /// <summary>Returns the list for a configuration that is committed. An observer gets no others.</summary>
    public static Configuration Of(Configuration committed) => Of(committed, committed);

    /// <summary>
    /// Returns the newest configuration that is known to be committed. All but the last one are, because a leader
    /// appends a configuration only after the previous one is committed (rule E4).
    /// </summary>
    public static Configuration CommittedOf(IReadOnlyList<ConfigurationAt> log, long commit) =>
        log.Count > 1 && log[^1].Index > commit ? log[^2].Configuration : log[^1].Configuration;

    /// <summary>
    /// Returns the list as a configuration that is not joint, and whose members have their
    /// <see cref="Member.Transition"/>. It serves to show and to find members, and never to count a quorum.
    /// </summary>
    private static Configuration Of(Configuration newest, Configuration committed)
    {
        bool isSettled = ReferenceEquals(newest, committed) && !newest.IsJoint;
        if (isSettled)
        {
            return newest;
        }

        MemberId[] votersBefore = [.. committed.IsJoint ? committed.OutgoingVoters : committed.Voters];
        IEnumerable<Member> all = [.. newest.Members, .. committed.Members, .. committed.Removed];
        return newest with
        {
            Members = [.. all.DistinctBy(member => member.Id).Select(Describe).OrderBy(member => member.Id)],
            OutgoingVoters = [],
            Removed = [],
        };

        Member Describe(Member member)
        {
            bool wasVoter = votersBefore.Contains(member.Id);
            bool isVoter = member.Role == MemberRole.Voter;
            MemberTransition transition =
                newest.Find(member.Id) is null ? MemberTransition.Leaves
                : wasVoter && !isVoter ? MemberTransition.LosesVote
                : isVoter && !wasVoter ? MemberTransition.GainsVote
                : MemberTransition.None;
            return member with { Role = wasVoter ? MemberRole.Voter : member.Role, Transition = transition };
        }
    }
}
