using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// The scheduled backups of one member of one cluster. Every other file in the storage is left alone. A member that
/// begins empty or restored has another cluster id, so its backups never push out those of the cluster before.
/// </summary>
internal sealed class OwnBackups(LoomBackupStorage storage, LoomOptions options, ulong cluster, ILogger log)
{
    public LoomBackupStorage Storage => storage;

    public BackupName NameOf(DateTimeOffset time, long revision, long keys) =>
        new(options.Name, cluster, time, revision, keys);

    /// <summary>Newest first. The revision decides before the time, because a clock can be set back.</summary>
    public List<BackupName> List(CancellationToken cancellationToken) =>
        [
            .. storage
                .List(cancellationToken)
                .Where(file =>
                    file is { Bytes: > 0, IsLink: false }
                    && IsOwn(file.Name)
                    && BeginsAsBackup(file.Name, cancellationToken)
                )
                .Select(file => BackupName.Parse(file.Name)!)
                .OrderByDescending(name => name.Revision)
                .ThenByDescending(name => name.Time),
        ];

    /// <summary>Deletes what killed backups have left.</summary>
    public void RemoveParts(CancellationToken cancellationToken)
    {
        foreach (string name in storage.ListParts(cancellationToken).Where(IsOwn))
        {
            TryDelete(name + BackupPart.Suffix, () => storage.RemovePart(name, cancellationToken));
        }
    }

    /// <summary>Deletes what retention does not keep. Only called after a backup has passed its test.</summary>
    /// <param name="taken">That backup. It stays in any case.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public void Prune(BackupName taken, CancellationToken cancellationToken)
    {
        try
        {
            DeleteOld(taken, cancellationToken);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The backup is there. A failure would bring another one within seconds, and each would push an old one out.
            log.LogWarning(
                BackupEvents.BackupNotDeleted,
                "Retention could not delete the old backups in {Path}: {Reason} This member tries again at its next backup.",
                storage.Location,
                exception.Message
            );
        }
    }

    private void DeleteOld(BackupName taken, CancellationToken cancellationToken)
    {
        // A higher revision is of a history that the cluster has lost. It may be the last copy, and must push no backup out.
        List<BackupName> all = List(cancellationToken).FindAll(name => name.Revision <= taken.Revision);
        IEnumerable<BackupName> daily = all.DistinctBy(name => name.Time.UtcDateTime.Date).Take(options.BackupKeepDays);

        // After all keys were deleted by mistake, empty backups must not push the last full one out.
        IEnumerable<BackupName> filled = all.Where(name => name.Keys > 0).Take(1);
        foreach (BackupName old in all.Skip(options.BackupKeep).Except(daily).Except(filled).Reverse())
        {
            string name = old.ToString();
            if (name != taken.ToString() && TryDelete(name, () => storage.Delete(name, cancellationToken)))
            {
                log.LogInformation(
                    BackupEvents.BackupDeleted,
                    "Retention deleted the old backup {Path}.",
                    storage.PathOf(name)
                );
            }
        }
    }

    /// <summary>A file that cannot be read is not counted, and so not deleted.</summary>
    private bool BeginsAsBackup(string name, CancellationToken cancellationToken)
    {
        try
        {
            return BackupFile.BeginsAsBackup(storage, name, out _, cancellationToken);
        }
        catch (Exception exception) when (BackupFile.IsOfOneFile(exception))
        {
            return false;
        }
    }

    private bool IsOwn(string file) =>
        BackupName.Parse(file) is { } name && name.Member == options.Name && name.Cluster == cluster;

    private bool TryDelete(string name, Action delete)
    {
        try
        {
            delete();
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
