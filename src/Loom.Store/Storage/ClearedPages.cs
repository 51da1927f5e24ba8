using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using FASTER.core;
using Loom.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Saves memory in a new store. FASTER clears its first two pages when it opens, which makes 8 MiB resident. Linux can
/// take pages of zeros back, and supplies zeros again when they are used.
/// </summary>
internal static class ClearedPages
{
    private const int Pages = 2;
    private const int DontNeed = 4;

    /// <summary>
    /// Releases the cleared pages to the operating system, and returns the number of bytes released. Call it before any
    /// other use of the store.
    /// </summary>
    public static unsafe long GiveBack(FasterKV<StoredKey, SpanByte> store, int pageBytes)
    {
        long given = 0;
        foreach (long start in NativeCalls.IsLinux ? StartsOf(store).Take(Pages).Where(start => start != 0) : [])
        {
            // Release only whole pages of the system, because the ends of the array share theirs with other objects.
            long unit = Environment.SystemPageSize;
            long from = (start + unit - 1) & -unit;
            int bytes = (int)(((start + pageBytes) & -unit) - from);
            if (!new ReadOnlySpan<byte>((void*)from, bytes).ContainsAnyExcept((byte)0))
            {
                given += NativeCalls.MAdvise((nint)from, bytes, DontNeed) == 0 ? bytes : 0;
            }
        }

        GC.KeepAlive(store);
        return given;
    }

    /// <summary>
    /// Returns the memory addresses of FASTER's pages. It needs reflection, because no public member gives the address
    /// of a page that has no record yet. With another version of FASTER, the result may be empty.
    /// </summary>
    [DynamicDependency("pointers", "FASTER.core.VariableLengthBlittableAllocator`2", "FASTER.core")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The dependency above keeps the field.")]
    private static long[] StartsOf(FasterKV<StoredKey, SpanByte> store)
    {
        const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
        object? log = typeof(FasterKV<StoredKey, SpanByte>).GetField("hlog", Private)?.GetValue(store);
        return log?.GetType().GetField("pointers", Private)?.GetValue(log) as long[] ?? [];
    }
}
