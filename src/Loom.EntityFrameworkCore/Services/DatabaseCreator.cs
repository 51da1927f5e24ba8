using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Schema;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Serves <c>EnsureCreated</c>, <c>EnsureDeleted</c> and <c>CanConnect</c>. A database exists while it has a table.</summary>
internal sealed class DatabaseCreator(RelationalDatabaseCreatorDependencies dependencies)
    : RelationalDatabaseCreator(dependencies)
{
    private ContextConnection Connection => (ContextConnection)Dependencies.Connection;

    public override bool Exists() => ExistsAsync().Block();

    public override Task<bool> ExistsAsync(CancellationToken cancellationToken = default) =>
        ToolErrors.RunAsync(() => DbErrors.TranslateAsync(() => Connection.Schema.ExistsAsync(cancellationToken)));

    public override bool HasTables() => Exists();

    public override Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) =>
        ExistsAsync(cancellationToken);

    public override void Create() { }

    public override void CreateTables() => CreateTablesAsync().Block();

    public override Task CreateTablesAsync(CancellationToken cancellationToken = default) =>
        Connection.DefineAsync(DefineMode.Create, cancellationToken);

    public override void Delete() => DeleteAsync().Block();

    public override Task DeleteAsync(CancellationToken cancellationToken = default) =>
        DbErrors.TranslateAsync(() => Connection.Schema.DeleteAsync(cancellationToken));

    public override bool EnsureCreated() => PrepareAsync(DefineMode.Create, isAsync: false, default).Block();

    public override Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default) =>
        PrepareAsync(DefineMode.Create, isAsync: true, cancellationToken);

    public override bool CanConnect() => CanConnectAsync().Block();

    /// <summary>Tables are created when they are first used, so only the quorum counts.</summary>
    public override async Task<bool> CanConnectAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            LoomStore store = Connection.Loom.Session.Database.Store;
            await store.OpenEarlyAsync(cancellationToken).ConfigureAwait(false);
            await store.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception error) when (error is LoomException or ObjectDisposedException)
        {
            return false;
        }
    }

    public override string GenerateCreateScript() => throw ToolErrors.Of(DbErrors.NoMigrations());

    /// <summary>Defines the tables, and runs the function of <c>UseSeeding</c> or <c>UseAsyncSeeding</c>.</summary>
    /// <returns>Whether this call has created a table. Of servers that start together, only one does.</returns>
    public async Task<bool> PrepareAsync(DefineMode mode, bool isAsync, CancellationToken ct)
    {
        bool hasCreated = await Connection.DefineAsync(mode, ct).ConfigureAwait(false);
        CoreOptionsExtension? options = Dependencies.ContextOptions.FindExtension<CoreOptionsExtension>();
        if (options is null or { Seeder: null, AsyncSeeder: null })
        {
            return hasCreated;
        }

        if (isAsync ? options.AsyncSeeder is null : options.Seeder is null)
        {
            throw new InvalidOperationException(CoreStrings.MissingSeeder);
        }

        // A seeder looks before it inserts, so the servers take turns, as under the lock of migrations.
        Storage.LoomDatabase database = Connection.Loom.Session.Database;
        LoomLock turn = new(
            database.Store,
            $"{Core.Model.Backlog.Prefix}seeding/{database.Name}",
            new() { IsLoomsOwn = true }
        );
        LockHandle held = await DbErrors
            .TranslateAsync(() => turn.TryAcquireAsync(TimeSpan.FromMinutes(10), ct))
            .ConfigureAwait(false)
            ?? throw new LoomDbException(
                LoomSqlStates.LockNotAvailable,
                "Another server has been seeding the database for ten minutes. This one has not seeded it. Try again."
            );
        await using (held.ConfigureAwait(false))
        {
            await Dependencies
                .ExecutionStrategy.ExecuteAsync(token => SeedAsync(options, hasCreated, isAsync, token), ct)
                .ConfigureAwait(false);
        }

        return hasCreated;
    }

    private async Task SeedAsync(CoreOptionsExtension options, bool hasCreated, bool isAsync, CancellationToken ct)
    {
        DbContext context = Dependencies.CurrentContext.Context;
        await using IDbContextTransaction? transaction = context.Database.CurrentTransaction is null
            ? await context.Database.BeginTransactionAsync(ct).ConfigureAwait(false)
            : null;
        if (isAsync)
        {
            await options.AsyncSeeder!(context, hasCreated, ct).ConfigureAwait(false);
        }
        else
        {
            options.Seeder!(context, hasCreated);
        }

        await (transaction?.CommitAsync(ct) ?? Task.CompletedTask).ConfigureAwait(false);
    }
}
