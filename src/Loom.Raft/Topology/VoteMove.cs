using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>Votes that the autopilot takes and gives, in one joint step (E7).</summary>
/// <param name="Current">The configuration in force.</param>
/// <param name="Demoted">Members that lose their vote.</param>
/// <param name="Promoted">Members that get one.</param>
/// <param name="Wanted">The configuration afterwards.</param>
internal sealed record VoteMove(Configuration Current, Member[] Demoted, Member[] Promoted, Configuration Wanted)
{
    public bool IsWithinDatacenter => Demoted is [var from] && Promoted is [var to] && from.Datacenter == to.Datacenter;

    /// <summary>
    /// Each write still lies in two datacenters (E10). And once all members are back, a datacenter may be lost as before.
    /// </summary>
    public bool IsSafe =>
        (QuorumSpread.LostTo(Current, Wanted) is null && (SurvivesDatacenter(Wanted) || !SurvivesDatacenter(Current)));

    /// <summary>It is safe, and with all members well no less may be lost afterwards.</summary>
    public bool IsHarmless => IsSafe && !PlacementProof.Of(Wanted).ToleratesLessThan(PlacementProof.Of(Current));

    /// <param name="current">The configuration in force.</param>
    /// <param name="demoted">Members that lose their vote.</param>
    /// <param name="promoted">Members that get one. A standby is a stand-in from then on.</param>
    /// <param name="areLost">The demoted members are lost. Each waits for its vote, unless it only stood in.</param>
    public static VoteMove Of(Configuration current, Member[] demoted, Member[] promoted, bool areLost = false)
    {
        return new VoteMove(current, demoted, promoted, current with { Members = [.. current.Members.Select(Moved)] });

        Member Moved(Member member) =>
            promoted.Contains(member)
                ? member with
                {
                    Role = MemberRole.Voter,
                    IsStandIn = member.Role == MemberRole.Standby,
                }
            : demoted.Contains(member)
                ? member with
                {
                    Role = areLost && !member.IsStandIn ? MemberRole.Suspended : MemberRole.Standby,
                    IsStandIn = false,
                }
            : member;
    }

    /// <summary>The safe move after which most may be lost; null: none lets more be lost than now.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="dead">Voters that may lose their vote.</param>
    /// <param name="standbys">Members that may get one.</param>
    /// <param name="missing">Members that cannot be counted on now.</param>
    public static VoteMove? Repair(
        Configuration current,
        IEnumerable<Member> dead,
        IEnumerable<Member> standbys,
        IReadOnlyCollection<MemberId> missing
    )
    {
        PlacementProof before = PlacementProof.Of(current, missing);
        Member[] candidates = Distinct(current, standbys);
        IEnumerable<VoteMove> swaps = dead.DistinctBy(voter => (voter.Datacenter, voter.IsStandIn))
            .SelectMany(voter => candidates.Select(standby => Of(current, [voter], [standby], areLost: true)));
        return before.AnyMembers < 0
            ? null
            : Best(swaps) ?? (before.AnyMembers == 0 ? Best(Loans(current, candidates)) : null);

        VoteMove? Best(IEnumerable<VoteMove> moves) =>
            moves
                .Select(move => (Move: move, Proof: PlacementProof.Of(move.Wanted, missing)))
                .Where(one => IsBetter(one.Proof, before) && one.Move.IsSafe)
                .OrderByDescending(one =>
                    (one.Move.IsWithinDatacenter, one.Proof.Rank, one.Move.Promoted[0].Role == MemberRole.Suspended)
                )
                .Select(one => one.Move)
                .FirstOrDefault();
    }

    /// <summary>All ways to choose two of the members.</summary>
    public static IEnumerable<Member[]> Pairs(Member[] members) =>
        members.SelectMany((one, at) => members.Skip(at + 1).Select(other => (Member[])[one, other]));

    /// <summary>
    /// Two more votes, and the lost voter keeps its own: one, one and one become two, two and one. So no datacenter has a
    /// majority, and the lost one counts again from the moment of its return.
    /// </summary>
    private static IEnumerable<VoteMove> Loans(Configuration current, Member[] candidates) =>
        Pairs(candidates)
            .Select(pair => Of(current, [], pair))
            .Where(loan => ConfigurationLimits.Exceeded(loan.Wanted) is null);

    /// <summary>
    /// Standbys of one datacenter and role are equal, and so are datacenters without a voter. So the number of moves
    /// that are tried does not grow with the number of standbys.
    /// </summary>
    private static Member[] Distinct(Configuration current, IEnumerable<Member> standbys) =>
        [
            .. standbys
                .OrderBy(m => m.Name, StringComparer.Ordinal)
                .DistinctBy(m => (m.Datacenter, m.Role))
                .GroupBy(m => (HasVoter(current, m.Datacenter) ? m.Datacenter : null, m.Role))
                .SelectMany(equal => equal.Take(2)),
        ];

    public static bool HasVoter(Configuration configuration, string datacenter) =>
        configuration.Members.Any(m => m.Role == MemberRole.Voter && m.Datacenter == datacenter);

    private static bool IsBetter(PlacementProof after, PlacementProof before) => before.ToleratesLessThan(after);

    private static bool SurvivesDatacenter(Configuration configuration) =>
        new LossSearch(configuration).FatalDatacenters([]).Length > 1;
}
