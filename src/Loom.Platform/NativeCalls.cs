using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

[assembly: DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]

namespace Loom.Platform;

/// <summary>
/// Every native function that Loom calls, and all else that only Linux has. No other file imports one
/// (<c>NativeCallsTests</c>). A caller asks <see cref="IsLinux"/> first, and has a portable way beside it. A caller
/// that forgets this gets an exception, so a test on Linux finds it (docs/decisions/0027-layers-and-libraries.md).
/// </summary>
internal static unsafe partial class NativeCalls
{
    /// <summary>Set to 1, it refuses the calls of Linux and macOS: the process runs as it would on Windows.</summary>
    public const string PortableVariable = "LOOM_PORTABLE_CALLS";

    // Read-only, so the just-in-time compiler removes the guards.
    private static readonly bool IsRefused = Environment.GetEnvironmentVariable(PortableVariable) == "1";

    /// <summary>The calls of Linux may be used.</summary>
    public static bool IsLinux => OperatingSystem.IsLinux() && !IsRefused;

    /// <summary>The calls of macOS may be used.</summary>
    public static bool IsMacOS => OperatingSystem.IsMacOS() && !IsRefused;

    /// <summary>Level and name of TCP_USER_TIMEOUT, for which .NET has no name.</summary>
    public static (int Level, int Name) TcpUserTimeout => IsLinux ? (6, 18) : throw Refused("TCP_USER_TIMEOUT");

    /// <summary>The path of something that the kernel tells about this process.</summary>
    public static string OfThisProcess(string name) => IsLinux ? "/proc/self/" + name : throw Refused("/proc");

    /// <summary>Whether a path is the system's name for standard output. A file must not be put in its place.</summary>
    public static bool IsStandardOutput(string path) => !OperatingSystem.IsWindows() && path == "/dev/stdout";

    /// <summary>The address of a Unix socket that has no file.</summary>
    public static string AbstractSocketName(string name) => IsLinux ? "\0" + name : throw Refused("abstract sockets");

    public static int FDataSync(SafeFileHandle file) => IsLinux ? C.fdatasync(file) : throw Refused("fdatasync");

    public static int FAllocate(SafeFileHandle file, int mode, long offset, long length) =>
        IsLinux ? C.fallocate(file, mode, offset, length) : throw Refused("fallocate");

    public static int FAdvise(SafeFileHandle file, long offset, long length, int advice) =>
        IsLinux ? C.posix_fadvise(file, offset, length, advice) : throw Refused("posix_fadvise");

    public static int MAdvise(nint address, nint length, int advice) =>
        IsLinux ? C.madvise(address, length, advice) : throw Refused("madvise");

    public static int FLock(SafeFileHandle file, int operation) =>
        IsLinux ? C.flock(file, operation) : throw Refused("flock");

    public static nint ReadVector(SafeFileHandle file, void* vectors, int count, long offset, int flags) =>
        IsLinux ? C.preadv2(file, vectors, count, offset, flags) : throw Refused("preadv2");

    public static int StatX(int directory, string path, int flags, uint mask, void* description) =>
        IsLinux ? C.statx(directory, path, flags, mask, description) : throw Refused("statx");

    public static int StatVfs(string path, Span<ulong> description) =>
        IsLinux ? C.statvfs(path, description) : throw Refused("statvfs");

    public static nint Send(SafeHandle socket, ReadOnlySpan<byte> bytes, int flags) =>
        IsLinux ? C.send(socket, bytes, bytes.Length, flags) : throw Refused("send");

    /// <summary>Of the calling thread alone. Other systems would slow the whole process down.</summary>
    public static int Nice(int increment) => IsLinux ? C.nice(increment) : throw Refused("nice");

    public static int ClockGetTime(int clock, out TimeSpec now) =>
        IsLinux ? C.clock_gettime(clock, out now) : throw Refused("clock_gettime");

    public static long FutexWait(long number, int* address, int operation, int value, TimeSpec* timeout) =>
        IsLinux ? C.syscall(number, address, operation, value, timeout) : throw Refused("futex");

    public static long FutexWake(long number, int* address, int operation, int value) =>
        IsLinux ? C.syscall_that_never_blocks(number, address, operation, value, null) : throw Refused("futex");

    /// <summary>Linux and macOS; their flags differ. On macOS the mode does not arrive, so nothing may be created.</summary>
    public static SafeFileHandle Open(string path, int flags, int mode) =>
        IsLinux || IsMacOS ? C.open(path, flags, mode) : throw Refused("open");

    /// <summary>Linux and macOS.</summary>
    public static int FSync(SafeFileHandle file) => IsLinux || IsMacOS ? C.fsync(file) : throw Refused("fsync");

    /// <summary>macOS: F_FULLFSYNC. Its fsync leaves the data in the cache of the drive.</summary>
    public static int FullFSync(SafeFileHandle file) => IsMacOS ? C.fcntl(file, 51) : throw Refused("F_FULLFSYNC");

    /// <summary>macOS: nanoseconds of CLOCK_MONOTONIC_RAW, which goes on while the machine sleeps.</summary>
    public static long ContinuousTime() =>
        IsMacOS ? C.clock_gettime_nsec_np(4) : throw Refused("clock_gettime_nsec_np");

