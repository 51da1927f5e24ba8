using System.Runtime.InteropServices;
using Loom.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads from a file only if the kernel has the bytes in its page cache, and so never waits for the disk. The caller
/// can make such a read itself, which costs a tenth of handing it to another thread.
/// </summary>
internal static class CachedRead
{
    private const int NoWait = 8;

    // True if the kernel or the file system lacks such reads. Every read then goes to the I/O threads.
    private static bool unsupported = !NativeCalls.IsLinux;

    /// <summary>
    /// Fills <paramref name="target"/> from the page cache. Returns false if some of the bytes are not cached, or if
    /// that cannot be known. The content of the target is then undefined.
    /// </summary>
    public static unsafe bool TryRead(SafeFileHandle file, long at, Span<byte> target)
    {
        if (unsupported)
        {
            return false;
        }

        nint got;
        fixed (byte* start = target)
        {
            Vector vector = new() { Base = (IntPtr)start, Length = (nuint)target.Length };
            got = NativeCalls.ReadVector(file, &vector, 1, at, NoWait);
        }

        if (got >= 0)
        {
            return got == target.Length;
        }

        const int NotSupported = 95,
            NoSuchCall = 38,
            Invalid = 22;
        unsupported = Marshal.GetLastPInvokeError() is NotSupported or NoSuchCall or Invalid;
        return false;
    }

    private struct Vector
    {
        public IntPtr Base;
        public nuint Length;
    }
}
