namespace Loom.Store.Backups;

/// <summary>Finds the backups in a folder, for people.</summary>
internal static class BackupListing
{
    public static List<LoomBackupFile> Of(string directory) =>
        [
            .. new DirectoryInfo(directory)
                .EnumerateFiles()
                .Where(file => !file.Name.EndsWith(BackupFile.PartSuffix, StringComparison.Ordinal))
                .Select(file => Describe(Path.Combine(directory, file.Name), file))
                .OfType<LoomBackupFile>()
                .OrderBy(file => file.Time)
                .ThenBy(file => file.Path, StringComparer.Ordinal),
        ];

    /// <summary>A file with the name of a scheduled backup is listed also when it is damaged: a test must find that.</summary>
    private static LoomBackupFile? Describe(string path, FileInfo file)
    {
        BackupName? name = BackupName.Parse(file.Name);
        try
        {
            // A pipe has no length, and opening it would wait for a writer.
            string? keyId = null;
            bool isBackup = file.Length > 0 && BackupFile.BeginsAsBackup(path, out keyId);
            return isBackup || name is not null
                ? new LoomBackupFile
                {
                    Path = path,
                    Bytes = file.Length,
                    Time = name?.Time ?? file.LastWriteTimeUtc,
                    Member = name?.Member,
                    ClusterId = name?.Cluster,
                    Revision = name?.Revision is long revision ? new Revision(revision) : null,
                    KeyId = keyId,
                }
                : null;
        }
        catch (Exception exception)
            when (exception is FileNotFoundException
                || (name is null && exception is IOException or UnauthorizedAccessException)
            )
        {
            // Retention has deleted it a moment ago, or it is the file of another program.
            return null;
        }
    }
}
