namespace Loom.Store.Backups;

/// <summary>Checks the options of scheduled backups. It looks at no backup folder: a folder that hangs must not stop a start.</summary>
internal static class BackupSettings
{
    private const string Folder = "LoomOptions.BackupDirectory (--backup-dir)";
    private const string Schedule = "LoomOptions.BackupSchedule (--backup-schedule)";
    private const string KeyFile = "LoomOptions.BackupKeyFile (--backup-key-file)";

    public static bool AreScheduled(LoomOptions options) => !string.IsNullOrEmpty(options.BackupSchedule);

    /// <summary>The keys as the file has them now; null: backups are not encrypted.</summary>
    public static LoomBackupKeys? Keys(LoomOptions options) =>
        string.IsNullOrEmpty(options.BackupKeyFile) ? null : LoomBackupKeys.Load(options.BackupKeyFile);

    /// <summary>Every fault, as sentences that name the option and the fix.</summary>
    public static IEnumerable<string> Errors(LoomOptions options)
    {
        bool hasFolder = !string.IsNullOrEmpty(options.BackupDirectory);
        if (!AreScheduled(options))
        {
            if (hasFolder || !string.IsNullOrEmpty(options.BackupKeyFile))
            {
                yield return $"{(hasFolder ? Folder : KeyFile)} is set, but no backup is scheduled: set {Schedule}, for example to 6h.";
            }

            yield break;
        }

        if (BackupTimes.Parse(options.BackupSchedule) is null)
        {
            yield return $"{Schedule} is '{options.BackupSchedule}': use an interval from 1s to 8784h, such as 6h, or a cron expression such as '30 2 * * *'.";
        }

        if (!hasFolder)
        {
            yield return $"Backups are scheduled, but have no folder: set {Folder}.";
        }
        else if (IsWithin(options.BackupDirectory, options.DataDirectory))
        {
            yield return $"{Folder} is inside the data directory, and would be lost with it: choose a folder outside, best on another disk.";
        }
        else if (IsWithin(options.BackupKeyFile, options.BackupDirectory))
        {
            yield return $"{KeyFile} is inside the folder of the backups, so every reader of the folder could decrypt them: move the key file.";
        }

        if (KeyFault(options) is { } exception)
        {
            yield return $"{KeyFile} cannot be used: {exception}";
        }
    }

    private static string? KeyFault(LoomOptions options)
    {
        try
        {
            _ = Keys(options);
            return null;
        }
        catch (LoomException exception)
        {
            return exception.Text;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return $"{exception.Message} Check the path and the permissions, or make a key with: loom backup key FILE.";
        }
    }

    private static bool IsWithin(string path, string directory) =>
        !string.IsNullOrWhiteSpace(path)
        && !string.IsNullOrWhiteSpace(directory)
        && Path.GetRelativePath(directory, path) is var relative
        && !Path.IsPathRooted(relative)
        && relative.Split(Path.DirectorySeparatorChar)[0] != "..";
}
