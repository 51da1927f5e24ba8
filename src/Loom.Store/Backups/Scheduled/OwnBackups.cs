using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// Lists and prunes the scheduled backups of one member of one cluster, and leaves every other file in the storage
/// alone. A member that starts empty or from a restore has a new cluster id, so its backups never push out those of the
/// previous cluster.
/// </summary>
internal sealed class OwnBackups(GuardedStorage storage, LoomOptions options, ulong cluster, ILogger log)
{
    private const string Suffix = LoomBackupStorage.TemporarySuffix;

    public GuardedStorage Storage => storage;

    public BackupName NameOf(DateTimeOffset time, long revision, long keys) =>
        new(options.Name, cluster, time, revision, keys);

    /// <summary>
    /// Returns this member's complete backups, newest first. They are sorted by revision before time, because a clock
    /// can be set back.
    /// </summary>
    public async Task<List<BackupName>> ListAsync(CancellationToken cancellationToken)
    {
        List<BackupName> backups = [];
        List<LoomBackupStorageEntry> files = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (LoomBackupStorageEntry file in files.Where(file => !file.IsLink && IsOwn(file.Name)))
        {
            if (
                file.SizeBytes > 0
                && !IsCutOff(file, files)
                && await BeginsAsBackupAsync(file.Name, cancellationToken).ConfigureAwait(false)
            )
            {
                backups.Add(BackupName.Parse(file.Name)!);
            }
        }

        return [.. backups.OrderByDescending(name => name.Revision).ThenByDescending(name => name.Time)];
    }

    /// <summary>Deletes the temporary and truncated files that interrupted backups of this member have left.</summary>
    public async Task RemovePartsAsync(CancellationToken cancellationToken)
    {
        List<LoomBackupStorageEntry> files = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        files.RemoveAll(file => file.IsLink);
        List<string> uploads = await storage.ListUnfinishedUploadsAsync(cancellationToken).ConfigureAwait(false);
        foreach (string part in files.Select(file => file.Name).Union(uploads, StringComparer.Ordinal).Where(IsOwnPart))
        {
            // The part is the only evidence that the published file is cut off, so it is deleted last.
            LoomBackupStorageEntry? published = files.Find(file => file.Name + Suffix == part);
            if (
                published is null
                || !IsCutOff(published, files)
                || await TryDeleteCutOffAsync(published, cancellationToken).ConfigureAwait(false)
            )
            {
                _ = await TryDeleteAsync(part, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Deletes the backups that retention does not keep. Call it only after a new backup has passed its test.
    /// </summary>
    /// <param name="taken">The new backup, which is kept in any case.</param>
    /// <param name="cancellationToken">Cancels the work.</param>
    public async Task PruneAsync(BackupName taken, CancellationToken cancellationToken)
    {
        try
        {
            await DeleteOldAsync(taken, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Only warn, because the backup itself has succeeded. A failure would trigger a retry within seconds, and
            // each new backup would push an old one out.
            log.LogWarning(
                BackupEvents.BackupNotDeleted,
                "Retention could not delete the old backups in {Path}: {Reason} This member tries again at its next backup.",
                storage.Location,
                exception.Message
            );
        }
    }

    /// <summary>
    /// Returns whether a backup file is truncated, because it is shorter than its temporary file, which is still among
    /// <paramref name="files"/>. That happens if the member is killed while a storage copies the temporary file to its
    /// final name.
    /// </summary>
    private static bool IsCutOff(LoomBackupStorageEntry file, List<LoomBackupStorageEntry> files)
    {
        string part = file.Name + Suffix;
        return files.Exists(other => other.Name == part && other.SizeBytes > file.SizeBytes);
    }

    /// <summary>
    /// Deletes a truncated backup, unless the file belongs to another program. Returns false if a truncated backup may
    /// still be there.
    /// </summary>
    private async Task<bool> TryDeleteCutOffAsync(LoomBackupStorageEntry file, CancellationToken cancellationToken)
    {
        try
        {
            if (
                file.SizeBytes > 0
                && await BackupFile.IdentifyAsync(storage, file.Name, cancellationToken).ConfigureAwait(false)
                    is { IsBackup: false }
            )
            {
                return true;
            }
        }
        catch (Exception exception) when (BackupFile.IsOfOneFile(exception))
        {
            return false;
        }

        return await TryDeleteAsync(file.Name, cancellationToken).ConfigureAwait(false);
    }

    private async Task DeleteOldAsync(BackupName taken, CancellationToken cancellationToken)
    {
        List<BackupName> all = await ListAsync(cancellationToken).ConfigureAwait(false);

        // A higher revision belongs to a history that the cluster has lost. That backup may be the last copy, so it is
        // neither deleted nor counted.
        all.RemoveAll(name => name.Revision > taken.Revision);
        IEnumerable<BackupName> daily = all.DistinctBy(name => name.Time.UtcDateTime.Date).Take(options.BackupKeepDays);

        // After all keys were deleted by mistake, empty backups must not push the last full one out.
        IEnumerable<BackupName> filled = all.Where(name => name.Keys > 0).Take(1);
        foreach (BackupName old in all.Skip(options.BackupKeep).Except(daily).Except(filled).Reverse())
        {
            string name = old.ToString();
            if (name != taken.ToString() && await TryDeleteAsync(name, cancellationToken).ConfigureAwait(false))
            {
                log.LogInformation(
                    BackupEvents.BackupDeleted,
                    "Retention deleted the old backup {Path}.",
                    storage.PathOf(name)
                );
            }
        }
    }

    /// <summary>
    /// Returns whether a file starts like a backup. An unreadable file does not count as one, so retention does not
    /// delete it.
    /// </summary>
    private async Task<bool> BeginsAsBackupAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return (await BackupFile.IdentifyAsync(storage, name, cancellationToken).ConfigureAwait(false)).IsBackup;
        }
        catch (Exception exception) when (BackupFile.IsOfOneFile(exception))
        {
            return false;
        }
    }

    private bool IsOwn(string file) =>
        BackupName.Parse(file) is { } name && name.Member == options.Name && name.Cluster == cluster;

    private bool IsOwnPart(string file) =>
        file.EndsWith(Suffix, StringComparison.Ordinal) && IsOwn(file[..^Suffix.Length]);

    private async Task<bool> TryDeleteAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            await storage.DeleteAsync(name, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (BackupFile.IsOfOneFile(exception))
        {
            log.LogWarning(
                BackupEvents.BackupNotDeleted,
                "The old file {Path} cannot be deleted: {Reason} This member tries again at its next backup. Check the permissions there.",
                storage.PathOf(name),
                exception.Message
            );
            return false;
        }
    }
}
