using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Waits until the local replica is fresh enough for the queries of one context.</summary>
/// <param name="configured">The freshness in the options of the context.</param>
internal sealed class ContextReads(QueryFreshness configured)
{
    private LoomDatabase? passedBarrier;

    /// <summary>The freshness of a query that asks for none.</summary>
    public QueryFreshness Freshness { get; set; } = configured;

    /// <summary>Returns the revision that a query reads.</summary>
    /// <param name="database">The database.</param>
    /// <param name="tables">The tables of the query. With a read lease, it waits only for pending writes to those.</param>
    /// <param name="asked">The freshness that the query asks for, or null.</param>
    /// <param name="ct">Ends the wait.</param>
    public async ValueTask<Revision> WaitAsync(
        LoomDatabase database,
        Table[] tables,
        QueryFreshness? asked,
        CancellationToken ct
    )
    {
        QueryFreshness wanted = asked ?? Freshness;
        ReadConsistency consistency = wanted.Consistency;
        if (wanted.WaitsOnce)
        {
            consistency =
                passedBarrier == database ? ReadConsistency.Local : consistency with { Scope = [database.Keys] };
        }
        else if (consistency.IsLinearizable && tables.Length > 0)
        {
            consistency = consistency with { Scope = Array.ConvertAll(tables, database.RecordsOf) };
        }

        Revision revision = await database.Store.RevisionAsync(consistency, ct).ConfigureAwait(false);
        passedBarrier = wanted.WaitsOnce ? database : passedBarrier;
        return revision;
    }
}
