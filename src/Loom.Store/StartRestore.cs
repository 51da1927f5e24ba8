using Loom.Raft;
using Loom.Store.Backups;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// Handles backups when a member starts without data. It restores the member from
/// <see cref="LoomOptions.RestoreFrom"/>, or else looks for the backups of an earlier cluster before an empty one forms
/// (rule N6).
/// </summary>
internal static class StartRestore
{
    private const string Option = "--restore-from (LoomOptions.RestoreFrom)";

    /// <summary>Restores the data directory, if the options ask for that.</summary>
    /// <returns>A check to run before an empty cluster forms, which returns the reason against forming. It is null if
    /// no check is needed.</returns>
    /// <exception cref="LoomException">The backup cannot be restored.</exception>
    public static async Task<Func<CancellationToken, Task<string?>>?> RunAsync(
        LoomOptions options,
        ILogger log,
        CancellationToken cancellationToken
    )
    {
        if (
            options.RestoreFrom.Length > 0
            && await Task.Run(() => RestoreAsync(options, log, cancellationToken), cancellationToken)
                .ConfigureAwait(false)
                is { } refusal
        )
        {
            // The directory stays empty, so the member can still join the later cluster if that is running.
            return _ => Task.FromResult<string?>(refusal);
        }

        return BackupSettings.HavePlace(options)
            ? stop => Task.Run(() => EarlierBackups.ObstacleAsync(options, stop), stop)
            : null;
    }

    /// <summary>
    /// Restores the backup that <c>LoomOptions.RestoreFrom</c> names, if the data directory is empty. If it leaves an
    /// empty directory unrestored, it returns why. Otherwise it returns null.
    /// </summary>
    private static async Task<string?> RestoreAsync(
        LoomOptions options,
        ILogger log,
        CancellationToken cancellationToken
    )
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
            if (
                await FindLaterBackupsAsync(new GuardedStorage(storage).SourceOf(name), options, cancellationToken)
                    .ConfigureAwait(false) is
                { } refusal
            )
            {
                log.LogWarning(BackupEvents.BackupNotRestored, "Nothing is restored: {Reason}.", refusal);
                return refusal;
            }

            LoomRestoreOptions restore = new() { RevisionBump = options.RestoreRevisionBump };
            Announce(
                await LoomBackup.RestoreAsync(storage, name, options, restore, cancellationToken).ConfigureAwait(false),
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
        // The location of an application's storage need not be a URL, so the storage is asked first.
        string path = options.RestoreFrom.Split('?')[0];
        string name = path[(path.LastIndexOf('/') + 1)..];
        if (
            (options.RestoreStorage ?? options.BackupStorage) is { } storage
            && name.Length > 0
            && storage.PathOf(name).Split('?')[0] == path
        )
        {
            return (storage, name);
        }

        // The error does not quote the URL: it may hold a key.
        return options.RestoreFrom.Contains("://", StringComparison.Ordinal)
            ? throw new IOException("Its URL names no object in the storage of the backups.")
            : (BackupFolder.Anywhere, options.RestoreFrom);
    }

    /// <summary>
    /// Returns a message that refuses the restore if there are later backups than <paramref name="backup"/>, or else
    /// null. <c>LoomOptions.RestoreFrom</c> may have stayed in a unit file since an earlier restore, and would then
    /// bring back old data.
    /// </summary>
    private static async Task<string?> FindLaterBackupsAsync(
        BackupSource backup,
        LoomOptions options,
        CancellationToken cancellationToken
    )
    {
        (ulong cluster, long revision, _) = await BackupFile
            .ReadStartAsync(backup, BackupSettings.Keys(options), cancellationToken)
            .ConfigureAwait(false);
        List<LoomBackupFile> files = await BackupListing.BesideAsync(backup, cancellationToken).ConfigureAwait(false);
        files.AddRange(await AtOwnPlaceAsync(options, cancellationToken).ConfigureAwait(false));
        return
            EarlierBackups.From((cluster, revision), revision + options.RestoreRevisionBump, files, options)
                is { } later
            ? $"the cluster {later.ClusterId:x} has later backups than the one of {Option}, up to revision {later.Revision}. "
                + $"To restore the newest (LoomOptions.RestoreFrom), start each voter with --restore-from {EarlierBackups.Argument(later)} instead. "
                + $"To go back to the older one (LoomOptions.RestoreRevisionBump), give each member --restore-bump-revision {later.Revision?.Number + LoomBackup.DefaultRevisionBump}"
            : null;
    }

    /// <summary>
    /// Lists the backups in this member's own storage, or none if that cannot be read. The operator has named a backup,
    /// so the loss of this storage must not keep the cluster down.
    /// </summary>
    private static async Task<List<LoomBackupFile>> AtOwnPlaceAsync(
        LoomOptions options,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return BackupSettings.HavePlace(options)
                ? await BackupListing
                    .IdentifiedAsync(BackupSettings.StorageOf(options), keys: null, cancellationToken)
                    .ConfigureAwait(false)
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