    /// <summary>Every system but Windows.</summary>
    public static uint SetFileMask(uint mask) => !OperatingSystem.IsWindows() ? C.umask(mask) : throw Refused("umask");

    /// <summary>The directory in which the kernel has one for each process.</summary>
    public static string Processes => IsLinux ? "/proc/" : throw Refused("/proc");

    /// <summary>Linux and macOS.</summary>
    public static int Kill(int process, int signal) =>
        IsLinux || IsMacOS ? C.kill(process, signal) : throw Refused("kill");

    /// <summary>Linux and macOS. The action 0 is the default one. Returns the action before.</summary>
    public static nint SetSignalAction(int signal, nint action) =>
        IsLinux || IsMacOS ? C.signal(signal, action) : throw Refused("signal");

    /// <summary>PR_SET_CHILD_SUBREAPER: a descendant whose parent ends becomes a child of this process.</summary>
    public static int AdoptOrphans() => Prctl(36, 1);

    /// <summary>PR_SET_NAME: up to 15 bytes, and a zero. The name of the first thread is that of the process.</summary>
    public static int NameThread(ReadOnlySpan<byte> name)
    {
        fixed (byte* text = name)
        {
            return Prctl(15, (nint)text);
        }
    }

    private static int Prctl(int option, nint value) =>
        IsLinux ? C.prctl(option, value, 0, 0, 0) : throw Refused("prctl");

    /// <summary>Takes the exit code of a child that has ended, and does not wait (WNOHANG).</summary>
    public static int Reap(int process) => IsLinux ? C.waitpid(process, null, 1) : throw Refused("waitpid");

    /// <summary>The descriptor is a pipe or a socket whose other end is closed (POLLERR or POLLHUP).</summary>
    public static bool IsBroken(int descriptor)
    {
        PollEntry entry = new(descriptor, 0, 0);
        int ready = IsLinux ? C.poll(ref entry, 1, 0) : throw Refused("poll");
        return ready > 0 && (entry.Happened & 0x18) != 0;
    }

    private static PlatformNotSupportedException Refused(string call) =>
        new($"Loom has used {call}, which this system does not offer. This is a bug of Loom: please report it.");

    /// <summary>struct timespec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct TimeSpec(long Seconds, long Nanoseconds);

    /// <summary>struct pollfd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollEntry(int Descriptor, short Wanted, short Happened);

    /// <summary>The C library, under its own names.</summary>
    private static partial class C
    {
#pragma warning disable IDE1006
        [LibraryImport("libc", SetLastError = true)]
        public static partial int fdatasync(SafeFileHandle file);

        [LibraryImport("libc", SetLastError = true)]
        public static partial int fsync(SafeFileHandle file);

        [LibraryImport("libc", SetLastError = true)]
        public static partial int fallocate(SafeFileHandle file, int mode, long offset, long length);

        [LibraryImport("libc")]
        public static partial int posix_fadvise(SafeFileHandle file, long offset, long length, int advice);

        [LibraryImport("libc")]
        public static partial int madvise(nint address, nint length, int advice);

        [LibraryImport("libc", SetLastError = true)]
        public static partial int flock(SafeFileHandle file, int operation);

        // Variadic; on x86-64 and arm64 Linux a third integer argument is passed like a fixed one.
        [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
        public static partial SafeFileHandle open(string path, int flags, int mode);

        // Variadic; these two arguments are the fixed ones.
        [LibraryImport("libc", SetLastError = true)]
        public static partial int fcntl(SafeFileHandle file, int command);

        [LibraryImport("libc", SetLastError = true)]
        public static partial nint preadv2(SafeFileHandle file, void* vectors, int count, long offset, int flags);

        [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
        public static partial int statx(int directory, string path, int flags, uint mask, void* description);

        [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
        public static partial int statvfs(string path, Span<ulong> description);

        [LibraryImport("libc")]
        public static partial nint send(SafeHandle socket, ReadOnlySpan<byte> bytes, nint length, int flags);

        [LibraryImport("libc")]
        public static partial int nice(int increment);

        [LibraryImport("libc")]
        public static partial uint umask(uint mask);

        [LibraryImport("libc")]
        public static partial int kill(int process, int signal);

        [LibraryImport("libc")]
        public static partial nint signal(int signal, nint action);

        // Variadic, as open is.
        [LibraryImport("libc")]
        public static partial int prctl(int option, nint second, nint third, nint fourth, nint fifth);

        [LibraryImport("libc")]
        public static partial int waitpid(int process, int* status, int options);

        [LibraryImport("libc")]
        public static partial int poll(ref PollEntry entry, nuint count, int milliseconds);

        [LibraryImport("libc", SetLastError = true)]
        public static partial int clock_gettime(int clock, out TimeSpec now);

        [LibraryImport("libc")]
        public static partial long clock_gettime_nsec_np(int clock);

        [LibraryImport("libc")]
        public static partial long syscall(long number, int* address, int operation, int value, TimeSpec* timeout);

        // The thread need not tell the garbage collector that it left.
        [LibraryImport("libc", EntryPoint = "syscall"), SuppressGCTransition]
        public static partial long syscall_that_never_blocks(
            long number,
            int* address,
            int operation,
            int value,
            TimeSpec* timeout
        );
#pragma warning restore IDE1006
    }
}
