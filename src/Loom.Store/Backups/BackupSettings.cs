using System.Globalization;

namespace Loom.Store.Backups;

/// <summary>
/// Validates and interprets the options of backups. It never accesses the backup folder, because a folder
/// that hangs must not block a start.
/// </summary>
internal static class BackupSettings
{
    private const string Folder = "LoomOptions.BackupDirectory (--backup-dir)";
    private const string Storage = "LoomOptions.BackupStorage (--backup-url)";
    private const string KeyFile = "LoomOptions.BackupKeyFile (--backup-key-file)";

    public static bool HavePlace(LoomOptions options) =>
        options.BackupStorage is not null || !string.IsNullOrEmpty(options.BackupDirectory);

    public static bool Ignores(LoomOptions options, ulong? cluster) =>
        options.IgnoreBackupsOf.Any(id => ClusterId(id) == cluster);

    /// <summary>Parses a date with a time and a zone. Returns null if the text is not one.</summary>
    public static DateTimeOffset? Time(string text) =>
        DateTimeOffset.TryParseExact(
            text,
            ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz"],
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? time
            : null;

    /// <summary>Returns a sentence for each option of a restore whose text cannot be read.</summary>
    public static IEnumerable<string> RestoreErrors(LoomOptions options)
    {
        if (options.ReplacesCluster.Length > 0 && options.ReplacesCluster.Split(',').Any(id => ClusterId(id) is null))
        {
            yield return $"LoomOptions.ReplacesCluster (--replaces) is '{options.ReplacesCluster}': use the id of a cluster, as loom backup list shows it.";
        }

        if (options.RestoreAt.Length > 0 && Time(options.RestoreAt) is null)
        {
            yield return $"LoomOptions.RestoreAt (--restore-at) is '{options.RestoreAt}': use a date with a time and a zone, such as 2030-01-04T14:05:00Z.";
        }
    }

    /// <summary>Returns the ids in <see cref="LoomOptions.ReplacesCluster"/>, of which the first owns the archive.</summary>
    public static ulong[] Replaced(LoomOptions options) =>
        [.. options.ReplacesCluster.Split(',').Select(ClusterId).OfType<ulong>().Distinct()];

    /// <summary>Parses a cluster id in hexadecimal. Returns null if the text is not one.</summary>
    public static ulong? ClusterId(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : null;

    /// <summary>
    /// Returns the storage of the archive. A backup folder may be on a disk that a member needs, so a backup
    /// must leave twice as much space free as the level at which a member counts as short of disk.
    /// </summary>
    public static GuardedStorage StorageOf(LoomOptions options) =>
        new(
            options.BackupStorage
                ?? new BackupFolder(options.BackupDirectory)
                {
                    IsMadeOnDemand = true,
                    ReserveBytes = 2 * Math.Min(options.MinFreeDiskBytes, long.MaxValue / 4),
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
        if (options.IgnoreBackupsOf.FirstOrDefault(id => ClusterId(id) is null && !IsGeneration(id)) is { } wrong)
        {
            yield return $"LoomOptions.IgnoreBackupsOf (--ignore-backups-of) has '{wrong}': use ids of clusters, as loom backup list shows them.";
        }

        foreach (string error in RestoreErrors(options))
        {
            yield return error;
        }

        if (!HavePlace(options))
        {
            if (!string.IsNullOrEmpty(options.BackupKeyFile) && options.RestoreFrom.Length == 0)
            {
                yield return $"{KeyFile} is set, but backups have no place: set {Folder}, or {Storage}.";
            }

            yield break;
        }

        if (hasFolder && hasStorage)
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

    /// <summary>Returns whether the text has the form of <see cref="ArchiveGeneration.Name"/>.</summary>
    private static bool IsGeneration(string text) =>
        text.Split('-') is [['g', .. var number], var cluster]
        && number.Length >= 4
        && number.All(char.IsAsciiDigit)
        && ClusterId(cluster) is not null;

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
