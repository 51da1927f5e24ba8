using System.Reflection;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Internal;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Says that the model is applied if the store has all that it asks for. Many applications call <c>Migrate</c> only otherwise.</summary>
internal sealed class ModelHistory(IRelationalConnection connection) : IHistoryRepository
{
    public LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    public bool Exists() => false;

    public Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => Task.FromResult(false);

    public IReadOnlyList<HistoryRow> GetAppliedMigrations() => GetAppliedMigrationsAsync().Block();

    public async Task<IReadOnlyList<HistoryRow>> GetAppliedMigrationsAsync(
        CancellationToken cancellationToken = default
    ) =>
        await ((ContextConnection)connection).IsCurrentAsync(cancellationToken).ConfigureAwait(false)
            ? [new(ModelAsMigration.Id, ProductInfo.GetVersion())]
            : [];

    public void Create() => throw DbErrors.NoMigrations();

    public Task CreateAsync(CancellationToken cancellationToken = default) => throw DbErrors.NoMigrations();

    public IMigrationsDatabaseLock AcquireDatabaseLock() => throw DbErrors.NoMigrations();

    public Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        throw DbErrors.NoMigrations();

    public string GetCreateScript() => throw DbErrors.NoMigrations();

    public string GetCreateIfNotExistsScript() => throw DbErrors.NoMigrations();

    public string GetInsertScript(HistoryRow row) => throw DbErrors.NoMigrations();

    public string GetDeleteScript(string migrationId) => throw DbErrors.NoMigrations();

    public string GetBeginIfNotExistsScript(string migrationId) => throw DbErrors.NoMigrations();

    public string GetBeginIfExistsScript(string migrationId) => throw DbErrors.NoMigrations();

    public string GetEndIfScript() => throw DbErrors.NoMigrations();
}

// EF Core has no public class that finds the migration classes. The package is pinned to one major version.
#pragma warning disable EF1001

/// <summary>Lists the model as the only migration of a context.</summary>
internal sealed class ModelAsMigration(
    ICurrentDbContext current,
    IDbContextOptions options,
    IMigrationsIdGenerator ids,
    IDiagnosticsLogger<DbLoggerCategory.Migrations> log
) : MigrationsAssembly(current, options, ids, log)
{
    /// <summary>The tools of EF Core expect a timestamp before the name.</summary>
    public const string Id = "00000000000000_Model";

    /// <summary>The number of migration classes that the application still has.</summary>
    public int Classes => base.Migrations.Count;

    public override IReadOnlyDictionary<string, TypeInfo> Migrations { get; } =
        new Dictionary<string, TypeInfo> { [Id] = typeof(Migration).GetTypeInfo() };
}
