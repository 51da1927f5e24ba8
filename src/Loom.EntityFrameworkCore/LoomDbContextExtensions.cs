using Loom;
using Loom.EntityFrameworkCore.Saving;
using Loom.EntityFrameworkCore.Schema;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>What a context and its model can do only on Loom.</summary>
public static class LoomDbContextExtensions
{
    /// <summary>Returns whether the context uses Loom.</summary>
    public static bool IsLoom(this DatabaseFacade database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return database.ProviderName == typeof(Saver).Assembly.GetName().Name;
    }

    /// <summary>Saves all changes, and commits jobs or records of Loom's own API together with them, or not at all.</summary>
    /// <param name="context">The context.</param>
    /// <param name="addWrites">Adds the other writes. It is called before the save, and new entities have their generated ids by
    /// then. In a transaction, its writes commit with that transaction. It must not use the context.</param>
    /// <param name="cancellationToken">Stops the waiting, not a commit that was sent.</param>
    /// <returns>The number of rows that were written.</returns>
    public static async Task<int> SaveChangesAsync(
        this DbContext context,
        Action<LoomTransaction> addWrites,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(addWrites);
        LoomBuilder.ThrowIfAsync(addWrites);
        Saver saver =
            context.GetService<IDatabase>() as Saver
            ?? throw new InvalidOperationException(
                "Only a context of Loom can commit Loom's writes with its own. Nothing was applied. Call UseLoom."
            );
        saver.Addition = addWrites;
        try
        {
            int count = await context.SaveChangesAsync(cancellationToken).ConfigureAwait(false);

            // EF Core does not call the provider if no entity has changed.
            if (saver.Addition is not null && !context.ChangeTracker.HasChanges())
            {
                await saver.SaveAsync([], isAsync: true, cancellationToken).ConfigureAwait(false);
            }

            return count;
        }
        finally
        {
            saver.Addition = null;
        }
    }

    /// <summary>
    /// Declares that the entity has given up some columns, and has not renamed them. Loom asks for this when a table loses one
    /// column and gains another. The stored values stay, so that a rollback still finds them.
    /// </summary>
    public static EntityTypeBuilder HasRemovedColumns(this EntityTypeBuilder entity, params string[] columns)
    {
        ArgumentNullException.ThrowIfNull(entity);
        return entity.HasAnnotation(
            TableChange.RemovedColumns,
            Append(entity.Metadata[TableChange.RemovedColumns], columns)
        );
    }

    /// <summary>
    /// Declares that the model has given up some tables, and has not renamed them. Loom asks for this when a context loses one
    /// table and gains another. The stored rows stay, so that a rollback still finds them.
    /// </summary>
    public static ModelBuilder HasRemovedTables(this ModelBuilder model, params string[] tables)
    {
        ArgumentNullException.ThrowIfNull(model);
        return model.HasAnnotation(LostTables.RemovedTables, Append(model.Model[LostTables.RemovedTables], tables));
    }

    private static string Append(object? earlier, string[] names) =>
        string.Join('\n', earlier is string lines ? [lines, .. names] : names);
}
