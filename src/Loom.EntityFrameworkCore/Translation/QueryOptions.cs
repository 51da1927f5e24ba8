using Microsoft.EntityFrameworkCore.Query;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>The options with which queries keep the results that they had on another database.</summary>
/// <param name="LikeIgnoresCase">Whether <c>EF.Functions.Like</c> ignores case.</param>
/// <param name="SortsNullsLast">Whether null sorts behind all values.</param>
internal readonly record struct QueryOptions(bool LikeIgnoresCase, bool SortsNullsLast)
{
    /// <summary>The tag that carries <see cref="SortsNullsLast"/> to the planner, which sees no context.</summary>
    public const string NullsLastTag = "Loom: nulls last";

    public static QueryOptions Of(QueryCompilationContext compilation) =>
        compilation.ContextOptions.Extensions.OfType<IHasQueryOptions>().Single().Queries;
}

/// <summary>The provider's part of the options of a context.</summary>
internal interface IHasQueryOptions
{
    QueryOptions Queries { get; }
}
