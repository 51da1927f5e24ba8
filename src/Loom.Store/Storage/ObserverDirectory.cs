using Loom.Raft;
using Loom.Raft.Options;
using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// The folder in which an observer keeps its records while it runs. Each observer creates a new private one, so that
/// observers can share a directory and never touch a member's files. The folder is deleted when the observer closes or,
/// after a crash, by the next observer that starts there.
/// </summary>
internal sealed class ObserverDirectory : IDisposable
{
    private const string Prefix = "loom-observer-";

    // A younger folder may belong to an observer that is about to lock it.
    private static readonly TimeSpan LeastAge = TimeSpan.FromSeconds(10);

    private readonly DirectoryLock held;

    /// <summary>
    /// Creates and locks a new folder for the records of an observer (a replica that is not a member), and deletes the
    /// folders that crashed observers have left.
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
        string parent = isDefault ? Path.GetTempPath() : dataDirectory;
        Folder = Path.Combine(parent, $"{Prefix}{Guid.NewGuid():N}");
        held = DirectoryLock.Acquire(Folder);
        Try(() => Array.ForEach(Directory.GetDirectories(parent, Prefix + new string('?', 32)), DeleteIfAbandoned));
    }

    public string Folder { get; }

    public void Dispose()
    {
        held.Dispose();
        Try(() => Directory.Delete(Folder, recursive: true));
    }

    private static void DeleteIfAbandoned(string folder) =>
        Try(() =>
        {
            if (DateTime.UtcNow - File.GetLastWriteTimeUtc(Path.Combine(folder, "lock")) > LeastAge)
            {
                using DirectoryLock? free = DirectoryLock.AcquireExisting(folder);
                if (free is not null)
                {
                    Directory.Delete(folder, recursive: true);
                }
            }
        });

    /// <summary>
    /// Runs a deletion and ignores its failure, so a folder that is in use, or that another user owns, stays.
    /// </summary>
    private static void Try(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RaftException) { }
    }
}
