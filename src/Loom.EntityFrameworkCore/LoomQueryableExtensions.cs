using System.Data.Common;
using Loom;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Planning;
using Microsoft.EntityFrameworkCore.Query;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Changes more rows than one commit can hold. On another database, a delete and an idempotent update run as one statement.</summary>
public static class LoomQueryableExtensions
{
    /// <summary>Updates any number of rows in several commits, once in the cluster, however many servers call it.</summary>
    /// <remarks>
    /// Each step stores its position, so no row is changed twice, and a call after a crash goes on behind the last step. All
    /// callers return when the update is done, and later ones at once. A row that is inserted meanwhile may be left out.
    /// </remarks>
    /// <param name="source">The rows. Each call with this name must have the same values in its query.</param>
    /// <param name="name">Names the update within its table: up to 100 characters, without a slash. If the update
    /// is safe to apply twice to a row, you can pass <see cref="LoomUpdate.Idempotent"/> instead. Then each call updates the
    /// rows that match at its start, and still match at their step.</param>
    /// <param name="setPropertyCalls">The new values.</param>
    /// <param name="cancellationToken">Stops the update. Its steps so far stay.</param>
    /// <returns>The number of rows that all callers together have updated.</returns>
    /// <exception cref="InvalidOperationException">The context has a transaction, or the name belongs to another query.</exception>
    /// <exception cref="NotSupportedException">The context uses another database, which would run the update each time.</exception>
    public static async Task<int> ExecuteUpdateInStepsAsync<TSource>(
        this IQueryable<TSource> source,
        string name,
        Action<UpdateSettersBuilder<TSource>> setPropertyCalls,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(name);
        if (name != LoomUpdate.Idempotent)
        {
            RequireLoom(source);
            UpdateName.Current = UpdateName.Of(name, source);
        }

        return await source
            .TagWith(Plan.InStepsTag)
            .ExecuteUpdateAsync(setPropertyCalls, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Deletes any number of rows, in several commits. A row and its cascades are always in the same commit.</summary>
    /// <remarks>The rows are those that match at the start, and still match at their step. If the call fails, call it again.</remarks>
    /// <returns>The number of rows that were deleted, without cascades.</returns>
    /// <exception cref="InvalidOperationException">The context has a transaction.</exception>
    public static Task<int> ExecuteDeleteInStepsAsync<TSource>(
        this IQueryable<TSource> source,
        CancellationToken cancellationToken = default
    ) => source.TagWith(Plan.InStepsTag).ExecuteDeleteAsync(cancellationToken);

    private static void RequireLoom<TSource>(IQueryable<TSource> source)
    {
        using DbCommand probe = source.Select(_ => 0).CreateDbCommand();
        if (probe is not LoomCommand)
        {
            throw new NotSupportedException(
                "Only Loom can run an update once by its name. Nothing was applied. Call it inside if (db.Database.IsLoom()), and use a migration for another database."
            );
        }
    }
}
