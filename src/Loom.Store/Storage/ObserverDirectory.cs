using Loom.Raft;
using Loom.Raft.Options;
using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Where an observer keeps its records while it runs: a new private folder, so that observers can share a directory and
/// never touch a member's files. It is deleted at the end, or after a crash by the next observer there.
/// </summary>
internal sealed class ObserverDirectory : IDisposable
{
    private const string Prefix = "loom-observer-";

    // A younger folder may belong to an observer that is about to lock it.
    private static readonly TimeSpan LeastAge = TimeSpan.FromSeconds(10);

    private readonly DirectoryLock held;

    /// <param name="dataDirectory">The option. Its default stands for the system's temporary directory.</param>
    /// <exception cref="RaftException">CannotOpen: the folder cannot be made.</exception>
    public ObserverDirectory(string dataDirectory)
    {
        // A named store has its name behind the default.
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

    /// <summary>A folder that is in use, or that another user owns, stays.</summary>
    private static void Try(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or RaftException) { }
    }
}
