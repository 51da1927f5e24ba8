using Loom.EntityFrameworkCore.Storage;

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
    /// <param name="keys">What the query reads, or nothing for all keys. With a read lease, it waits only for pending writes to those.</param>
    /// <param name="asked">The freshness that the query asks for, or null.</param>
    /// <param name="ct">Ends the wait.</param>
    public async ValueTask<Revision> WaitAsync(
        LoomDatabase database,
        KeyRange[] keys,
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
        else if (consistency.IsLinearizable && keys.Length > 0)
        {
            consistency = consistency with { Scope = keys };
        }

        Revision revision = await database.Store.RevisionAsync(consistency, ct).ConfigureAwait(false);
        passedBarrier = wanted.WaitsOnce ? database : passedBarrier;
        return revision;
    }
}
