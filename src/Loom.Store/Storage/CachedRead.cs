using System.Runtime.InteropServices;
using Loom.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads that the kernel can serve from its page cache, without waiting for a disk: then the caller reads by itself,
/// which costs a tenth of asking another thread to.
/// </summary>
internal static class CachedRead
{
    private const int NoWait = 8;

    // Not a kernel or a file system that knows: then every read goes to the threads, as it would without this.
    private static bool unsupported = !NativeCalls.IsLinux;

    /// <summary>
    /// False: not all of it is in memory, or that is unknown. The content of the target is undefined then.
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
