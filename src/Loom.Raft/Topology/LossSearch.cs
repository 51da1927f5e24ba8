using Loom.Raft.Quorums;

namespace Loom.Raft.Topology;

/// <summary>
/// Finds the smallest sets of members or datacenters whose loss is fatal, which means that nothing can be committed any
/// more.
/// </summary>
/// <remarks>
/// Trying every set is not necessary. A loss is fatal if it takes the majority of one half of the configuration, or all
/// but one of its datacenters. For each of these there is a worst order in which to lose things. So only the prefixes
/// of a few orders are tried, each with the same quorum that the consensus core uses (rule E5).
/// </remarks>
internal sealed class LossSearch
{
    private readonly CommitQuorum quorum;
    private readonly MemberId[][] halves;
    private readonly IReadOnlyList<Datacenter> datacenters;

    /// <summary>
    /// Prepares to search for the failures that stop a cluster with this configuration, which may be joint.
    /// </summary>
    public LossSearch(Configuration configuration)
    {
        quorum = new CommitQuorum(configuration);
        halves = configuration.IsJoint
            ?
            [
                [.. configuration.Voters],
                [.. configuration.OutgoingVoters],
            ]
            :
            [
                [.. configuration.Voters],
            ];
        datacenters = Datacenters.Of(configuration);
    }

    /// <summary>Returns whether the remaining voters can elect a leader and commit.</summary>
    public bool Survives(IEnumerable<MemberId> lost) => quorum.IsReachedWithout(lost);

    /// <summary>
    /// Returns a smallest set of further voters whose loss is fatal, sorted by id. It is empty if too many are already
    /// lost.
    /// </summary>
    public MemberId[] FatalMembers(IReadOnlyCollection<MemberId> lost) =>
        [.. Shortest(halves.SelectMany(half => MemberOrders(half, lost)), voter => [voter], lost).Order()];

    /// <summary>
    /// Returns a smallest set of further datacenters whose loss is fatal, sorted by name. It is empty if too many
    /// members are already lost.
    /// </summary>
    public string[] FatalDatacenters(IReadOnlyCollection<MemberId> lost) =>
        NamesOf(Shortest(halves.Select(half => LargestFirst(half, lost)), IdsOf, lost));

    /// <summary>
    /// Returns a fatal loss of <paramref name="count"/> datacenters together with the fewest further members.
    /// </summary>
    public Loss FatalAfterDatacenters(int count, IReadOnlyCollection<MemberId> lost) =>
        halves
            .Select(half => LargestFirst(half, lost))
            // If a write needs two datacenters, the worst case may be that only the largest one and small ones are
            // left.
            .SelectMany(order =>
                (Datacenter[][])
                    [
                        [.. order.Take(count)],
                        [.. order.Skip(1).Take(count)],
                    ]
            )
            .Where(gone => gone.Length == count)
            .Select(gone => new Loss(NamesOf(gone), FatalMembers([.. lost, .. gone.SelectMany(IdsOf)])))
            .MinBy(loss => loss.Members.Count)!;

    /// <summary>
    /// Returns the orders in which the search lets a set of voters fail. <paramref name="half"/> is all voters, or the
    /// old or the new ones of a joint configuration. Any order takes the majority equally soon. To leave only one
    /// datacenter soonest, the voters of the largest one go last.
    /// </summary>
    private MemberId[][] MemberOrders(MemberId[] half, IReadOnlyCollection<MemberId> lost)
    {
        MemberId[] left = [.. half.Except(lost)];
        MemberId[] largest = [.. LargestFirst(half, lost).Take(1).SelectMany(IdsOf)];
        // A leaving voter has no known datacenter, and never counts as a second one.
        return [left, [.. left.OrderBy(voter => largest.Contains(voter) || quorum.Configuration.Find(voter) is null)]];
    }

    /// <summary>
    /// Returns the datacenters, sorted by how many of the voters in <paramref name="half"/> they have that are not
    /// lost, the largest first. Equal ones keep the order of their names.
    /// </summary>
    private Datacenter[] LargestFirst(MemberId[] half, IReadOnlyCollection<MemberId> lost)
    {
        MemberId[] left = [.. half.Except(lost)];
        return [.. datacenters.OrderByDescending(datacenter => IdsOf(datacenter).Count(left.Contains))];
    }

    /// <summary>
    /// Returns the fewest members or datacenters from the start of any of these lists whose loss, in addition to
    /// <paramref name="lost"/>, stops the cluster.
    /// </summary>
    private T[] Shortest<T>(
        IEnumerable<T[]> orders,
        Func<T, IEnumerable<MemberId>> membersOf,
        IReadOnlyCollection<MemberId> lost
    ) =>
        orders
            .Select(order =>
                Enumerable
                    .Range(0, order.Length + 1)
                    .Select(length => order[..length])
                    .FirstOrDefault(gone => !Survives(lost.Concat(gone.SelectMany(membersOf))))
            )
            .OfType<T[]>()
            .MinBy(gone => gone.Length)
        ?? [];

    private static IEnumerable<MemberId> IdsOf(Datacenter datacenter) => datacenter.Members.Select(m => m.Id);

    private static string[] NamesOf(Datacenter[] some) => [.. some.Select(d => d.Name).Order(StringComparer.Ordinal)];
}
