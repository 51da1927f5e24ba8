using Loom.Raft.DataDirectory;
using Loom.Raft.Platform;

namespace Loom.Raft;

/// <summary>
/// A member's data directory, to be looked at while no member runs in it: it is locked until this is disposed of, and
/// not one byte of it is changed.
/// </summary>
internal sealed class RaftDirectory(string path, DirectoryLock? hold) : IDisposable
{
    /// <summary>The directory.</summary>
    public string Path { get; } = path;

    /// <summary>Locks a data directory for reading.</summary>
    /// <exception cref="RaftException">CannotOpen: a member runs in it, or it is none.</exception>
    public static RaftDirectory OpenForReading(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        string directory = System.IO.Path.TrimEndingDirectorySeparator(path);
        if (!Directory.Exists(directory))
        {
            throw RaftException.CannotOpen(
                $"There is no directory {directory}. Name the data directory of a member (--data-dir, LoomOptions.DataDirectory)."
            );
        }
        DirectoryLock? hold = DirectoryLock.AcquireExisting(directory);
        if (hold is not null || DirectoryInspector.IsDataDirectory(PosixFileSystem.ReadOnly, directory))
        {
            return new RaftDirectory(directory, hold);
        }
        throw RaftException.CannotOpen(
            $"{directory} is no data directory of a member: nothing of one is in it. Name the data directory of a member (--data-dir, LoomOptions.DataDirectory)."
        );
    }

    /// <summary>
    /// Reads the identity and the whole log and checks every checksum. What is wrong is in the report.
    /// </summary>
    public RaftDirectoryReport Examine() => DirectoryInspector.Run(PosixFileSystem.ReadOnly, Path);

    /// <summary>
    /// Opens the state that this directory holds, so that the log can be applied to it. What is damaged is left out:
    /// <see cref="Examine"/> says what that is.
    /// </summary>
    /// <param name="machine">Not open yet. It reads the application's files and must not change them; it stays the
    /// caller's.</param>
    /// <param name="others">Directories of other members, which may have copies of damaged entries.</param>
    /// <exception cref="RaftException">There is no state that can be used.</exception>
    public RaftReplay Replay(IReplicatedStateMachine machine, IEnumerable<string> others) =>
        RaftReplay.Open(PosixFileSystem.ReadOnly, Path, others, machine);

    public void Dispose() => hold?.Dispose();
}
