using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Builds the sentence of <c>loom status</c> that says which further members or datacenters the cluster can lose, from
/// the responses of all members that were asked.
/// </summary>
internal static class LossSentence
{
    /// <summary>Returns a sentence on which further members or datacenters the cluster can lose.</summary>
    /// <param name="members">All members of the configuration.</param>
    /// <param name="missing">The voters among them that cannot be counted on now.</param>
    /// <param name="goal">The placement goal. If it is two datacenters, a commit needs voters in two of them.</param>
    /// <param name="cuts">The pairs of members that do not hear each other.</param>
    public static string Of(
        IReadOnlyCollection<ClusterMember> members,
        IReadOnlyCollection<ClusterMember> missing,
        string goal,
        params IReadOnlyCollection<CutLink> cuts
    ) => FurtherLosses.Sentence(Configuration(members, goal), Ids(missing), noQuorum: false, cuts);

    public static bool IsVoter(ClusterMember member) => member.Role == "voter";

    public static Loom.Raft.Configuration Configuration(IEnumerable<ClusterMember> members, string goal) =>
        new(
            goal == "two-datacenters" ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            [
                .. members
                    .OrderBy(m => m.Id)
                    .Select(m => new Member(
                        new MemberId(m.Id),
                        0,
                        m.Name,
                        m.Datacenter,
                        IsVoter(m) ? MemberRole.Voter : MemberRole.Standby,
                        [],
                        []
                    )),
            ],
            []
        );

    private static MemberId[] Ids(IEnumerable<ClusterMember> members) => [.. members.Select(m => new MemberId(m.Id))];
}
