using Loom.Raft;

namespace Loom.Store.Backups;

/// <summary>Finds the backups in a storage, for people.</summary>
internal static class BackupListing
{
    /// <summary>Half of what a restore adds to the revision by default.</summary>
    private const long SuccessorGap = 500_000_000;

    /// <summary>A restored cluster that has been silent for this long, while the old one wrote on, was only a trial.</summary>
    private static readonly TimeSpan SuccessorSilence = TimeSpan.FromDays(1);

    /// <summary>Oldest first. The keys tell what an encrypted backup holds that has a name of its own.</summary>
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
    /// The backups whose cluster is known. It opens no file whose name tells that: another member may have written it for
    /// its owner only.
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

    /// <summary>The scheduled backups in the folder or prefix of this one, by their names.</summary>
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
    /// Of the cluster that wrote last, the backup with the highest revision. Its time alone does not tell: a clock can be
    /// wrong, and a copy of an old file is new. But if a member has since taken a backup of a lower revision, the disks
    /// have gone back, and that one continues the history.
    /// </summary>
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

    /// <summary>Why the newest backup may be another one, in sentences without the last point. Null: there is no doubt.</summary>
    public static string? Doubt(IReadOnlyList<LoomBackupFile> files, LoomBackupFile newest) =>
        Highest(files, newest) is { } highest && highest.Revision > newest.Revision
            ? $"{highest.Path} is older, and has a higher revision. So the members went back to older copies of their disks, or their date was wrong. In the second case, restore that file"
        : files.MaxBy(file => file.Time) is { } last && last.ClusterId != newest.ClusterId
            ? $"{last.Path} is newer, and is of a cluster that a restore seems to have replaced. If that restore was only a trial, restore that file"
        : null;

    /// <summary>
    /// Returns a backup of the cluster that wrote last, or of its successor. The members of a replaced cluster may come back
    /// and write more backups (H4). A successor is known by its revision, which a restore has raised far above the old one.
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

    /// <summary>A file with the name of a scheduled backup is listed also when it is damaged: a test must find that.</summary>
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
            // Retention has deleted it a moment ago, or it is the file of another program.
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
            // The key is missing, or a test will say what is wrong.
            return file;
        }
    }

    /// <summary>Only such a file may be unreadable. Otherwise the list could lack the newest backup, without a word.</summary>
    private static bool IsForeign(GuardedStorage storage, LoomBackupStorageEntry file) =>
        storage.IsFolder && !file.Name.EndsWith(".backup", StringComparison.Ordinal);
}
