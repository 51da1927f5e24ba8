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
    ) => throw ToolErrors.Of(DbErrors.NoMigrations());

    public bool HasPendingModelChanges() => false;

    private Task<bool> MigrateAsync(string? target, bool isAsync, CancellationToken ct)
    {
        // The tool passes the name that `migrations list` has shown.
        if (target is not (null or "" or ModelAsMigration.Id or "Model"))
        {
            throw ToolErrors.Of(DbErrors.NoMigrations());
        }

        if (((ModelAsMigration)migrations).Classes is > 0 and int classes)
        {
            log.Logger.LogWarning(
                ProviderEvents.MigrationClassesSkipped,
                "Loom does not run the {Count} migration classes of this context, because the model is the schema. Move the rows that they insert to HasData or UseAsyncSeeding, and delete the classes.",
                classes
            );
        }

        return ToolErrors.RunAsync(() => ((DatabaseCreator)creator).PrepareAsync(DefineMode.Migrate, isAsync, ct));
    }
}
