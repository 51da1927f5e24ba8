using Loom.EntityFrameworkCore;
using Loom.EntityFrameworkCore.Copying;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Moves the data of an application into Loom, or out of it.</summary>
public static class LoomCopyExtensions
{
    /// <summary>
    /// Copies the stored rows of all tables to another database, raises its id counters, and then compares both databases.
    /// It creates no entities, so query filters, interceptors and overrides of <c>SaveChanges</c> have no effect.
    /// </summary>
    /// <remarks>
    /// Nothing else may write to either database during the call. It commits in steps, and never changes the source. After
    /// a failure, a cancellation or a crash, call it again to copy the remaining rows.
    /// </remarks>
    /// <param name="source">A context of any relational provider.</param>
    /// <param name="target">A context of Loom, PostgreSQL or SQLite, usually of the same class. Unless it is Loom, its tables
    /// must exist. They may hold only the rows of <c>HasData</c>, or rows that the source has too.</param>
    /// <param name="progress">Gets a report after each step of at most 1,000 rows.</param>
    /// <param name="cancellationToken">Stops the copy. The rows that were copied stay.</param>
    /// <returns>The number of rows in each table, and a warning for each thing that was left out or rounded.</returns>
    /// <exception cref="LoomCopyException">The copy was refused, has failed, or differs from the source.</exception>
    public static Task<LoomCopyResult> CopyToAsync(
        this DbContext source,
        DbContext target,
        IProgress<LoomCopyProgress>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(target);
        return source == target
            ? throw new ArgumentException(
                "The source and the target are the same context. Create a second one with the options of the other database.",
                nameof(target)
            )
            : DatabaseCopy.RunAsync(source, target, progress, cancellationToken);
    }
}
