using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// One change in which the autopilot takes votes from some members and gives votes to others, in one joint step (rule
/// E7).
/// </summary>
/// <param name="Current">The configuration in force.</param>
/// <param name="Demoted">The members that lose their vote.</param>
/// <param name="Promoted">The members that get a vote.</param>
/// <param name="Wanted">The configuration after the move.</param>
internal sealed record VoteMove(Configuration Current, Member[] Demoted, Member[] Promoted, Configuration Wanted)
{
    public bool IsWithinDatacenter => Demoted is [var from] && Promoted is [var to] && from.Datacenter == to.Datacenter;

    /// <summary>
    /// True if the move keeps each write in two datacenters (rule E10), and the cluster can still lose a datacenter
    /// once all members are back, provided that it could before.
    /// </summary>
    public bool IsSafe =>
        (QuorumSpread.LostTo(Current, Wanted) is null && (SurvivesDatacenter(Wanted) || !SurvivesDatacenter(Current)));

    /// <summary>
    /// True if this move of votes is safe (<c>IsSafe</c>), and the cluster with all members up survives at least the
    /// same failures as before.
    /// </summary>
    public bool IsHarmless => IsSafe && !PlacementProof.Of(Wanted).ToleratesLessThan(PlacementProof.Of(Current));

    /// <summary>
    /// Returns the change of the configuration in which some members lose their vote and others get one.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="demoted">The members that lose their vote.</param>
    /// <param name="promoted">The members that get a vote. A standby among them becomes a stand-in.</param>
    /// <param name="areLost">True if the demoted members have failed. Each then becomes suspended and waits for its
    /// vote, unless it was only a stand-in.</param>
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

    /// <summary>
    /// Returns the best safe move that repairs a failure, or null if no move lets the cluster survive more failures
    /// than now. A move within one datacenter comes first, and then the one after which most may be lost.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="dead">The voters that may lose their vote.</param>
    /// <param name="standbys">The members that may get a vote.</param>
    /// <param name="missing">The members on which the leader cannot rely now.</param>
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

    /// <summary>Returns all ways to choose two of the members.</summary>
    public static IEnumerable<Member[]> Pairs(Member[] members) =>
        members.SelectMany((one, at) => members.Skip(at + 1).Select(other => (Member[])[one, other]));

    /// <summary>
    /// Returns the moves that give two standbys a vote each, while the failed voter keeps its own. For example, three
    /// datacenters with one voter each then have two, two and one. So no datacenter has a majority, and the failed
    /// voter counts again as soon as it returns.
    /// </summary>
    private static IEnumerable<VoteMove> Loans(Configuration current, Member[] candidates) =>
        Pairs(candidates)
            .Select(pair => Of(current, [], pair))
            .Where(loan => ConfigurationLimits.Exceeded(loan.Wanted) is null);

    /// <summary>
    /// Returns a few standbys that represent all of them. Standbys of the same datacenter and role are interchangeable,
    /// and so are datacenters without a voter. So the number of moves to try does not grow with the number of standbys.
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
