using Loom.Raft;

namespace Loom.Store.Backups;

/// <summary>Lists and describes the backups in a storage, and finds the one that should be restored.</summary>
internal static class BackupListing
{
    /// <summary>
    /// The gap in revisions that marks a cluster as restored from another. It is half of what a restore adds by
    /// default.
    /// </summary>
    private const long SuccessorGap = 500_000_000;

    /// <summary>
    /// A restored cluster counts as only a trial if the old cluster still wrote a backup this long after its last one.
    /// </summary>
    private static readonly TimeSpan SuccessorSilence = TimeSpan.FromDays(1);

    /// <summary>
    /// Returns all backups in a storage, oldest first. The keys are needed only to describe encrypted backups that lack
    /// the name of a scheduled one.
    /// </summary>
    public static async Task<List<LoomBackupFile>> OfAsync(
        GuardedStorage storage,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        List<LoomBackupFile> backups = [];
        List<LoomBackupStorageEntry> files = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (LoomBackupStorageEntry file in files.Where(IsPublished))
        {
            if (await DescribeAsync(storage, file, keys, cancellationToken).ConfigureAwait(false) is { } backup)
            {
                backups.Add(backup);
            }
        }

        return [.. backups.OrderBy(file => file.Time).ThenBy(file => file.Path, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Returns the backups whose cluster can be determined. It does not open a file whose name gives the cluster,
    /// because another member may have made that file readable only for itself.
    /// </summary>
    public static async Task<List<LoomBackupFile>> IdentifiedAsync(
        GuardedStorage storage,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        List<LoomBackupFile> backups = [];
        List<LoomBackupStorageEntry> files = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (LoomBackupStorageEntry file in files.Where(IsPublished))
        {
            LoomBackupFile? backup = BackupName.Parse(file.Name) is { } name
                ? Named(storage, file, name)
                : await DescribeAsync(storage, file, keys, cancellationToken).ConfigureAwait(false);
            if (backup?.ClusterId is not null)
            {
                backups.Add(backup);
            }
        }

        return backups;
    }

    /// <summary>
    /// Returns the scheduled backups in the same folder or prefix as this backup. It reads only their names.
    /// </summary>
    public static async Task<List<LoomBackupFile>> BesideAsync(BackupSource backup, CancellationToken cancellationToken)
    {
        GuardedStorage place = backup.Storage.IsFolder
            ? new GuardedStorage(new BackupFolder(Path.GetDirectoryName(Path.GetFullPath(backup.Path))!))
            : backup.Storage;
        List<LoomBackupStorageEntry> files = await place.ListAsync(cancellationToken).ConfigureAwait(false);
        return
        [
            .. from file in files
            let parsed = BackupName.Parse(file.Name)
            where parsed is not null
            select Named(place, file, parsed),
        ];
    }

    /// <summary>
    /// Returns the backup that should be restored, or null if there is none. That is the backup with the highest
    /// revision of the cluster that wrote last.
    /// </summary>
    /// <remarks>
    /// Time alone cannot decide, because a clock can be wrong, and a copy of an old file looks new. There is one
    /// exception. If a member has since taken a backup with a lower revision, the disks were reset to older copies, and
    /// that later backup continues the history.
    /// </remarks>
    public static LoomBackupFile? Newest(IReadOnlyList<LoomBackupFile> files)
    {
        if (Highest(files, OfLatestCluster(files)) is not { } highest)
        {
            return null;
        }

        LoomBackupFile[] scheduled =
        [
            .. files.Where(file => file.ClusterId == highest.ClusterId && file.MemberName is not null),
        ];
        return scheduled
            .Where(file => file.Time > highest.Time && file.Time <= DateTimeOffset.UtcNow)
            .Where(file =>
                scheduled.Any(earlier =>
                    earlier.MemberName == file.MemberName
                    && earlier.Time < file.Time
                    && earlier.Revision > file.Revision
                )
            )
            .MaxBy(file => file.Time)
            ?? highest;
    }

    /// <summary>
    /// Returns a text that explains why another backup than <paramref name="newest"/> may be the right one, or null if
    /// there is no doubt. The text lacks its final period.
    /// </summary>
    public static string? Doubt(IReadOnlyList<LoomBackupFile> files, LoomBackupFile newest) =>
        Highest(files, newest) is { } highest && highest.Revision > newest.Revision
            ? $"{highest.Path} is older, and has a higher revision. So the members went back to older copies of their disks, or their date was wrong. In the second case, restore that file"
        : files.MaxBy(file => file.Time) is { } last && last.ClusterId != newest.ClusterId
            ? $"{last.Path} is newer, and is of a cluster that a restore seems to have replaced. If that restore was only a trial, restore that file"
        : null;

    /// <summary>
    /// Returns a backup of the cluster that wrote last, or of that cluster's successor. The members of a replaced
    /// cluster may come back and write more backups (rule H4). A successor is recognized by its revision, which the
    /// restore has raised far above the old one.
    /// </summary>
    private static LoomBackupFile? OfLatestCluster(IReadOnlyList<LoomBackupFile> files)
    {
        if (files.MaxBy(file => file.Time) is not { } last)
        {
            return null;
        }

        DateTimeOffset began = files.Where(file => file.ClusterId == last.ClusterId).Min(file => file.Time);
        IEnumerable<LoomBackupFile> successors = files
            .GroupBy(file => file.ClusterId)
            .Where(cluster => cluster.Key != last.ClusterId && cluster.Min(file => file.Time) > began)
            .SelectMany(cluster => cluster)
            .Where(file => file.Revision?.Number - last.Revision?.Number >= SuccessorGap)
            .Where(file => last.Time - file.Time < SuccessorSilence);
        return successors.MaxBy(file => file.Time) ?? last;
    }

    private static LoomBackupFile? Highest(IReadOnlyList<LoomBackupFile> files, LoomBackupFile? sibling) =>
        files.Where(file => file.ClusterId == sibling!.ClusterId).MaxBy(file => (file.Revision?.Number, file.Time));

    /// <summary>
    /// Describes one file, or returns null if it is not a backup. A file with the name of a scheduled backup is
    /// described even if it is damaged, so that a test of the backups finds the damage.
    /// </summary>
    private static async Task<LoomBackupFile?> DescribeAsync(
        GuardedStorage storage,
        LoomBackupStorageEntry file,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        try
        {
            // A pipe has no length, and opening it would wait for a writer.
            (bool isBackup, string? keyId) =
                file.SizeBytes > 0
                    ? await BackupFile.IdentifyAsync(storage, file.Name, cancellationToken).ConfigureAwait(false)
                    : (false, null);
            if (BackupName.Parse(file.Name) is { } name)
            {
                return Named(storage, file, name) with { EncryptionKeyId = keyId };
            }

            if (!isBackup)
            {
                return null;
            }

            LoomBackupFile backup = Unnamed(storage, file) with { EncryptionKeyId = keyId };
            return await WithStartAsync(
                    backup,
                    storage.SourceOf(file.Name),
                    keyId is null ? null : keys,
                    cancellationToken
                )
                .ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is FileNotFoundException || (IsForeign(storage, file) && BackupFile.IsOfOneFile(exception)))
        {
            // Retention has just deleted the file, or it belongs to another program.
            return null;
        }
    }

    private static bool IsPublished(LoomBackupStorageEntry file) =>
        !file.Name.EndsWith(LoomBackupStorage.TemporarySuffix, StringComparison.Ordinal);

    private static LoomBackupFile Unnamed(GuardedStorage storage, LoomBackupStorageEntry file) =>
        new()
        {
            Path = storage.PathOf(file.Name),
            Name = file.Name,
            SizeBytes = file.SizeBytes,
            Time = file.LastModified,
        };

    private static LoomBackupFile Named(GuardedStorage storage, LoomBackupStorageEntry file, BackupName name) =>
        Unnamed(storage, file) with
        {
            Time = name.Time,
            MemberName = name.Member,
            ClusterId = name.Cluster,
            Revision = new Revision(name.Revision),
            KeyCount = name.Keys,
        };

    private static async Task<LoomBackupFile> WithStartAsync(
        LoomBackupFile file,
        BackupSource source,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        try
        {
            (ulong cluster, long revision, long live) = await BackupFile
                .ReadStartAsync(source, keys, cancellationToken)
                .ConfigureAwait(false);
            return file with { ClusterId = cluster, Revision = new Revision(revision), KeyCount = live };
        }
        catch (RaftException)
        {
            // The key is missing or the start is damaged. List the file anyway, and a test will say what is wrong.
            return file;
        }
    }

    /// <summary>
    /// Returns whether a file seems to belong to another program. Only such a file may be skipped when it is
    /// unreadable, or the list could silently lack the newest backup.
    /// </summary>
    private static bool IsForeign(GuardedStorage storage, LoomBackupStorageEntry file) =>
        storage.IsFolder && !file.Name.EndsWith(".backup", StringComparison.Ordinal);
}
