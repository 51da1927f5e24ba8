using System.Runtime.InteropServices;
using Loom.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Raft.Platform;

/// <summary>
/// Takes and releases an exclusive lock on a file. The system releases the lock however the process ends.
/// </summary>
internal static class FileLock
{
    private const int ReadOnly = 0;
    private const int ReadWrite = 2;
    private const int Create = 0x40;
    private const int ForAllToRead = 0x1A4; // 0644
    private const int ExclusiveNonBlocking = 2 | 4;
    private const int None = 8;

    /// <summary>Takes the lock and returns its handle, or returns null if another process holds it.</summary>
    /// <param name="path">The lock file.</param>
    /// <param name="create">True to create the file if it is missing. If false, nothing is written.</param>
    public static SafeFileHandle? TryTake(string path, bool create)
    {
        if (!NativeCalls.IsLinux)
        {
            return TryOpenAlone(path, create);
        }

        SafeFileHandle file = Posix.Open("open lock file", path, create ? ReadWrite | Create : ReadOnly, ForAllToRead);
        if (NativeCalls.FLock(file, ExclusiveNonBlocking) == 0)
        {
            return file;
        }
        int errno = Marshal.GetLastPInvokeError();
        file.Dispose();
        return FileErrors.Linux.Locked.Contains(errno) ? null : throw Posix.Failure("lock", path, errno);
    }

    /// <summary>
    /// Releases a lock and closes its file. Closing alone is not enough: a child process that is starting at this
    /// moment has a copy of every descriptor until it runs its program, and would keep the lock.
    /// </summary>
    public static void Release(SafeFileHandle file)
    {
        if (NativeCalls.IsLinux && !file.IsClosed)
        {
            _ = NativeCalls.FLock(file, None);
        }
        file.Dispose();
    }

    /// <summary>
    /// Locks a file by opening it without sharing. Windows then refuses a second handle. On Unix, .NET calls flock,
    /// unless a setting turns that off.
    /// </summary>
    private static SafeFileHandle? TryOpenAlone(string path, bool create)
    {
        try
        {
            return create
                ? File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None)
                : File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None);
        }
        catch (IOException e) when (FileErrors.OfThisSystem.Locked.Contains(e.HResult))
        {
            return null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException($"Cannot open lock file {path}: {e.Message}", e);
        }
    }
}
