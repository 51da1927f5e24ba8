using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// The scheduled backups of one member of one cluster. Every other file in the folder is left alone. A member that
/// begins empty or restored has another cluster id, so its backups never push out those of the cluster before.
/// </summary>
internal sealed class OwnBackups(LoomOptions options, ulong cluster, ILogger log)
{
    public BackupName NameOf(DateTimeOffset time, long revision) => new(options.Name, cluster, time, revision);

    public string PathOf(BackupName name) => Path.Combine(options.BackupDirectory, name.ToString());

    /// <summary>Newest first. The revision decides before the time, because a clock can be set back.</summary>
    public List<BackupName> List() =>
        [
            .. Named("")
                .Where(own => own.File.Length > 0 && BeginsAsBackup(own.File))
                .Select(own => own.Name)
                .OrderByDescending(name => name.Revision)
                .ThenByDescending(name => name.Time),
        ];

    /// <summary>Deletes what killed backups have left.</summary>
    public void RemoveParts()
    {
        foreach ((FileInfo file, _) in Named(BackupFile.PartSuffix))
        {
            TryDelete(file.FullName, BackupFile.RemovePart);
        }
    }

    /// <summary>Deletes what retention does not keep. Only called after a backup has passed its test.</summary>
    /// <param name="taken">That backup. It stays in any case.</param>
    public void Prune(BackupName taken)
    {
        List<BackupName> all = List();
        IEnumerable<BackupName> daily = all.DistinctBy(name => name.Time.UtcDateTime.Date).Take(options.BackupKeepDays);
        foreach (BackupName old in all.Skip(options.BackupKeep).Except(daily).Reverse())
        {
            if (PathOf(old) != PathOf(taken) && TryDelete(PathOf(old), File.Delete))
            {
                log.LogInformation(BackupEvents.BackupDeleted, "Retention deleted the old backup {Path}.", PathOf(old));
            }
        }
    }

    /// <summary>A file that cannot be read is not counted, and so not deleted.</summary>
    private static bool BeginsAsBackup(FileInfo file)
    {
        try
        {
            return BackupFile.BeginsAsBackup(file.FullName, out _);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private List<(FileInfo File, BackupName Name)> Named(string suffix) =>
        !Directory.Exists(options.BackupDirectory)
            ? []
            :
            [
                .. from file in new DirectoryInfo(options.BackupDirectory).EnumerateFiles()
                where file.Name.EndsWith(suffix, StringComparison.Ordinal)
                let name = BackupName.Parse(file.Name[..^suffix.Length])
                where name?.Member == options.Name && name.Cluster == cluster && file.LinkTarget is null
                select (file, name),
            ];

    private bool TryDelete(string path, Action<string> delete)
    {
        try
        {
            delete(path);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            log.LogWarning(
                BackupEvents.BackupNotDeleted,
                "The old file {Path} cannot be deleted: {Reason} This member tries again at its next backup. Check the permissions of the folder.",
                path,
                exception.Message
            );
            return false;
        }
    }
}
