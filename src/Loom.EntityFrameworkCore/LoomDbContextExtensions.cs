using System.Linq.Expressions;
using Loom;
using Loom.EntityFrameworkCore.Saving;
using Loom.EntityFrameworkCore.Schema;
using Loom.EntityFrameworkCore.Tables;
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
    /// column and gains another. It also ends their foreign keys. The stored values stay, so that a rollback still finds them.
    /// </summary>
    public static EntityTypeBuilder HasRemovedColumns(this EntityTypeBuilder entity, params string[] columns)
    {
        ArgumentNullException.ThrowIfNull(entity);
        return entity.HasAnnotation(
            Table.RemovedColumnsAnnotation,
            Append(entity.Metadata[Table.RemovedColumnsAnnotation], columns)
        );
    }

    /// <summary>
    /// Declares that the model has given up some tables, and has not renamed them. Loom asks for this when a context loses one
    /// table and gains another. It also ends their foreign keys. The stored rows stay, so that a rollback still finds them.
    /// </summary>
    public static ModelBuilder HasRemovedTables(this ModelBuilder model, params string[] tables)
    {
        ArgumentNullException.ThrowIfNull(model);
        return model.HasAnnotation(LostTables.RemovedTables, Append(model.Model[LostTables.RemovedTables], tables));
    }

    /// <summary>
    /// Declares that some stored tables are no former tables of this model. Loom asks for this when a new table looks like one
    /// in another schema or of another context. A context that has a schema for each tenant passes <c>"*"</c>.
    /// </summary>
    /// <param name="model">The model.</param>
    /// <param name="tables">The names, each after its schema if it has one. An asterisk stands for any text.</param>
    public static ModelBuilder HasUnrelatedTables(this ModelBuilder model, params string[] tables)
    {
        ArgumentNullException.ThrowIfNull(model);
        return model.HasAnnotation(LostTables.UnrelatedTables, Append(model.Model[LostTables.UnrelatedTables], tables));
    }

    /// <summary>
    /// Gives a property a value in each row that has none: in rows that are older than its column, in rows that an older release
    /// inserts, and in place of null if the property is required. It never replaces a value that this model has written.
    /// </summary>
    /// <remarks>Loom fills the stored rows in steps, before the model's first query. Another database ignores the call.</remarks>
    /// <param name="entity">The entity.</param>
    /// <param name="property">The property, as in <c>e => e.Slug</c>.</param>
    /// <param name="value">Computes its value. It can be any expression that <c>ExecuteUpdate</c> accepts.</param>
    public static EntityTypeBuilder<TEntity> HasBackfill<TEntity, TProperty>(
        this EntityTypeBuilder<TEntity> entity,
        Expression<Func<TEntity, TProperty>> property,
        Expression<Func<TEntity, TProperty>> value
    )
        where TEntity : class
    {
        ArgumentNullException.ThrowIfNull(entity);
        ArgumentNullException.ThrowIfNull(property);
        ArgumentNullException.ThrowIfNull(value);
        PropertyBuilder<TProperty> target =
            property.Body is not MemberExpression && DeclaredBackfill.PropertiesIn(property) is [var name]
                ? entity.Property<TProperty>(name)
                : entity.Property(property);
        string? sharedName = entity.Metadata.HasSharedClrType ? entity.Metadata.Name : null;
        DeclaredBackfill.Add(target.Metadata, value, (db, ct) =>
            (sharedName is null ? db.Set<TEntity>() : db.Set<TEntity>(sharedName))
                .IgnoreQueryFilters()
                .TagWith("Loom only translates this backfill now, and runs it for the rows that lack a value")
                .ExecuteUpdateInStepsAsync(LoomUpdate.Idempotent, set => set.SetProperty(property, value), ct)
        );
        return entity;
    }

    private static string Append(object? earlier, string[] names) =>
        string.Join('\n', earlier is string lines ? [lines, .. names] : names);
}
