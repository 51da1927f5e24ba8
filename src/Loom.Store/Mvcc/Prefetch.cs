using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Loom.Store.Mvcc;

/// <summary>Asks the processor for memory that will be read soon, so that several cache misses overlap.</summary>
internal static class Prefetch
{
    /// <summary>
    /// Prefetches the cache line of 64 bytes that holds a variable. It is only a hint, so it does no harm if the
    /// garbage collector moves the object.
    /// </summary>
    public static unsafe void Line<T>(in T place)
    {
        if (Sse.IsSupported)
        {
            Sse.Prefetch0(Unsafe.AsPointer(ref Unsafe.AsRef(in place)));
        }
    }
}
