using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// Works out, for a cluster of which only some directories are left, which members are missing, and whether the missing
/// voters could have committed writes on their own.
/// </summary>
internal sealed class SurvivingVoters
{
    private readonly Configuration[] known;
    private readonly MemberId[] sound;
    private readonly MemberId[] starting;

    /// <summary>
    /// Collects the member configurations that a lost cluster may have had last, from its surviving data directories.
    /// </summary>
    /// <param name="best">The directory from which a new cluster would start.</param>
    /// <param name="ranked">All directories that have a state, the one with the most recent log first.</param>
    public SurvivingVoters(LoomSurvivor best, LoomSurvivor[] ranked)
    {
        sound = [.. ranked.Where(one => one.Problem is null).Select(one => one.Member)];
        starting = [.. ranked.Where(one => one is { Problem: null, IsJoined: false }).Select(one => one.Member)];

        // A damaged directory that ranks above the best one may know later voters. An unreadable log knows no members,
        // so the next directory is used if none of these has a readable one.
        int upTo = Array.IndexOf(ranked, best) + 1;
        known = [.. ranked[..upTo].Where(one => one.KnowsMembers).Select(one => one.Configuration!)];
        known =
            known.Length > 0
                ? known
                : [.. ranked.Where(one => one.KnowsMembers).Take(1).Select(one => one.Configuration!)];
    }

    /// <summary>
    /// Whether the members with healthy directories could elect a leader and commit, by the newest configuration.
    /// </summary>
    public bool HaveQuorum =>
        known.Length > 0
        && FurtherLosses.CanCommit(
            known[^1],
            [.. known[^1].Members.Select(m => m.Id).Union(known[^1].OutgoingVoters).Except(starting)]
        );

    /// <summary>
    /// Whether the other voters could acknowledge writes without any member that has a healthy directory. If a log ends
    /// in a joint configuration, each half of it is checked alone, because the others may never have received that
    /// configuration, or may have left it since.
    /// </summary>
    public bool OthersCanCommit =>
        known.Length == 0
        || known.Any(one =>
            FurtherLosses.CanCommit(one with { OutgoingVoters = [] }, sound)
            || (one.IsJoint && FurtherLosses.CanCommit(Before(one), sound))
        );

    /// <summary>
    /// Returns the names of the lost cluster's voters whose data directory is not among <paramref name="directories"/>.
    /// </summary>
    public string[] VotersWithout(IEnumerable<LoomSurvivor> directories) =>
        NamesWithout(directories, static one => one.Voters);

    /// <summary>
    /// Returns the names of the members, of any role, that own none of these directories. Standbys count because they
    /// hold the log too, and one may have become a voter after the last entry that these directories have.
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
    /// Returns the configuration of the old voters in a joint configuration, which is a change of members in progress.
    /// It assumes that a majority is enough for a commit in two cases. One is that an old voter is no longer a member,
    /// so its datacenter is unknown. The other is a change of the placement goal, because one of the two goals asks for
    /// no more than a majority.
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
