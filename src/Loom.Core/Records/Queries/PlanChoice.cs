using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Chooses the plan for a query. A wrong choice costs time, but never changes the answer.</summary>
/// <remarks>
/// Mostly one plan serves all that the others do. If several remain, as for a tenant and an address that each have an
/// index, the store counts their ranges. That takes no scan, because its trees know the sizes of their branches.
/// </remarks>
internal sealed class PlanChoice(QuerySource source)
{
    /// <summary>How many ranges of a plan are counted. They stand for the others.</summary>
    private const int SampledRanges = 16;

    /// <summary>Reading a record through an index costs about this many times as much as in the order of the keys.</summary>
    private const double IndexCost = 2;

    private readonly List<IndexLayout> passedOver = [];

    /// <summary>The indexes that might have served, but cannot be used now.</summary>
    public IReadOnlyList<IndexLayout> PassedOver => passedOver;

    /// <summary>The last error with which the store has refused to count the range of an index, or null.</summary>
    public LoomException? Refusal { get; private set; }

    private MapIndexes Map => source.Map.Indexes;

    /// <summary>Returns whether an error of a read concerns only its index, so that another plan may succeed.</summary>
    public static bool IsOfIndex(LoomException error) =>
        error.Code is LoomErrorCode.IndexNotBuilt or LoomErrorCode.PermissionDenied;

    public void PassOver(IndexLayout index) => passedOver.Add(index);

    public async ValueTask<QueryPlan> ChooseAsync(StoreQuery query, CancellationToken ct)
    {
        QueryPlanner planner = new(source.Map, query);
        while (true)
        {
            List<QueryPlan> plans = BestOf([planner.ByKeys(), .. Map.Added.Except(passedOver).SelectMany(planner.By)]);
            QueryPlan plan = plans is [var only] ? only : await CheapestAsync(plans, query, ct).ConfigureAwait(false);
            if (plan.Index is not { } index)
            {
                return plan;
            }

            if (await IndexTrust.IsTrustedAsync(source.Writer.Store, Map, index, ct).ConfigureAwait(false))
            {
                return plan;
            }

            PassOver(index);
        }
    }

    /// <summary>Leaves out each plan that another one covers. Of equal plans the first stays, and that of the keys is first.</summary>
    private static List<QueryPlan> BestOf(List<QueryPlan> plans)
    {
        if (
            plans.Where(plan => plan.IsUnique).MinBy(plan => plan.Ranges.Length) is
            { Ranges.Length: <= SampledRanges } unique
        )
        {
            return [unique];
        }

        List<QueryPlan> best = [];
        foreach (QueryPlan plan in plans)
        {
            if (!best.Exists(other => other.Covers(plan)))
            {
                best.RemoveAll(plan.Covers);
                best.Add(plan);
            }
        }

        return best;
    }

    private async ValueTask<QueryPlan> CheapestAsync(List<QueryPlan> plans, StoreQuery query, CancellationToken ct)
    {
        // These counts decide nothing that the caller sees, so a transaction need not protect them.
        TransactionReads.Enter(null);
        double[] sizes = new double[plans.Count];
        for (int i = 0; i < sizes.Length; i++)
        {
            sizes[i] = await SizeOfAsync(plans[i], ct).ConfigureAwait(false);
        }

        // No more records match than the smallest plan has. A sorted plan stops when it has met enough of them.
        double wanted = query.Skip + (query.Take ?? double.PositiveInfinity);
        double share = Math.Min(1, wanted / Math.Max(1, sizes.Min()));
        return plans
            .Index()
            .MinBy(one =>
                sizes[one.Index]
                * (one.Item.SortedKeys > 0 && share > 0 ? share : 1)
                * (one.Item.Index is null ? 1 : IndexCost)
            )
            .Item;
    }

    private async ValueTask<double> SizeOfAsync(QueryPlan plan, CancellationToken ct)
    {
        RangeQuery[] counts =
        [
            .. plan
                .Ranges.Take(SampledRanges)
                .Select(range => plan.ReadOf(range.Keys, default) with { CountOnly = true }),
        ];
        try
        {
            RangeResult[] read = await RangeBatch
                .ReadAsync(source.Writer.Store, counts, ReadConsistency.Local, ct)
                .ConfigureAwait(false);
            return (double)read.Sum(one => one.TotalCount) * plan.Ranges.Length / counts.Length;
        }
        catch (LoomException error) when (IsOfIndex(error))
        {
            Refusal = error;
            return double.MaxValue;
        }
    }
}
