using System.Data.Common;
using Loom;
using Loom.EntityFrameworkCore;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Makes Loom the database of a context.</summary>
public static class LoomDbContextOptionsBuilderExtensions
{
    /// <summary>Makes a store the database of the context. Its tables are the maps under the prefix <c>db/</c>.</summary>
    /// <param name="optionsBuilder">The options of the context.</param>
    /// <param name="store">A store with a replica in this process: a member or an observer.</param>
    /// <param name="loomOptionsAction">Sets further options.</param>
    /// <exception cref="ArgumentException">The store is a <c>LoomClient</c>.</exception>
    public static DbContextOptionsBuilder UseLoom(
        this DbContextOptionsBuilder optionsBuilder,
        ILoomStore store,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    ) => optionsBuilder.UseLoom(store, LoomDatabase.DefaultName, loomOptionsAction);

    /// <summary>Makes the tables under one name in a store the database of the context.</summary>
    /// <param name="optionsBuilder">The options of the context.</param>
    /// <param name="store">A store with a replica in this process: a member or an observer.</param>
    /// <param name="database">The prefix of the tables' maps. It may have letters, digits, hyphens and underscores.</param>
    /// <param name="loomOptionsAction">Sets further options.</param>
    /// <exception cref="ArgumentException">The store is a <c>LoomClient</c>, or the name is not allowed.</exception>
    public static DbContextOptionsBuilder UseLoom(
        this DbContextOptionsBuilder optionsBuilder,
        ILoomStore store,
        string database,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    )
    {
        ArgumentNullException.ThrowIfNull(optionsBuilder);
        LoomDatabase tables = LoomDatabase.Of(store, database);
        LoomDbContextOptionsBuilder loom = new LoomDbContextOptionsBuilder(optionsBuilder).With(options =>
            options.WithDatabase(tables)
        );
        loomOptionsAction?.Invoke(loom);
        return optionsBuilder;
    }

    /// <summary>Makes the context use the connection of another, so that both can share a transaction.</summary>
    /// <param name="optionsBuilder">The options of the context.</param>
    /// <param name="connection">What <c>Database.GetDbConnection()</c> of another context of Loom has returned.</param>
    /// <param name="loomOptionsAction">Sets further options.</param>
    public static DbContextOptionsBuilder UseLoom(
        this DbContextOptionsBuilder optionsBuilder,
        DbConnection connection,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    )
    {
        ArgumentNullException.ThrowIfNull(optionsBuilder);
        LoomDatabase tables = (connection as LoomConnection)?.Session.Database
            ?? throw new ArgumentException(
                "The connection is not one of Loom. Pass the store instead.",
                nameof(connection)
            );
        LoomDbContextOptionsBuilder loom = new LoomDbContextOptionsBuilder(optionsBuilder).With(options =>
            options.WithDatabase(tables).WithConnectionString(null).WithConnection(connection)
        );
        loomOptionsAction?.Invoke(loom);
        return optionsBuilder;
    }

    /// <inheritdoc cref="UseLoom(DbContextOptionsBuilder, ILoomStore, Action{LoomDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseLoom<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        ILoomStore store,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)((DbContextOptionsBuilder)optionsBuilder).UseLoom(store, loomOptionsAction);

    /// <inheritdoc cref="UseLoom(DbContextOptionsBuilder, ILoomStore, string, Action{LoomDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseLoom<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        ILoomStore store,
        string database,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)
            ((DbContextOptionsBuilder)optionsBuilder).UseLoom(store, database, loomOptionsAction);

    /// <inheritdoc cref="UseLoom(DbContextOptionsBuilder, DbConnection, Action{LoomDbContextOptionsBuilder})"/>
    public static DbContextOptionsBuilder<TContext> UseLoom<TContext>(
        this DbContextOptionsBuilder<TContext> optionsBuilder,
        DbConnection connection,
        Action<LoomDbContextOptionsBuilder>? loomOptionsAction = null
    )
        where TContext : DbContext =>
        (DbContextOptionsBuilder<TContext>)
            ((DbContextOptionsBuilder)optionsBuilder).UseLoom(connection, loomOptionsAction);
}
