using System.Globalization;
using Loom.Raft.Platform;

namespace Loom.Store.Backups;

/// <summary>
/// Validates and interprets the options of scheduled backups. It never accesses the backup folder, because a folder
/// that hangs must not block a start.
/// </summary>
internal static class BackupSettings
{
    /// <summary>
    /// The schedule of a member that takes no backups itself, but knows where the cluster's backups are.
    /// </summary>
    public const string Off = "off";

    private const string Folder = "LoomOptions.BackupDirectory (--backup-dir)";
    private const string Storage = "LoomOptions.BackupStorage (--backup-url)";
    private const string Schedule = "LoomOptions.BackupSchedule (--backup-schedule)";
    private const string KeyFile = "LoomOptions.BackupKeyFile (--backup-key-file)";

    public static bool HavePlace(LoomOptions options) => !string.IsNullOrEmpty(options.BackupSchedule);

    public static bool AreScheduled(LoomOptions options) => HavePlace(options) && options.BackupSchedule != Off;

    /// <summary>Parses a cluster id in hexadecimal. Returns null if the text is not one.</summary>
    public static ulong? ClusterId(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : null;

    /// <summary>
    /// Returns the storage for the scheduled backups. A backup folder may be on a disk that a member needs, so a backup
    /// must leave twice as much space free as the level at which a member counts as short of disk.
    /// </summary>
    public static GuardedStorage StorageOf(LoomOptions options, Func<string, long>? freeBytes = null) =>
        new(
            options.BackupStorage
                ?? new BackupFolder(options.BackupDirectory)
                {
                    IsMadeOnDemand = true,
                    ReserveBytes = 2 * Math.Min(options.MinFreeDiskBytes, long.MaxValue / 4),
                    FreeBytes = freeBytes ?? Posix.FreeBytes,
                }
        );

    /// <summary>Reads the key file again and returns its keys, or null if backups are not encrypted.</summary>
    public static LoomBackupKeys? Keys(LoomOptions options) =>
        string.IsNullOrEmpty(options.BackupKeyFile) ? null : LoomBackupKeys.Load(options.BackupKeyFile);

    /// <summary>Returns a sentence for each invalid backup option, which names the option and the fix.</summary>
    public static IEnumerable<string> Errors(LoomOptions options)
    {
        bool hasFolder = !string.IsNullOrEmpty(options.BackupDirectory);
        bool hasStorage = options.BackupStorage is not null;
        if (options.IgnoreBackupsOf.FirstOrDefault(id => ClusterId(id) is null) is { } wrong)
        {
            yield return $"LoomOptions.IgnoreBackupsOf (--ignore-backups-of) has '{wrong}': use ids of clusters, as loom backup list shows them.";
        }

        if (!HavePlace(options))
        {
            if (
                hasFolder
                || hasStorage
                || (!string.IsNullOrEmpty(options.BackupKeyFile) && options.RestoreFrom.Length == 0)
            )
            {
                yield return $"{(hasFolder ? Folder : hasStorage ? Storage : KeyFile)} is set, but no backup is scheduled: set {Schedule}, for example to 6h. If other members take them, set it to {Off}.";
            }

            yield break;
        }

        if (AreScheduled(options) && BackupTimes.Parse(options.BackupSchedule) is null)
        {
            yield return $"{Schedule} is '{options.BackupSchedule}': use an interval from 1s to 8784h, such as 6h, or a cron expression such as '30 2 * * *'.";
        }

        if (!hasFolder && !hasStorage)
        {
            yield return $"Backups are scheduled, but have no folder: set {Folder}, or {Storage}.";
        }
        else if (hasFolder && hasStorage)
        {
            yield return $"{Folder} and {Storage} are both set, and a member writes its backups to one place: leave one out.";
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
