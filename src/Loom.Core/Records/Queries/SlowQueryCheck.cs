using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Reports a query that was slow, and refuses one that lacks an index if a test asks for that.</summary>
internal static class SlowQueryCheck
{
    /// <exception cref="InvalidOperationException">The test store requires indexes, and the query lacks one.</exception>
    public static void RequireIndex(QuerySource source, StoreQuery query, QueryPlan plan)
    {
        if (
            source.Writer.Store.SlowQueries.RequiresIndexes
            && QueryAdvice.MissingIndex(source.Map, query, plan, mustReadFewer: true) is { } line
        )
        {
            throw new InvalidOperationException(
                $"The query {QueryForm.Of(query)} of the map '{source.Map.Indexes.Name}' lacks an index, so it would read more records than it uses, and this test store has RequiresIndexes set. Add this line to the map: {line}"
            );
        }
    }

    /// <summary>Notes a slow run in this process. A client also tells its server, and does not wait for that.</summary>
    public static void Report(QuerySource source, QueryPlan plan, SlowQuery run)
    {
        ILoomStore store = source.Writer.Store;
        store.SlowQueries.Note(source.Map.Indexes.Name, run);
        if (store is not ILoomLocalStore)
        {
            _ = store.DroppedErrors.AwaitAsync(
                store.SlowQueries.SendAsync(() => SendAsync(source, plan, run)),
                "report a slow query"
            );
        }
    }

    /// <summary>Sends the report with a step that reads next to nothing, of keys that the caller has the right to read.</summary>
    private static async Task SendAsync(QuerySource source, QueryPlan plan, SlowQuery run)
    {
        // The caller may be a transaction's function, which must not wait for this read or protect it.
        TransactionReads.Enter(null);
        byte[] start = (plan.Index is null ? plan.Hull : source.Map.Indexes.Keys.Records).Start.ToArray();
        ScanRange range = new(start, [.. start, 0]);
        ScanRequest step = new([range], RowOrder.OfKeys)
        {
            Filter = Term.False,
            Limit = 1,
            Report = run.Cleaned(),
        };
        await source
            .Writer.Store.RangeAsync(new RangeQuery(range.Keys) { Scan = step }, ReadConsistency.Local)
            .ConfigureAwait(false);
    }
}
