using Microsoft.Win32.SafeHandles;

namespace Loom.Raft.Platform;

/// <summary>
/// Holds an exclusive lock (<c>flock</c>) on the file DIRECTORY/lock while a member runs. Two processes on one
/// directory would be one member that votes twice (rule E1). The kernel releases the lock however the process ends, so
/// there is never a stale lock. The file itself stays.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    private readonly SafeFileHandle handle;

    private DirectoryLock(SafeFileHandle handle) => this.handle = handle;

    /// <summary>Creates the directory durably if it is missing, and locks it.</summary>
    /// <exception cref="RaftException">CannotOpen: another process has locked the directory, or it cannot be created or
    /// written.</exception>
    public static DirectoryLock Acquire(string directory)
    {
        try
        {
            Make(Path.GetFullPath(directory));
            SafeFileHandle? handle = FileLock.TryTake(Path.Combine(directory, "lock"), create: true);
            return handle is not null ? new DirectoryLock(handle) : throw InUse(directory);
        }
        catch (IOException e)
        {
            throw RaftException.CannotOpen(DirectoryTrouble.Describe(directory, e), e);
        }
    }

    /// <summary>Locks a directory for a caller that only reads it. Nothing is written.</summary>
    /// <returns>
    /// The lock, or null if there is no lock file, which means that no member has ever run in the directory.
    /// </returns>
    /// <exception cref="RaftException">CannotOpen: another process has locked the directory, or it cannot be
    /// read.</exception>
    public static DirectoryLock? AcquireExisting(string directory)
    {
        string path = Path.Combine(directory, "lock");
        if (!File.Exists(path))
        {
            return null;
        }
        try
        {
            return new DirectoryLock(FileLock.TryTake(path, create: false) ?? throw InUse(directory));
        }
        catch (IOException e)
        {
            throw RaftException.CannotOpen(
                $"The data directory {directory} cannot be read: {e.Message}. Look at it as the user that the member runs as.",
                e
            );
        }
    }

    private static RaftException InUse(string directory) =>
        new(
            RaftErrorCode.CannotOpen,
            $"The data directory {directory} is already in use by another process. Stop that process, or choose another directory."
        )
        {
            IsDirectoryInUse = true,
        };

    /// <summary>
    /// Creates the directory, and flushes the parent of each directory that it has created. Otherwise a power cut could
    /// remove the name, and the member would come back with an empty directory (rule E1).
    /// </summary>
    /// <remarks>
    /// A directory that exists without a lock file was created by the operator, or by a start that was interrupted. Its
    /// parent is flushed too, if this user is allowed to.
    /// </remarks>
    private static void Make(string directory)
    {
        List<string> made = [];
        for (
            string? at = Path.TrimEndingDirectorySeparator(directory);
            at is not null && !Directory.Exists(at);
            at = Path.GetDirectoryName(at)
        )
        {
            made.Add(at);
        }
        PosixFileSystem.Instance.CreateDirectory(directory);
        foreach (string path in made)
        {
            if (Path.GetDirectoryName(path) is { } parent)
            {
                PosixFileSystem.Instance.FlushDirectory(parent);
            }
        }
        if (
            made.Count > 0
            || File.Exists(Path.Combine(directory, "lock"))
            || Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(directory)) is not { } above
        )
        {
            return;
        }
        try
        {
            PosixFileSystem.Instance.FlushDirectory(above);
        }
        catch (IOException)
        {
            // Often only root may open the parent, such as a mount point's. Then the creator of the directory is
            // responsible for this flush.
        }
    }

    public void Dispose() => FileLock.Release(handle);
}
