using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// Tracks which generations of the index are still being read, so that the writer knows when it may reuse memory
/// (epoch-based reclamation).
/// </summary>
/// <remarks>
/// <para>A reader announces a generation that is no newer than the root that it then takes. The writer reuses what a
/// generation has retired only when every announced generation is at least as new.</para>
/// <para>That is safe because of two fences. The reader stores its announcement, fences, and reads the root. The writer
/// stores the new root, fences, and reads the announcements. So either the writer sees the announcement, or the reader
/// sees the new root, from which nothing retired can be reached. The hash table and the entries do not lead there
/// either, because they were changed before.</para>
/// <para>A reader never waits. If all slots are taken it adds a block of them, so their number is bounded by the
/// threads that read at once.</para>
/// </remarks>
internal sealed class KeyIndexReaders
{
    private readonly Block first = new();

    /// <summary>
    /// Registers a reader of the key index, so that the writer reuses no memory that it may see. Returns the variable
    /// to pass to <see cref="Exit"/>. <paramref name="published"/> must be the generation (version) of a tree that was
    /// current before this call, and the reader must take its tree after this call.
    /// </summary>
    public ref long Enter(long published)
    {
        int start = Environment.CurrentManagedThreadId;
        for (Block block = first; ; block = block.Next ?? block.Extend())
        {
            for (int i = 0; i < Block.Places; i++)
            {
                ref long place = ref block.Generations[((start + i) & (Block.Places - 1)) * Block.Stride];
                if (place == 0 && Interlocked.CompareExchange(ref place, published, 0) == 0)
                {
                    return ref place;
                }
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Exit(ref long place) => Volatile.Write(ref place, 0);

    /// <summary>
    /// Returns the oldest generation (version) of the key index's tree that a reader may still be using. The writer
    /// calls it after it has published the generation <paramref name="published"/>.
    /// </summary>
    public long Oldest(long published)
    {
        Interlocked.MemoryBarrier();
        long oldest = published;
        for (Block? block = first; block is not null; block = block.Next)
        {
            for (int i = 0; i < Block.Places; i++)
            {
                long generation = Volatile.Read(ref block.Generations[i * Block.Stride]);
                if (generation != 0)
                {
                    oldest = Math.Min(oldest, generation);
                }
            }
        }

        return oldest;
    }

    private sealed class Block
    {
        public const int Places = 64;

        // Slots are two cache lines apart, because the processor fetches neighbouring lines in pairs.
        public const int Stride = 16;

        public readonly long[] Generations = new long[Places * Stride];
        private Block? next;

        public Block? Next => Volatile.Read(ref next);

        public Block Extend()
        {
            Block added = new();
            return Interlocked.CompareExchange(ref next, added, null) ?? added;
        }
    }
}
