using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>Finds the backups in a storage, for people.</summary>
internal static class BackupListing
{
    public static List<LoomBackupFile> Of(LoomBackupStorage storage, CancellationToken cancellationToken) =>
        [
            .. storage
                .List(cancellationToken)
                .Where(file => !file.Name.EndsWith(BackupPart.Suffix, StringComparison.Ordinal))
                .Select(file => Describe(storage, file, cancellationToken))
                .OfType<LoomBackupFile>()
                .OrderBy(file => file.Time)
                .ThenBy(file => file.Path, StringComparer.Ordinal),
        ];

    /// <summary>A file with the name of a scheduled backup is listed also when it is damaged: a test must find that.</summary>
    private static LoomBackupFile? Describe(
        LoomBackupStorage storage,
        StoredFile file,
        CancellationToken cancellationToken
    )
    {
        BackupName? name = BackupName.Parse(file.Name);
        try
        {
            // A pipe has no length, and opening it would wait for a writer.
            string? keyId = null;
            bool isBackup =
                file.Bytes > 0 && BackupFile.BeginsAsBackup(storage, file.Name, out keyId, cancellationToken);
            return isBackup || name is not null
                ? new LoomBackupFile
                {
                    Path = storage.PathOf(file.Name),
                    Name = file.Name,
                    Bytes = file.Bytes,
                    Time = name?.Time ?? file.Written,
                    Member = name?.Member,
                    ClusterId = name?.Cluster,
                    Revision = name?.Revision is long revision ? new Revision(revision) : null,
                    KeyId = keyId,
                }
                : null;
        }
        catch (Exception exception)
            when (exception is FileNotFoundException || (IsForeign(storage, file) && BackupFile.IsOfOneFile(exception)))
        {
            // Retention has deleted it a moment ago, or it is the file of another program.
            return null;
        }
    }

    /// <summary>Only such a file may be unreadable. Otherwise the list could lack the newest backup, without a word.</summary>
    private static bool IsForeign(LoomBackupStorage storage, StoredFile file) =>
        storage is BackupFolder && !file.Name.EndsWith(".backup", StringComparison.Ordinal);
}
