namespace Loom.Store.Backups;

/// <summary>
/// The backups of other clusters at the place of this member's. After the loss of all disks they are the only sign that a
/// cluster existed. So no empty cluster begins beside them until the operator has chosen (N6).
/// </summary>
internal static class EarlierBackups
{
    /// <summary>Why this member must not form an empty cluster, with the ways out; null: it may.</summary>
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
    /// Before the first backup of a cluster that began empty. Its voters may have formed it without knowing this place.
    /// </summary>
    /// <exception cref="IOException">The place holds backups of other clusters, and none of this one.</exception>
    public static async Task RequireNoneAsync(
        GuardedStorage storage,
        ulong cluster,
        LoomOptions options,
        CancellationToken cancellationToken
    )
    {
        List<LoomBackupFile> all = await FindAsync(storage, options, cancellationToken).ConfigureAwait(false);

        // Another member has passed this check. A backup that was saved by hand has not.
        if (
            !all.Exists(file => file.ClusterId == cluster && file.MemberName is not null)
            && Choice(storage, [.. all.Where(file => file.ClusterId != cluster)], options) is { } choice
        )
        {
            throw new IOException($"This cluster began empty, and {choice}.");
        }
    }

    /// <summary>
    /// The backup that shows that a later cluster may have used the revisions from the first one on; null: there is none.
    /// A restore would repeat them, and with them the fencing tokens of locks. A cluster goes on after its last backup.
    /// </summary>
    /// <param name="restored">The cluster and the revision of the backup that is restored.</param>
    /// <param name="first">The first revision of the new cluster.</param>
    /// <param name="files">The backups that are known.</param>
    /// <param name="options">They may name clusters that do not count.</param>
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

    /// <summary>As a shell takes it: a URL may have parameters.</summary>
    public static string Argument(LoomBackupFile file) =>
        file.Path.AsSpan().ContainsAny("?& ") ? $"'{file.Path}'" : file.Path;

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
