using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Schema;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Serves <c>Migrate</c>, which brings the store in line with the model, and runs no migration class.</summary>
internal sealed class Migrator(
    IDatabaseCreator creator,
    IMigrationsAssembly migrations,
    IDiagnosticsLogger<DbLoggerCategory.Migrations> log
) : IMigrator
{
    public void Migrate(string? targetMigration = null) =>
        MigrateAsync(targetMigration, isAsync: false, default).Block();

    public Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default) =>
        MigrateAsync(targetMigration, isAsync: true, cancellationToken);

    public string GenerateScript(
        string? fromMigration = null,
        string? toMigration = null,
        MigrationsSqlGenerationOptions options = MigrationsSqlGenerationOptions.Default
    ) => throw DbErrors.NoMigrations();

    public bool HasPendingModelChanges() => false;

    private Task<bool> MigrateAsync(string? target, bool isAsync, CancellationToken ct)
    {
        if (target is not null)
        {
            throw DbErrors.NoMigrations();
        }

        if (migrations.Migrations.Count > 0)
        {
            log.Logger.LogWarning(
                ProviderEvents.MigrationClassesSkipped,
                "Loom does not run the {Count} migration classes of this context, because the model is the schema. Move the rows that they insert to HasData or UseAsyncSeeding, and delete the classes.",
                migrations.Migrations.Count
            );
        }

        return ((DatabaseCreator)creator).PrepareAsync(DefineMode.Migrate, isAsync, ct);
    }
}

/// <summary>Says that no migration class has been applied, so that code which asks for the pending ones goes on to <c>Migrate</c>.</summary>
internal sealed class NoHistory : IHistoryRepository
{
    public LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    public bool Exists() => false;

    public Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => Task.FromResult(false);

    public IReadOnlyList<HistoryRow> GetAppliedMigrations() => [];

    public Task<IReadOnlyList<HistoryRow>> GetAppliedMigrationsAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(GetAppliedMigrations());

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
