using System.Runtime.InteropServices;
using Loom.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Raft.Platform;

/// <summary>
/// The file operations that .NET does not offer, or offers without their errors; and how files for data are made.
/// Each has a portable way for the systems on which Loom is only developed.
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
    /// Whether an error of the file system says that there is no space. The HResult of what .NET throws is the number
    /// of the error.
    /// </summary>
    public static bool IsOutOfSpace(int error) => FileErrors.OfThisSystem.NoSpace.Contains(error);

    /// <summary>Whether a failure, or one of its causes, says that there is no space.</summary>
    public static bool IsOutOfSpace(Exception failure) =>
        failure is NoSpaceException
        || IsOutOfSpace(failure.HResult)
        || (failure.InnerException is { } cause && IsOutOfSpace(cause));

    /// <summary>
    /// For data: only the user that the member runs as may look into the directory. One that exists keeps its mode,
    /// which is the operator's.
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

    /// <summary>
    /// fallocate: takes the space of a part of a file, without writing it. False: this file system cannot.
    /// </summary>
    /// <param name="path">For the message.</param>
    /// <param name="handle">The file.</param>
    /// <param name="offset">From here on.</param>
    /// <param name="length">So many bytes.</param>
    /// <param name="keepsLength">The file does not get longer by it: what is taken beyond its end is only set
    /// aside.</param>
    /// <exception cref="NoSpaceException">There is not so much; a part may have been taken.</exception>
    public static bool TryAllocate(
        string path,
        SafeFileHandle handle,
        long offset,
        long length,
        bool keepsLength = false
    ) => TryAllocate(path, handle, keepsLength ? KeepSize : 0, offset, length);

    /// <summary>
    /// fallocate: makes a part of a file read as zeros without giving up its space, and without writing it. False: this
    /// file system cannot.
    /// </summary>
    /// <exception cref="NoSpaceException">Not even so much space is there as the change of the file's description
    /// takes.</exception>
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
    /// fdatasync: the data, and as much of the metadata as reading it back needs (a changed length, not the times).
    /// </summary>
    public static void FlushData(string path, SafeFileHandle handle)
    {
        if (NativeCalls.IsLinux || NativeCalls.IsMacOS)
        {
            Flush("flush", path, handle, isDirectory: false);
        }
        else
        {
            // FlushFileBuffers. On Windows .NET reports its errors.
            RandomAccess.FlushToDisk(handle);
        }
    }

    /// <summary>
    /// Makes the names in a directory durable. Windows has no documented call for it: NTFS writes them to its journal,
    /// in order.
    /// </summary>
    public static void FlushDirectory(string path)
    {
        if (NativeCalls.IsLinux || NativeCalls.IsMacOS)
        {
            // Without O_DIRECTORY, whose number differs between processors: "/." refuses a file as well.
            using SafeFileHandle directory = Open("open directory", path + "/.", ReadOnly, 0);
            Flush("flush directory", path, directory, isDirectory: true);
        }
    }

    /// <summary>
    /// Asks the kernel to forget what it keeps of a flushed file in memory, so that reading it back reads the disk. It
    /// may do it in part, or not at all.
    /// </summary>
    public static void ForgetCached(SafeFileHandle handle)
    {
        if (NativeCalls.IsLinux)
        {
            _ = NativeCalls.FAdvise(handle, 0, 0, DontNeed);
        }
    }

    /// <summary>Bytes that this user may still write in a directory; long.MaxValue where the system does not tell.</summary>
    public static long FreeBytes(string directory)
    {
        // Windows reports it for a drive letter, so not for a relative path or a network share.
        string full = Path.GetFullPath(directory);
        return OperatingSystem.IsWindows() && full.StartsWith(@"\\", StringComparison.Ordinal)
            ? long.MaxValue
            : new DriveInfo(full).AvailableFreeSpace;
    }

    /// <summary>How many more files this user may make there. Null: the system does not tell, or has no such limit.</summary>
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

    /// <summary>open(2), on Linux and macOS. No child process inherits the file.</summary>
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
        // EINTR alone is tried again: it says that the call did not happen. Any other error may already have dropped
        // the dirty pages (L1).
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
