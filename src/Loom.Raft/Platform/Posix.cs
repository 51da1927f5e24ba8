using System.Runtime.InteropServices;
using Loom.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Raft.Platform;

/// <summary>
/// The file operations that .NET lacks, or whose errors it hides, and the creation of private directories. Each
/// operation has a portable fallback for the systems on which Loom is only developed.
/// </summary>
internal static class Posix
{
    private const int Interrupted = 4;
    private const int NoSuchCall = 38;
    private const int NotSupported = 95;
    private const int KeepSize = 1;
    private const int ZeroRange = 0x10;
    private const int ReadOnly = 0;
    private const int DontNeed = 4;

    /// <summary>
    /// Returns whether an error number means that the disk is full. The number is the HResult of the exception that
    /// .NET throws.
    /// </summary>
    public static bool IsOutOfSpace(int error) => FileErrors.OfThisSystem.NoSpace.Contains(error);

    /// <summary>Returns whether an exception, or one of its inner exceptions, means that the disk is full.</summary>
    public static bool IsOutOfSpace(Exception failure) =>
        failure is NoSpaceException
        || IsOutOfSpace(failure.HResult)
        || (failure.InnerException is { } cause && IsOutOfSpace(cause));

    /// <summary>
    /// Creates a directory for data, which only the current user may access. An existing directory keeps the mode that
    /// the operator gave it.
    /// </summary>
    public static void CreatePrivateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
            return;
        }

        Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    /// <summary>Allocates disk space for a part of a file with fallocate, without writing to it.</summary>
    /// <param name="path">The path of the file, for the error message.</param>
    /// <param name="handle">The file.</param>
    /// <param name="offset">The start of the part.</param>
    /// <param name="length">The size of the part, in bytes.</param>
    /// <param name="keepsLength">True if the file must not get longer. Space beyond its end is then only
    /// reserved.</param>
    /// <returns>False if the system or the file system does not support the call.</returns>
    /// <exception cref="NoSpaceException">There is not enough space. Some of it may have been allocated.</exception>
    public static bool TryAllocate(
        string path,
        SafeFileHandle handle,
        long offset,
        long length,
        bool keepsLength = false
    ) => TryAllocate(path, handle, keepsLength ? KeepSize : 0, offset, length);

    /// <summary>
    /// Makes a part of a file read as zeros with fallocate, without writing to it or giving up its space.
    /// </summary>
    /// <returns>False if the system or the file system does not support the call.</returns>
    /// <exception cref="NoSpaceException">There is not even space for the change of the file's metadata.</exception>
    public static bool TryZero(string path, SafeFileHandle handle, long offset, long length) =>
        length == 0 || TryAllocate(path, handle, KeepSize | ZeroRange, offset, length);

    private static bool TryAllocate(string path, SafeFileHandle handle, int mode, long offset, long length)
    {
        if (!NativeCalls.IsLinux)
        {
            return false;
        }
        while (NativeCalls.FAllocate(handle, mode, offset, length) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno is NotSupported or NoSuchCall)
            {
                return false;
            }
            if (IsOutOfSpace(errno))
            {
                throw new NoSpaceException(
                    $"Cannot take {length} bytes for {path}: {Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})"
                );
            }
            if (errno != Interrupted)
            {
                throw Failure("allocate", path, errno);
            }
        }

        return true;
    }

    /// <summary>
    /// Flushes a file with fdatasync: its data, and the metadata that is needed to read it back, such as its length but
    /// not its times.
    /// </summary>
    public static void FlushData(string path, SafeFileHandle handle)
    {
        if (NativeCalls.IsLinux || NativeCalls.IsMacOS)
        {
            Flush("flush", path, handle, isDirectory: false);
        }
        else
        {
            // This calls FlushFileBuffers. On Windows, .NET does report its errors.
            RandomAccess.FlushToDisk(handle);
        }
    }

    /// <summary>
    /// Makes the names in a directory durable. On Windows it does nothing, because there is no documented call for
    /// that, and NTFS writes the names to its journal in order.
    /// </summary>
    public static void FlushDirectory(string path)
    {
        if (NativeCalls.IsLinux || NativeCalls.IsMacOS)
        {
            // The number of O_DIRECTORY differs between processors. Appending "/." also makes the call fail for a file.
            using SafeFileHandle directory = Open("open directory", path + "/.", ReadOnly, 0);
            Flush("flush directory", path, directory, isDirectory: true);
        }
    }

    /// <summary>
    /// Asks the kernel to drop a flushed file from the page cache, so that the next read goes to the disk. The kernel
    /// may do that in part, or not at all.
    /// </summary>
    public static void ForgetCached(SafeFileHandle handle)
    {
        if (NativeCalls.IsLinux)
        {
            _ = NativeCalls.FAdvise(handle, 0, 0, DontNeed);
        }
    }

    /// <summary>
    /// Returns how many bytes this user may still write in a directory, or long.MaxValue if the system does not report
    /// it.
    /// </summary>
    public static long FreeBytes(string directory)
    {
        // Windows reports it for a drive letter, so not for a relative path or a network share.
        string full = Path.GetFullPath(directory);
        return OperatingSystem.IsWindows() && full.StartsWith(@"\\", StringComparison.Ordinal)
            ? long.MaxValue
            : new DriveInfo(full).AvailableFreeSpace;
    }

    /// <summary>
    /// Returns how many more files this user may create in a directory, or null if the system has no such limit or does
    /// not report it.
    /// </summary>
    public static long? FreeInodes(string directory)
    {
        // struct statvfs of a 64-bit Linux has 14 words: f_files is the sixth, and f_favail the eighth.
        Span<ulong> words = stackalloc ulong[32];
        return
            NativeCalls.IsLinux
            && Environment.Is64BitProcess
            && NativeCalls.StatVfs(directory, words) == 0
            && words[5] > 0
            ? (long)Math.Min(words[7], long.MaxValue)
            : null;
    }

    /// <summary>Opens a file with open(2), on Linux and macOS. Child processes do not inherit the descriptor.</summary>
    public static SafeFileHandle Open(string act, string path, int flags, int mode)
    {
        int closeOnExec = NativeCalls.IsMacOS ? 0x100_0000 : 0x8_0000;
        SafeFileHandle file = NativeCalls.Open(path, flags | closeOnExec, mode);
        if (!file.IsInvalid)
        {
            return file;
        }
        int errno = Marshal.GetLastPInvokeError();
        file.Dispose();
        throw Failure(act, path, errno);
    }

    public static IOException Failure(string act, string path, int errno) =>
        new($"Cannot {act} {path}: {Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})", errno);

    private static void Flush(string act, string path, SafeFileHandle file, bool isDirectory)
    {
        // Only EINTR is retried, because it means that the call did not happen. After any other error, the kernel may
        // already have dropped the dirty pages (rule L1).
        while (FlushOnce(file, isDirectory) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno != Interrupted)
            {
                throw Failure(act, path, errno);
            }
        }
    }

    private static int FlushOnce(SafeFileHandle file, bool isDirectory)
    {
        if (!NativeCalls.IsMacOS)
        {
            return isDirectory ? NativeCalls.FSync(file) : NativeCalls.FDataSync(file);
        }

        // EINVAL, ENOTTY, ENOTSUP: this file system does not know the call, as a network share may not.
        int result = NativeCalls.FullFSync(file);
        return result != 0 && Marshal.GetLastPInvokeError() is 22 or 25 or 45 ? NativeCalls.FSync(file) : result;
    }
}
