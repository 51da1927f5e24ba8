using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>
/// Looks for a record on which the arithmetic of a query fails, if a plan might not meet that record. Whether a query throws
/// then does not depend on its index (rule X7).
/// </summary>
/// <remarks>
/// An index holds null where its term fails. So a range of it leaves that record out, and a sorted plan may stop before it.
/// Mostly the search reads only those nulls. If a failure can hide behind another value, it reads all that the safe
/// conditions allow.
/// </remarks>
internal sealed class FailureSearch(QuerySource source, PlanChoice choice, QueryReads reads)
{
    // A query plans each pass anew, but all passes read one revision.
    private readonly HashSet<(Term Candidates, RowOrder Order)> searched = [];

    /// <summary>Returns whether a plan may be read. If not, it was passed over, and another one will meet the record.</summary>
    /// <exception cref="ArithmeticException">A sort key fails, or the filter of a sort with such a key.</exception>
    public async ValueTask<bool> AdmitsAsync(StoreQuery query, QueryPlan plan, CancellationToken ct)
    {
        bool sortMayFail = query.Order.MayFail();
        bool narrowsByFailing = plan.Served.Any(FailingTerms.MayFail);
        if (!narrowsByFailing && !(sortMayFail && plan.SortedKeys > 0))
        {
            return true;
        }

        try
        {
            await SearchAsync(query, ct).ConfigureAwait(false);
            return true;
        }
        catch (ArithmeticException) when (!sortMayFail && plan.Index is { } index)
        {
            choice.PassOver(index);
            return false;
        }
    }

    /// <summary>Returns a condition that each failing record meets.</summary>
    private static Term CandidatesOf(StoreQuery query)
    {
        Term[] conditions = Logic.PartsOf(query.Filter);
        Term safe = Logic.And(conditions.Where(static one => !FailingTerms.MayFail(one)));
        Term[] failing =
        [
            .. conditions
                .Select(static one => Constraint.Of(one).First().Subject)
                .Concat(query.Order.Keys.Select(static key => key.Term))
                .Where(FailingTerms.MayFail)
                .Distinct(),
        ];
        return failing is [var only] && FailingTerms.FailsAsNull(only) ? Logic.And(safe, Logic.IsNull(only)) : safe;
    }

    private async ValueTask SearchAsync(StoreQuery query, CancellationToken ct)
    {
        Term candidates = CandidatesOf(query);
        if (searched.Contains((candidates, query.Order)))
        {
            return;
        }

        // A scan for groups computes the filter and the sort keys of each record, and keeps no row.
        StoreQuery all = query with { After = null, Skip = 0, Take = null, Grouping = new([], []), KnownTypes = null };
        StoreQuery planned = all with { Filter = candidates == Term.True ? null : candidates, Order = RowOrder.OfKeys };
        using MemoryShare share = new(QueryMemory.Current);
        QueryPlan plan = await choice.ChooseAsync(planned, ct).ConfigureAwait(false);
        try
        {
            await reads.ScanAsync(all, plan, share, ct).ConfigureAwait(false);
        }
        catch (LoomException error) when (plan.Index is not null && PlanChoice.IsOfIndex(error))
        {
            await reads.ScanAsync(all, new QueryPlanner(source.Map, planned).ByKeys(), share, ct).ConfigureAwait(false);
        }

        searched.Add((candidates, query.Order));
    }
}
