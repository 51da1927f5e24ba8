using Loom.EntityFrameworkCore.Services;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Loom.EntityFrameworkCore;

/// <summary>The options of a context that uses Loom.</summary>
public sealed class LoomDbContextOptionsBuilder
{
    private readonly DbContextOptionsBuilder builder;

    internal LoomDbContextOptionsBuilder(DbContextOptionsBuilder builder) => this.builder = builder;

    /// <summary>Sets how long a statement may compute, and how long it may wait for a lock. The default is 30 seconds, and 0 sets no limit.</summary>
    public LoomDbContextOptionsBuilder CommandTimeout(int? commandTimeout) =>
        With(options => options.WithCommandTimeout(commandTimeout));

    /// <summary>
    /// Sets the memory that one statement may hold to sort, group and join. The default is an eighth of the memory of the
    /// process, and at most 1 GiB. All statements together never hold more than a quarter.
    /// </summary>
    public LoomDbContextOptionsBuilder MaxQueryBytes(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 64 << 10);
        return With(options => options.WithMaxQueryBytes(bytes));
    }

    /// <summary>Sets which writes of other servers the context's queries must see. The default is <see cref="QueryFreshness.Latest"/>.</summary>
    public LoomDbContextOptionsBuilder UseFreshness(QueryFreshness freshness) =>
        With(options => options.WithFreshness(freshness));

    /// <summary>
    /// Retries a query or a <c>SaveChanges</c> that has failed with a transient error, as during an election. A write whose
    /// outcome is unknown is never retried.
    /// </summary>
    /// <param name="maxRetryCount">The max number of retries.</param>
    /// <param name="maxRetryDelay">The longest pause between two tries. The default is 30 seconds.</param>
    public LoomDbContextOptionsBuilder EnableRetryOnFailure(int maxRetryCount = 6, TimeSpan? maxRetryDelay = null) =>
        With(options =>
            options.WithExecutionStrategyFactory(dependencies => new RetryingStrategy(
                dependencies,
                maxRetryCount,
                maxRetryDelay ?? TimeSpan.FromSeconds(30)
            ))
        );

    /// <summary>Sets whether a query loads related collections with joins, or with a query for each.</summary>
    public LoomDbContextOptionsBuilder UseQuerySplittingBehavior(QuerySplittingBehavior querySplittingBehavior) =>
        With(options => options.WithUseQuerySplittingBehavior(querySplittingBehavior));

    /// <summary>
    /// Makes <c>EF.Functions.Like</c> ignore case, as it does on SQLite, SQL Server and MySQL. Equality, <c>Contains</c> and
    /// unique indexes remain case-sensitive.
    /// </summary>
    public LoomDbContextOptionsBuilder UseCaseInsensitiveLike(bool ignoresCase = true) =>
        With(options => options.WithQueries(options.Queries with { LikeIgnoresCase = ignoresCase }));

    /// <summary>
    /// Makes null sort behind all values, as on PostgreSQL, and so first in a descending order. An index on a nullable column
    /// then no longer spares a sort by that column.
    /// </summary>
    public LoomDbContextOptionsBuilder UseNullsLast(bool sortsNullsLast = true) =>
        With(options => options.WithQueries(options.Queries with { SortsNullsLast = sortsNullsLast }));

    /// <summary>Compares nulls as SQL does, and not as C# does.</summary>
    public LoomDbContextOptionsBuilder UseRelationalNulls(bool useRelationalNulls = true) =>
        With(options => options.WithUseRelationalNulls(useRelationalNulls));

    /// <summary>Sets how a query gets a list, such as that of <c>Contains</c>. It changes no result.</summary>
    public LoomDbContextOptionsBuilder UseParameterizedCollectionMode(
        ParameterTranslationMode parameterizedCollectionMode
    ) => With(options => options.WithUseParameterizedCollectionMode(parameterizedCollectionMode));

    internal LoomDbContextOptionsBuilder With(Func<LoomOptionsExtension, RelationalOptionsExtension> change)
    {
        LoomOptionsExtension changed = (LoomOptionsExtension)change(
            builder.Options.FindExtension<LoomOptionsExtension>() ?? new()
        );
        ((IDbContextOptionsBuilderInfrastructure)builder).AddOrUpdateExtension(changed);
        return this;
    }
}
