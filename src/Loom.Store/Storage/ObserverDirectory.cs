using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Store.Storage;

/// <summary>
/// The folder in which an observer keeps its records. Each observer creates a new private one, so that observers can
/// share a directory and never touch a member's files. A folder with data is deleted only when a cluster is known to have
/// all of that data: by its observer when it closes, or by the next observer that starts there (rule H3).
/// </summary>
internal sealed class ObserverDirectory : IDisposable
{
    /// <summary>The name of the file with the cluster's configuration, which a backup needs beside the records.</summary>
    public const string ConfigurationFile = "configuration";

    private const string Prefix = "loom-observer-";

    // A younger folder may belong to an observer that is about to lock it.
    private static readonly TimeSpan LeastAge = TimeSpan.FromSeconds(10);

    private readonly DirectoryLock held;
    private readonly string parent;

    /// <summary>
    /// Creates and locks a new folder for the records of an observer (a replica that is not a member), and deletes the
    /// folders without data that crashed observers have left.
    /// </summary>
    /// <param name="dataDirectory">The value of the option DataDirectory. If it is the default, the system's temporary
    /// directory is used.</param>
    /// <exception cref="RaftException">CannotOpen: the folder cannot be created.</exception>
    public ObserverDirectory(string dataDirectory)
    {
        // The default of a keyed store has the store's name as a suffix.
        bool isDefault = $"{dataDirectory}-".StartsWith(
            $"{RaftOptionTable.DataDirectory.Default}-",
            StringComparison.Ordinal
        );
        parent = isDefault ? Path.GetTempPath() : dataDirectory;
        Folder = Path.Combine(parent, $"{Prefix}{Guid.NewGuid():N}");
        held = DirectoryLock.Acquire(Folder);
        _ = DeleteLeftovers(Lineage.Empty);
    }

    public string Folder { get; }

    /// <summary>Whether the folder stays when this object is disposed of.</summary>
    public bool IsKept { get; set; }

    /// <summary>Returns the newest intact checkpoint in an observer's folder, or null if there is none.</summary>
    public static CheckpointFile? CheckpointOf(string folder) =>
        new CheckpointFiles(Path.Combine(folder, "records")).FindNewest();

    /// <summary>
    /// Deletes the folders of stopped observers whose data is part of this history, and returns the folders that have
    /// other data.
    /// </summary>
    public List<string> DeleteLeftovers(Lineage history)
    {
        List<string> kept = [];
        Try(() =>
        {
            foreach (string folder in Directory.GetDirectories(parent, Prefix + new string('?', 32)))
            {
                if (Path.GetFileName(folder) != Path.GetFileName(Folder))
                {
                    Try(() => DeleteIfRedundant(folder, history, kept));
                }
            }
        });
        return kept;
    }

    public void Dispose()
    {
        held.Dispose();
        if (!IsKept)
        {
            Try(() => Directory.Delete(Folder, recursive: true));
        }
    }

    private static void DeleteIfRedundant(string folder, Lineage history, List<string> kept)
    {
        bool isOld = DateTime.UtcNow - File.GetLastWriteTimeUtc(Path.Combine(folder, "lock")) > LeastAge;
        if (!isOld && !Directory.Exists(Path.Combine(folder, "records")))
        {
            return;
        }

        using DirectoryLock? free = DirectoryLock.AcquireExisting(folder);
        if (free is null)
        {
            return;
        }

        if (CheckpointOf(folder) is { } newest && !Contains(history, newest))
        {
            kept.Add(folder);
            return;
        }

        Directory.Delete(folder, recursive: true);
    }

    // A restored copy has the same entries, but may be thrown away.
    private static bool Contains(Lineage history, CheckpointFile checkpoint) =>
        history.Cluster != 0
        && history.IsOrReplaces(checkpoint.ClusterId)
        && history.Contains(AppliedSection.LineageOf(checkpoint.Stored.At, checkpoint.ClusterId).Position);

    /// <summary>
    /// Runs a deletion and ignores its failure, so a folder that is in use, or that another user owns, stays.
    /// </summary>
    private static void Try(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RaftException or LoomException) { }
    }
}
