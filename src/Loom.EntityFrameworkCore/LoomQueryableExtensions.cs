using Loom.EntityFrameworkCore.Planning;
using Microsoft.EntityFrameworkCore.Query;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Changes more rows than one commit can hold. On another database, these calls run as one statement.</summary>
public static class LoomQueryableExtensions
{
    /// <summary>Updates any number of rows, in several commits. Other callers can see some rows changed and others not yet.</summary>
    /// <remarks>
    /// The rows are those that match at the start, and still match at their step. If the call fails, the earlier steps stay.
    /// So give it a condition that excludes the rows which are done, and it can be repeated.
    /// </remarks>
    /// <returns>The number of rows that were updated.</returns>
    /// <exception cref="InvalidOperationException">The context has a transaction.</exception>
    public static Task<int> ExecuteUpdateInStepsAsync<TSource>(
        this IQueryable<TSource> source,
        Action<UpdateSettersBuilder<TSource>> setPropertyCalls,
        CancellationToken cancellationToken = default
    ) => source.TagWith(Plan.InStepsTag).ExecuteUpdateAsync(setPropertyCalls, cancellationToken);

    /// <summary>Deletes any number of rows, in several commits. A row and its cascades are always in the same commit.</summary>
    /// <remarks>The rows are those that match at the start, and still match at their step. If the call fails, call it again.</remarks>
    /// <returns>The number of rows that were deleted, without cascades.</returns>
    /// <exception cref="InvalidOperationException">The context has a transaction.</exception>
    public static Task<int> ExecuteDeleteInStepsAsync<TSource>(
        this IQueryable<TSource> source,
        CancellationToken cancellationToken = default
    ) => source.TagWith(Plan.InStepsTag).ExecuteDeleteAsync(cancellationToken);
}
