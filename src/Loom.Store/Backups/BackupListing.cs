using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>Lists and describes what can be restored from a storage.</summary>
internal static class BackupListing
{
    private const int ReadsAtOnce = 8;

    /// <summary>
    /// Returns the single backups, oldest first, and then the periods of the archive. The keys are needed only to describe
    /// encrypted single backups. A period names its keys only with <paramref name="readsAllFiles"/>, because that costs a
    /// request for each file.
    /// </summary>
    public static async Task<List<LoomBackupFile>> OfAsync(
        GuardedStorage storage,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken,
        bool readsAllFiles = false
    )
    {
        List<LoomBackupFile> backups = [];
        List<LoomBackupStorageEntry> files = await storage.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (
            LoomBackupStorageEntry file in files.Where(file =>
                IsPublished(file) && ArchiveFile.Parse(file.Name) is null
            )
        )
        {
            if (await DescribeAsync(storage, file, keys, cancellationToken).ConfigureAwait(false) is { } backup)
            {
                backups.Add(backup);
            }
        }

        backups = [.. backups.OrderBy(file => file.Time).ThenBy(file => file.Path, StringComparer.Ordinal)];
        foreach (ArchiveGeneration generation in ArchiveListing.Of(files).Generations)
        {
            foreach ((ArchiveFile from, ArchiveFile until) in generation.Periods())
            {
                ArchiveFile[] own =
                [
                    .. generation.Files.Where(file => file.Last >= from.Last && file.Last <= until.Last),
                ];
                string[] keyIds = readsAllFiles
                    ? await KeyIdsAsync(storage, own, cancellationToken).ConfigureAwait(false)
                    : [];
                backups.Add(
                    new LoomBackupFile
                    {
                        Path = storage.Location,
                        Name = "",
                        SizeBytes = own.Sum(file => file.Bytes),
                        RestorableFrom = from.Time,
                        Time = until.Date > from.Date ? until.Time : from.Time,
                        ClusterId = from.Cluster,
                        Revision = new Revision(until.Revision),
                        EncryptionKeyIds = keyIds,
                    }
                );
            }
        }

        return backups;
    }

    /// <summary>Returns the keys of these files, oldest first. Any file may have a key that no other has.</summary>
    private static async Task<string[]> KeyIdsAsync(
        GuardedStorage storage,
        ArchiveFile[] files,
        CancellationToken token
    )
    {
        List<string?> ids = [];
        foreach (ArchiveFile[] some in files.OrderBy(file => (file.Last, file.Date)).Chunk(ReadsAtOnce))
        {
            ids.AddRange(await Task.WhenAll(some.Select(ReadAsync)).ConfigureAwait(false));
        }

        return [.. ids.OfType<string>().Distinct()];

        async Task<string?> ReadAsync(ArchiveFile file)
        {
            try
            {
                return (await BackupFile.IdentifyAsync(storage, file.Name, token).ConfigureAwait(false)).KeyId;
            }
            catch (FileNotFoundException)
            {
                // It has expired, or was merged into a piece with the newest key.
                return null;
            }
        }
    }

    /// <summary>Describes one file, or returns null if it is not a backup.</summary>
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
            if (!isBackup)
            {
                return null;
            }

            LoomBackupFile backup = Listed(storage, file) with { EncryptionKeyIds = keyId is null ? [] : [keyId] };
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
            // The file has just been deleted, or it belongs to another program.
            return null;
        }
    }

    private static bool IsPublished(LoomBackupStorageEntry file) =>
        !file.Name.EndsWith(LoomBackupStorage.TemporarySuffix, StringComparison.Ordinal);

    private static LoomBackupFile Listed(GuardedStorage storage, LoomBackupStorageEntry file) =>
        new()
        {
            Path = storage.PathOf(file.Name),
            Name = file.Name,
            SizeBytes = file.SizeBytes,
            Time = file.LastModified,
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
            SnapshotManifest start = await BackupFile
                .ReadStartAsync(source, keys, cancellationToken)
                .ConfigureAwait(false);
            StateHeader header = StateHeader.Decode(start.Header.Span);
            return file with
            {
                ClusterId = start.ClusterId,
                Revision = new Revision(header.State.Revision),
                KeyCount = header.LiveKeys,
            };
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
