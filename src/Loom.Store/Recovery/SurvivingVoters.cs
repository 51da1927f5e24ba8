using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// The voters of a cluster of which only some directories are left: who is missing, and what the missing ones could
/// decide alone.
/// </summary>
internal sealed class SurvivingVoters
{
    private readonly Configuration[] known;
    private readonly MemberId[] sound;
    private readonly MemberId[] starting;

    /// <param name="best">The directory from which a new cluster would begin.</param>
    /// <param name="ranked">All that have a state, the one that holds most first.</param>
    public SurvivingVoters(LoomSurvivor best, LoomSurvivor[] ranked)
    {
        sound = [.. ranked.Where(one => one.Problem is null).Select(one => one.Member)];
        starting = [.. ranked.Where(one => one is { Problem: null, IsJoined: false }).Select(one => one.Member)];

        // A damaged directory that holds more may tell of later voters. A damaged log tells of none: then the next
        // directory does.
        int upTo = Array.IndexOf(ranked, best) + 1;
        known = [.. ranked[..upTo].Where(one => one.KnowsMembers).Select(one => one.Configuration!)];
        known =
            known.Length > 0
                ? known
                : [.. ranked.Where(one => one.KnowsMembers).Take(1).Select(one => one.Configuration!)];
    }

    /// <summary>The members whose directories are in order elect and commit, by the newest configuration.</summary>
    public bool HaveQuorum =>
        known.Length > 0
        && FurtherLosses.CanCommit(
            known[^1],
            [.. known[^1].Members.Select(m => m.Id).Union(known[^1].OutgoingVoters).Except(starting)]
        );

    /// <summary>
    /// The others could acknowledge writes without any directory that is in order. The directories may end in a joint
    /// configuration: the others may never have heard of it, or have left it since. So each half of it counts alone.
    /// </summary>
    public bool OthersCanCommit =>
        known.Length == 0
        || known.Any(one =>
            FurtherLosses.CanCommit(one with { OutgoingVoters = [] }, sound)
            || (one.IsJoint && FurtherLosses.CanCommit(Before(one), sound))
        );

    /// <summary>Names of the voters that have none of these directories.</summary>
    public string[] VotersWithout(IEnumerable<LoomSurvivor> directories) =>
        NamesWithout(directories, static one => one.Voters);

    /// <summary>
    /// Names of the members that have none of these directories, whatever their role. A standby holds the log, too, and
    /// may have got a vote after the directories that are here heard their last entry.
    /// </summary>
    public string[] MembersWithout(IEnumerable<LoomSurvivor> directories) =>
        NamesWithout(directories, static one => one.Members.Select(m => m.Id));

    private string[] NamesWithout(IEnumerable<LoomSurvivor> directories, Func<Configuration, IEnumerable<MemberId>> ids)
    {
        MemberId[] there = [.. directories.Select(one => one.Member)];
        return
        [
            .. known
                .SelectMany(one =>
                    ids(one)
                        .Union(one.OutgoingVoters)
                        .Except(there)
                        .Select(id => one.Find(id)?.Name is { Length: > 0 } name ? name : id.ToString())
                )
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>
    /// The voters before a change. Where one of them is no member any more, its datacenter is not known. Then a majority
    /// is taken to be enough. So it is where the goal changes, because one of the two goals asks for no more.
    /// </summary>
    private static Configuration Before(Configuration joint)
    {
        Member[] members = [.. joint.Members.Where(m => joint.OutgoingVoters.Contains(m.Id))];
        bool areKnown = members.Length == joint.OutgoingVoters.Count;
        return new Configuration(
            areKnown && !joint.IsChangingGoal ? joint.Goal : PlacementGoal.Majority,
            [
                .. joint.OutgoingVoters.Select(id =>
                    (joint.Find(id) ?? new Member(id, 0, "", "", MemberRole.Voter, [], [])) with
                    {
                        Role = MemberRole.Voter,
                    }
                ),
            ],
            []
        );
    }
}
