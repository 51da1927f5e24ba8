using Loom.Raft.Quorums;

namespace Loom.Raft.Topology;

/// <summary>
/// Finds the smallest losses after which nothing can be committed. A loss is fatal if it takes the majority of a half of
/// the configuration, or all but one of its datacenters. For each of these there is a worst order in which to lose
/// things. So only the beginnings of a few orders are tried, each with the quorum that the cluster counts with (E5).
/// </summary>
internal sealed class LossSearch
{
    private readonly CommitQuorum quorum;
    private readonly MemberId[][] halves;
    private readonly IReadOnlyList<Datacenter> datacenters;

    /// <param name="configuration">The configuration, joint or not.</param>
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

    /// <summary>Whether the voters that are left elect and commit.</summary>
    public bool Survives(IEnumerable<MemberId> lost) => quorum.IsReachedWithout(lost);

    /// <summary>A smallest set of further voters whose loss is fatal, sorted by id. Empty: too many are lost already.</summary>
    public MemberId[] FatalMembers(IReadOnlyCollection<MemberId> lost) =>
        [.. Shortest(halves.SelectMany(half => MemberOrders(half, lost)), voter => [voter], lost).Order()];

    /// <summary>
    /// A smallest set of further datacenters whose loss is fatal, sorted by name. Empty: too many members are lost
    /// already.
    /// </summary>
    public string[] FatalDatacenters(IReadOnlyCollection<MemberId> lost) =>
        NamesOf(Shortest(halves.Select(half => LargestFirst(half, lost)), IdsOf, lost));

    /// <summary>So many datacenters, and the fewest members beside them, whose loss is fatal.</summary>
    public Loss FatalAfterDatacenters(int count, IReadOnlyCollection<MemberId> lost) =>
        halves
            .Select(half => LargestFirst(half, lost))
            // Where a write needs two datacenters, it is worst that only the largest one and small ones are left.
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

    /// <summary>Any order takes the majority. To leave one datacenter alone, the voters of the largest one go last.</summary>
    private MemberId[][] MemberOrders(MemberId[] half, IReadOnlyCollection<MemberId> lost)
    {
        MemberId[] left = [.. half.Except(lost)];
        MemberId[] largest = [.. LargestFirst(half, lost).Take(1).SelectMany(IdsOf)];
        // A voter that leaves has no known place, and never counts as a second datacenter.
        return [left, [.. left.OrderBy(voter => largest.Contains(voter) || quorum.Configuration.Find(voter) is null)]];
    }

    /// <summary>By the voters of this half that are left in them. Equal ones keep the order of their names.</summary>
    private Datacenter[] LargestFirst(MemberId[] half, IReadOnlyCollection<MemberId> lost)
    {
        MemberId[] left = [.. half.Except(lost)];
        return [.. datacenters.OrderByDescending(datacenter => IdsOf(datacenter).Count(left.Contains))];
    }

    /// <summary>The shortest beginning of any of the orders whose loss is fatal.</summary>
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
