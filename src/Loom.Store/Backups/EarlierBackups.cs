namespace Loom.Store.Backups;

/// <summary>
/// Looks for backups of other clusters in this member's backup storage. After the loss of all disks, they are the only
/// sign that a cluster existed. So no empty cluster may form while they are there, until the operator has chosen to
/// restore or to ignore them (rule N6).
/// </summary>
internal static class EarlierBackups
{
    /// <summary>
    /// Returns a message that says why this member must not form an empty cluster, and what the operator can do. It
    /// returns null if the member may form one.
    /// </summary>
    public static async Task<string?> ObstacleAsync(LoomOptions options, CancellationToken cancellationToken)
    {
        GuardedStorage storage = BackupSettings.StorageOf(options);
        try
        {
            List<LoomBackupFile> found = await BackupListing
                .OfAsync(storage, BackupSettings.Keys(options), cancellationToken)
                .ConfigureAwait(false);
            return Choice(storage, found.FindAll(file => file.ClusterId is not null), options);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or LoomException)
        {
            return $"it cannot see whether {storage.Location} holds the backups of an earlier cluster. {exception.Message} "
                + "To begin empty without that check, make the first start without --backup-dir and --backup-url (LoomOptions.BackupDirectory and BackupStorage)";
        }
    }

    private static string? Choice(GuardedStorage storage, List<LoomBackupFile> found, LoomOptions options)
    {
        if (found.FindLast(file => !BackupSettings.Ignores(options, file.ClusterId)) is not { } last)
        {
            return null;
        }

        string ids = string.Join(',', found.Select(file => file.ClusterId).Distinct().Order().Select(id => $"{id:x}"));
        return $"{storage.Location} holds backups of the cluster {last.ClusterId:x}, until {ArchiveErrors.Text(last.Time)}. "
            + $"If that cluster is lost, {ArchiveErrors.RestoreAdvice(last.Path, last.ClusterId!.Value, options)}. "
            + "If it still runs, give this cluster a place of its own. "
            + $"To give up that data (LoomOptions.IgnoreBackupsOf), add --ignore-backups-of {ids} to this member";
    }
}
