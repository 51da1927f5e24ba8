using Loom.Platform;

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
            return Choice(storage, await FindAsync(storage, options, cancellationToken).ConfigureAwait(false), options);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or LoomException)
        {
            return $"it cannot see whether {storage.Location} holds the backups of an earlier cluster. {exception.Message} "
                + "To begin empty without that check, make the first start without a backup schedule";
        }
    }

    /// <summary>
    /// Throws if a cluster that started empty should have been restored instead. Call it before that cluster's first
    /// backup, because its voters may have formed it without knowing this storage.
    /// </summary>
    /// <exception cref="IOException">The storage holds backups of other clusters, and no scheduled one of this
    /// cluster.</exception>
    public static async Task RequireNoneAsync(
        GuardedStorage storage,
        ulong cluster,
        LoomOptions options,
        CancellationToken cancellationToken
    )
    {
        List<LoomBackupFile> all = await FindAsync(storage, options, cancellationToken).ConfigureAwait(false);

        // A scheduled backup of this cluster shows that another member has passed this check. One saved by hand does
        // not.
        if (
            !all.Exists(file => file.ClusterId == cluster && file.MemberName is not null)
            && Choice(storage, [.. all.Where(file => file.ClusterId != cluster)], options) is { } choice
        )
        {
            throw new IOException($"This cluster began empty, and {choice}.");
        }
    }

    /// <summary>
    /// Returns a backup which shows that a later cluster may already have used the revisions from
    /// <paramref name="first"/> on, or null if there is none. A restore would repeat those revisions, and with them the
    /// fencing tokens of locks. Another cluster's backup counts even somewhat below that revision, because a cluster
    /// keeps writing after its last backup.
    /// </summary>
    /// <param name="restored">The cluster and the revision of the backup that is being restored.</param>
    /// <param name="first">The first revision of the new cluster.</param>
    /// <param name="files">The known backups.</param>
    /// <param name="options">The options, which may name clusters to ignore.</param>
    public static LoomBackupFile? From(
        (ulong Cluster, long Revision) restored,
        long first,
        IEnumerable<LoomBackupFile> files,
        LoomOptions options
    )
    {
        long near = Math.Max(restored.Revision + 1, first - (LoomBackup.DefaultRevisionBump / 2));
        return files
            .Where(file =>
                file.Revision?.Number >= (file.ClusterId == restored.Cluster ? first : near)
                && !IsIgnored(file, options)
            )
            .MaxBy(file => file.Revision?.Number);
    }

    /// <summary>
    /// Returns the path of a backup as a shell argument. It is quoted if necessary, because a URL may have parameters.
    /// </summary>
    public static string Argument(LoomBackupFile file) => ShellWord.Of(file.Path);

    private static Task<List<LoomBackupFile>> FindAsync(
        GuardedStorage storage,
        LoomOptions options,
        CancellationToken cancellationToken
    ) => BackupListing.IdentifiedAsync(storage, BackupSettings.Keys(options), cancellationToken);

    private static bool IsIgnored(LoomBackupFile file, LoomOptions options) =>
        options.IgnoreBackupsOf.Any(id => BackupSettings.ClusterId(id) == file.ClusterId);

    private static string? Choice(GuardedStorage storage, List<LoomBackupFile> others, LoomOptions options)
    {
        if (BackupListing.Newest([.. others.Where(file => !IsIgnored(file, options))]) is not { } newest)
        {
            return null;
        }

        string key = string.IsNullOrEmpty(options.BackupKeyFile)
            ? ""
            : $"Give that command this member's key (LoomOptions.BackupKeyFile): --backup-key-file {options.BackupKeyFile}. ";
        string ids = string.Join(',', others.Select(file => file.ClusterId).Distinct().Order().Select(id => $"{id:x}"));
        return $"{storage.Location} holds backups of the cluster {newest.ClusterId:x}. The newest has {newest.KeyCount} keys. "
            + (BackupListing.Doubt(others, newest) is { } doubt ? $"{doubt}. " : "")
            + $"To restore it (LoomOptions.RestoreFrom), start each voter with --restore-from {Argument(newest)} and without data. "
            + "An observer that still runs may have newer data: restore what loom backup save FILE --endpoints OBSERVER gives instead. "
            + key
            + $"To go on without that data (LoomOptions.IgnoreBackupsOf), add --ignore-backups-of {ids} to this member";
    }
}
