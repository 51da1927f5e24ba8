using Loom.Raft.DataDirectory;
using Loom.Raft.Platform;

namespace Loom.Raft;

/// <summary>
/// Gives read-only access to the data directory of a member that is not running. The directory stays locked until this
/// object is disposed, and no byte in it is changed.
/// </summary>
internal sealed class RaftDirectory(string path, DirectoryLock? hold) : IDisposable
{
    /// <summary>The path of the directory.</summary>
    public string Path { get; } = path;

    /// <summary>Locks a data directory for reading.</summary>
    /// <exception cref="RaftException">CannotOpen: a member is running in it, or it is not a data
    /// directory.</exception>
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
    /// Reads the identity and the whole log, and verifies every checksum. The report lists the faults.
    /// </summary>
    /// <inheritdoc cref="DirectoryInspector.Run(IFileSystem, string, IStoredState, TrialReplay)"/>
    public RaftDirectoryReport Examine(IStoredState? stored = null, TrialReplay trial = TrialReplay.Never) =>
        DirectoryInspector.Run(PosixFileSystem.ReadOnly, Path, stored, trial);

    /// <summary>
    /// Opens the state in this directory, so that the log can be applied to it. Damaged parts are left out, and
    /// <see cref="Examine"/> says which they are.
    /// </summary>
    /// <param name="machine">A state machine that is not open yet. It reads the application's files, and must not
    /// change them. The caller still owns it.</param>
    /// <param name="others">The directories of other members, which may have copies of damaged entries.</param>
    /// <exception cref="RaftException">There is no state that can be used.</exception>
    public RaftReplay Replay(IReplicatedStateMachine machine, IEnumerable<string> others) =>
        RaftReplay.Open(PosixFileSystem.ReadOnly, Path, others, machine);

    public void Dispose() => hold?.Dispose();
}
