using Loom.EntityFrameworkCore;
using Loom.EntityFrameworkCore.Services;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Lets queries trade freshness for a round trip to the leader. On another database, these calls have no effect.</summary>
public static class LoomFreshnessExtensions
{
    /// <summary>Sets which writes of other servers this query must see. If it is called twice, the stricter value holds.</summary>
    public static IQueryable<TSource> WithFreshness<TSource>(
        this IQueryable<TSource> source,
        QueryFreshness freshness
    ) => source.TagWith(freshness.Tag);

    /// <summary>
    /// Sets which writes of other servers the queries of this context must see, until it is disposed of or returns to its pool.
    /// </summary>
    public static void SetFreshness(this DatabaseFacade database, QueryFreshness freshness)
    {
        ArgumentNullException.ThrowIfNull(database);
        if (database.IsLoom())
        {
            ((ContextConnection)database.GetService<IRelationalConnection>()).Reads.Freshness = freshness;
        }
    }
}
