using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

[assembly: DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]

namespace Loom.Platform;

/// <summary>
/// Holds every native function that Loom calls, and everything else that only Linux has. No other file imports a native
/// function, which <c>NativeCallsTests</c> checks.
/// </summary>
/// <remarks>
/// A caller must check <see cref="IsLinux"/> first, and have a portable fallback. A caller that forgets this gets an
/// exception when <see cref="PortableVariable"/> is set, so a test on Linux finds the mistake
/// (docs/decisions/0027-layers-and-libraries.md).
/// </remarks>
internal static unsafe partial class NativeCalls
{
    /// <summary>
    /// The environment variable that disables the calls of Linux and macOS if it is 1. The process then runs as it
    /// would on Windows.
    /// </summary>
    public const string PortableVariable = "LOOM_PORTABLE_CALLS";

    // Read-only, so the just-in-time compiler removes the guards.
    private static readonly bool IsRefused = Environment.GetEnvironmentVariable(PortableVariable) == "1";

    /// <summary>True if the calls of Linux may be used.</summary>
    public static bool IsLinux => OperatingSystem.IsLinux() && !IsRefused;

    /// <summary>True if the calls of macOS may be used.</summary>
    public static bool IsMacOS => OperatingSystem.IsMacOS() && !IsRefused;

    /// <summary>
    /// The level and the number of the socket option TCP_USER_TIMEOUT, for which .NET has no constant.
    /// </summary>
    public static (int Level, int Name) TcpUserTimeout => IsLinux ? (6, 18) : throw Refused("TCP_USER_TIMEOUT");

    /// <summary>Returns the path of a file in /proc in which the kernel describes this process.</summary>
    public static string OfThisProcess(string name) => IsLinux ? "/proc/self/" + name : throw Refused("/proc");

    /// <summary>
    /// Returns whether a path is the system's name for standard output. Such a path must not be replaced by a file.
    /// </summary>
    public static bool IsStandardOutput(string path) => !OperatingSystem.IsWindows() && path == "/dev/stdout";

    /// <summary>Returns the address of an abstract Unix socket, which has no file.</summary>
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

    public static int StatVfs(string path, Span<ulong> description) =>
        IsLinux ? C.statvfs(path, description) : throw Refused("statvfs");

    public static nint Send(SafeHandle socket, ReadOnlySpan<byte> bytes, int flags) =>
        IsLinux ? C.send(socket, bytes, bytes.Length, flags) : throw Refused("send");

    /// <summary>
    /// Lowers the priority of the calling thread alone. It is for Linux only, because other systems would slow down the
    /// whole process.
    /// </summary>
    public static int Nice(int increment) => IsLinux ? C.nice(increment) : throw Refused("nice");

    public static int ClockGetTime(int clock, out TimeSpec now) =>
        IsLinux ? C.clock_gettime(clock, out now) : throw Refused("clock_gettime");

    public static long FutexWait(long number, int* address, int operation, int value, TimeSpec* timeout) =>
        IsLinux ? C.syscall(number, address, operation, value, timeout) : throw Refused("futex");

    public static long FutexWake(long number, int* address, int operation, int value) =>
        IsLinux ? C.syscall_that_never_blocks(number, address, operation, value, null) : throw Refused("futex");

    /// <summary>
    /// Opens a file on Linux or macOS, whose flags differ. On macOS the <paramref name="mode"/> does not reach the
    /// system, so the call must not create a file there.
    /// </summary>
    public static SafeFileHandle Open(string path, int flags, int mode) =>
        IsLinux || IsMacOS ? C.open(path, flags, mode) : throw Refused("open");

    /// <summary>Flushes a file with fsync, on Linux or macOS.</summary>
    public static int FSync(SafeFileHandle file) => IsLinux || IsMacOS ? C.fsync(file) : throw Refused("fsync");

    /// <summary>
    /// Flushes a file with F_FULLFSYNC on macOS, where a plain fsync leaves the data in the cache of the drive.
    /// </summary>
    public static int FullFSync(SafeFileHandle file) => IsMacOS ? C.fcntl(file, 51) : throw Refused("F_FULLFSYNC");

    /// <summary>
    /// Returns the nanoseconds of CLOCK_MONOTONIC_RAW on macOS, which keeps counting while the machine sleeps.
    /// </summary>
    public static long ContinuousTime() =>
        IsMacOS ? C.clock_gettime_nsec_np(4) : throw Refused("clock_gettime_nsec_np");

    /// <summary>
    /// Sets the umask of the process, and returns the previous one. It works on every system but Windows.
    /// </summary>
    public static uint SetFileMask(uint mask) => !OperatingSystem.IsWindows() ? C.umask(mask) : throw Refused("umask");

    /// <summary>The directory in which the kernel has a subdirectory for each process.</summary>
    public static string Processes => IsLinux ? "/proc/" : throw Refused("/proc");

    /// <summary>Sends a signal to a process, on Linux or macOS.</summary>
    public static int Kill(int process, int signal) =>
        IsLinux || IsMacOS ? C.kill(process, signal) : throw Refused("kill");

    /// <summary>
    /// Sets the action for a signal on Linux or macOS, and returns the previous action. The action 0 is the system's
    /// default.
    /// </summary>
    public static nint SetSignalAction(int signal, nint action) =>
        IsLinux || IsMacOS ? C.signal(signal, action) : throw Refused("signal");

    /// <summary>
    /// Makes this process the parent of each descendant whose own parent ends (PR_SET_CHILD_SUBREAPER).
    /// </summary>
    public static int AdoptOrphans() => Prctl(36, 1);

    /// <summary>
    /// Names the calling thread (PR_SET_NAME). The name has up to 15 bytes and a final zero. The name of the first
    /// thread is also that of the process.
    /// </summary>
    public static int NameThread(ReadOnlySpan<byte> name)
    {
        fixed (byte* text = name)
        {
            return Prctl(15, (nint)text);
        }
    }

    private static int Prctl(int option, nint value) =>
        IsLinux ? C.prctl(option, value, 0, 0, 0) : throw Refused("prctl");

    /// <summary>
    /// Reaps a child process if it has ended, and does not wait if it is still running (waitpid with WNOHANG).
    /// </summary>
    public static int Reap(int process) => IsLinux ? C.waitpid(process, null, 1) : throw Refused("waitpid");

    /// <summary>
    /// Returns whether the descriptor is a pipe or a socket whose other end is closed (POLLERR or POLLHUP).
    /// </summary>
    public static bool IsBroken(int descriptor)
    {
        PollEntry entry = new(descriptor, 0, 0);
        int ready = IsLinux ? C.poll(ref entry, 1, 0) : throw Refused("poll");
        return ready > 0 && (entry.Happened & 0x18) != 0;
    }

    private static PlatformNotSupportedException Refused(string call) =>
        new($"Loom has used {call}, which this system does not offer. This is a bug of Loom: please report it.");

    /// <summary>The C library's <c>struct timespec</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct TimeSpec(long Seconds, long Nanoseconds);

    /// <summary>The C library's <c>struct pollfd</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollEntry(int Descriptor, short Wanted, short Happened);

    /// <summary>The imports of the C library, under their original names.</summary>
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

        // This call never blocks, so the thread need not tell the garbage collector that it leaves managed code.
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
