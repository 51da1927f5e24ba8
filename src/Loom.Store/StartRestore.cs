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
    private const int RoundsPerLine = 10;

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
            && await RestoreAndReportAsync(options, log, cancellationToken).ConfigureAwait(false) is { } refusal
        )
        {
            // The directory stays empty, so the member can still join the later cluster if that is running.
            return _ => Task.FromResult<string?>(refusal);
        }

        return BackupSettings.HavePlace(options)
            ? stop => Task.Run(() => EarlierBackups.ObstacleAsync(options, stop), stop)
            : null;
    }

    /// <summary>Runs the restore, and says by the clock where it is. So a restore that waits for the storage shows too.</summary>
    private static async Task<string?> RestoreAndReportAsync(LoomOptions options, ILogger log, CancellationToken token)
    {
        RestoreProgress progress = new();
        Task<string?> restoring = Task.Run(() => RestoreAsync(options, progress, log, token), token);
        for (int round = 0; !await EndsWithinAsync(restoring, options.ArchivePace.Round).ConfigureAwait(false); round++)
        {
            options.ShowRestore?.Invoke($"is being restored, and is {progress.Text}");
            if (round % RoundsPerLine == 0)
            {
                log.LogInformation(BackupEvents.RestoreRuns, "The restore is {Step}.", progress.Text);
            }
        }

        options.ShowRestore?.Invoke(null);
        return await restoring.ConfigureAwait(false);
    }

    private static async Task<bool> EndsWithinAsync(Task task, TimeSpan time)
    {
        await task.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    /// <summary>
    /// Restores the backup that <c>LoomOptions.RestoreFrom</c> names, if the data directory is empty. If it leaves an
    /// empty directory unrestored, it returns why. Otherwise it returns null.
    /// </summary>
    private static async Task<string?> RestoreAsync(
        LoomOptions options,
        RestoreProgress progress,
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
                    "Nothing is restored, because the directory {Directory} is not empty. To restore, stop this member and move it away. If its data is the right one, leave {Option} out.",
                    options.DataDirectory,
                    Option
                );
                return null;
            }

            (LoomBackupStorage storage, string name) = await PlaceOfAsync(options, cancellationToken)
                .ConfigureAwait(false);
            if (options.ReplacesCluster.Length > 0)
            {
                progress.Begin("making sure that the old cluster has stopped", 0, until: 0);
            }

            if (
                BackupSettings.Replaced(options) is [var id, ..]
                && await ReplacedCluster
                    .ObstacleAsync(LoomBackup.LocateState(storage, name), id, options, cancellationToken)
                    .ConfigureAwait(false)
                    is { } refusal
            )
            {
                log.LogWarning(BackupEvents.BackupNotRestored, "Nothing is restored: {Reason}.", refusal);
                return refusal;
            }

            LoomRestoreOptions restore = new()
            {
                RevisionBump = options.RestoreRevisionBump,
                IsObstacleChecked = true,
                Steps = progress,
            };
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
                $"The backup of {Option} cannot be restored: {exception.Message} It must be an archive or a file, as loom backup list shows them. To join a cluster that runs, leave it out.",
                WriteOutcome.NotApplied,
                exception
            );
        }
    }

    private static async Task<(LoomBackupStorage Storage, string Name)> PlaceOfAsync(
        LoomOptions options,
        CancellationToken token
    )
    {
        if (options.LocateRestore is { } locate)
        {
            return await locate(token).ConfigureAwait(false);
        }

        // The location of an application's storage need not be a URL, so the storage is asked first.
        string path = options.RestoreFrom.Split('?')[0];
        if (options.BackupStorage?.Location.Split('?')[0].TrimEnd('/') == path.TrimEnd('/'))
        {
            return (options.BackupStorage, "");
        }

        string name = path[(path.LastIndexOf('/') + 1)..];
        if (options.BackupStorage is { } storage && name.Length > 0 && storage.PathOf(name).Split('?')[0] == path)
        {
            return (storage, name);
        }

        // The error does not quote the URL: it may hold a key.
        return options.RestoreFrom.Contains("://", StringComparison.Ordinal)
            ? throw new IOException("Its URL names no object in the storage of the backups.")
            : (BackupFolder.Anywhere, options.RestoreFrom);
    }

    private static void Announce(LoomRestoreReport report, ILogger log)
    {
        log.LogInformation(
            BackupEvents.BackupRestored,
            "This member is restored from {Path}, with {Keys} keys of the cluster {Cluster:x}. It has the writes until {Until}, and begins at revision {Revision}, with the settings {Settings}.",
            report.Backup.Path,
            report.Backup.KeyCount,
            report.Backup.ClusterId,
            report.Backup.CompleteUntil is { } until ? ArchiveErrors.Text(until) : "that backup",
            report.Revision.Number,
            report.SettingsText
        );
        foreach (string warning in report.Warnings())
        {
            log.LogWarning(BackupEvents.RestoreDiffers, "After the restore, {Warning}", warning);
        }
    }
}
