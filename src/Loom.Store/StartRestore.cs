using Loom.Raft;
using Loom.Store.Backups;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// What backups mean for a member that starts without data: it is restored from <see cref="LoomOptions.RestoreFrom"/>, or it
/// looks for an earlier cluster's backups before it forms an empty one (N6).
/// </summary>
internal static class StartRestore
{
    private const string Option = "--restore-from (LoomOptions.RestoreFrom)";

    /// <summary>Restores the data directory if that is asked for. Returns the check before an empty cluster forms.</summary>
    /// <exception cref="LoomException">The backup cannot be restored.</exception>
    public static async Task<Func<CancellationToken, Task<string?>>?> RunAsync(
        LoomOptions options,
        ILogger log,
        CancellationToken cancellationToken
    )
    {
        if (
            options.RestoreFrom.Length > 0
            && await Task.Run(() => Restore(options, log, cancellationToken), cancellationToken).ConfigureAwait(false)
                is { } refusal
        )
        {
            // The directory stays empty. So it can still join the later cluster, if that runs.
            return _ => Task.FromResult<string?>(refusal);
        }

        return BackupSettings.HavePlace(options)
            ? stop => Task.Run(() => EarlierBackups.Obstacle(options, stop), stop)
            : null;
    }

    /// <summary>Returns why a directory without data was not restored, or null.</summary>
    private static string? Restore(LoomOptions options, ILogger log, CancellationToken cancellationToken)
    {
        try
        {
            if (!RaftRestoration.IsFree(options.DataDirectory) && !RaftRestoration.IsUnfinished(options.DataDirectory))
            {
                log.LogWarning(
                    BackupEvents.BackupNotRestored,
                    "Nothing is restored, because {Directory} is not empty. If its data is the right one, leave {Option} out.",
                    options.DataDirectory,
                    Option
                );
                return null;
            }

            (LoomBackupStorage storage, string name) = PlaceOf(options);
            if (Overtaken(storage, name, options, cancellationToken) is { } refusal)
            {
                log.LogWarning(BackupEvents.BackupNotRestored, "Nothing is restored: {Reason}.", refusal);
                return refusal;
            }

            Announce(
                LoomBackup.Restore(
                    storage,
                    name,
                    options,
                    options.RestoreRevisionBump,
                    cancellationToken: cancellationToken
                ),
                log
            );
            return null;
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(options.RestoreFrom, exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                $"The backup of {Option} cannot be restored: {exception.Message} It must be one file of those that loom backup list shows. To join a cluster that runs, leave it out.",
                WriteOutcome.NotApplied,
                exception
            );
        }
    }

    private static (LoomBackupStorage Storage, string Name) PlaceOf(LoomOptions options)
    {
        if (!options.RestoreFrom.Contains("://", StringComparison.Ordinal))
        {
            return (BackupFolder.Anywhere, options.RestoreFrom);
        }

        // The error does not quote the URL: it may hold a key.
        string url = options.RestoreFrom.Split('?')[0];
        string name = url[(url.LastIndexOf('/') + 1)..];
        return
            (options.RestoreStorage ?? options.BackupStorage) is { } storage
            && name.Length > 0
            && storage.PathOf(name).Split('?')[0] == url
            ? (storage, name)
            : throw new IOException("Its URL names no object in the storage of the backups.");
    }

    /// <summary>The option may have stayed in a unit file since an earlier restore. Then it names old data.</summary>
    private static string? Overtaken(
        LoomBackupStorage storage,
        string name,
        LoomOptions options,
        CancellationToken cancellationToken
    )
    {
        (ulong cluster, long revision, _) = BackupFile.ReadStart(
            storage.SourceOf(name, cancellationToken),
            BackupSettings.Keys(options)
        );
        List<LoomBackupFile> files =
        [
            .. BackupListing.Beside(storage, name, cancellationToken),
            .. AtOwnPlace(options, cancellationToken),
        ];
        return
            EarlierBackups.From((cluster, revision), revision + options.RestoreRevisionBump, files, options)
                is { } later
            ? $"the cluster {later.ClusterId:x} has later backups than the one of {Option}, up to revision {later.Revision}. "
                + $"To restore the newest (LoomOptions.RestoreFrom), start each voter with --restore-from {EarlierBackups.Argument(later)} instead. "
                + $"To go back to the older one (LoomOptions.RestoreRevisionBump), give each member --restore-bump-revision {later.Revision?.Number + LoomBackup.DefaultRevisionBump}"
            : null;
    }

    /// <summary>The operator has named a backup. So a place that is lost, too, must not keep the cluster down.</summary>
    private static List<LoomBackupFile> AtOwnPlace(LoomOptions options, CancellationToken cancellationToken)
    {
        try
        {
            return BackupSettings.HavePlace(options)
                ? BackupListing.Identified(BackupSettings.StorageOf(options), keys: null, cancellationToken)
                : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static void Announce(LoomRestoreReport report, ILogger log)
    {
        log.LogInformation(
            BackupEvents.BackupRestored,
            "This member is restored from {Path}, with {Keys} keys of the cluster {Cluster:x}. It begins at revision {Revision}, with the settings {Settings}.",
            report.Backup.Path,
            report.Backup.KeyCount,
            report.Backup.ClusterId,
            report.Revision.Number,
            report.SettingsText
        );
        foreach (string warning in report.Warnings())
        {
            log.LogWarning(BackupEvents.RestoreDiffers, "After the restore, {Warning}", warning);
        }
    }
}
