using System.Numerics;
using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>Allocates blocks of bytes inside large arrays (chunks), and names each by a number.</summary>
/// <remarks>
/// A number consists of the chunk (17 bits) and the offset in words of eight bytes (15 bits). So all blocks together
/// take 32 GiB at most. Blocks are rounded up to a few sizes, and reused for the same size. A block that is larger
/// than a chunk gets its own.
/// </remarks>
internal abstract class Slab
{
    private const int OffsetBits = 15;
    private const int WordBytes = 8;
    private const int ChunkBytes = WordBytes << OffsetBits;
    private const int MaxChunks = 1 << (32 - OffsetBits);

    /// <summary>A small store, such as that of a test, then needs no array in the large object heap, which only a full collection frees.</summary>
    private const int FirstChunkBytes = 16 << 10;

    private readonly Stack<int>?[] free = new Stack<int>?[160];
    private readonly Stack<int> freeChunks = new();
    private byte[][] chunks = [];
    private int chunkCount;
    private int open = -1;
    private int openBytes;
    private int openUsed;

    public long Bytes { get; private set; }

    /// <summary>The bytes of the blocks that are in use.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>The number of blocks that are in use.</summary>
    public long UsedBlocks { get; private set; }

    /// <summary>Returns the smallest size of a block that holds this many bytes.</summary>
    protected static int RoundUp(int bytes) =>
        bytes switch
        {
            <= 512 => (bytes + WordBytes - 1) & -WordBytes,
            <= 4096 => (bytes + 63) & -64,
            _ => (int)BitOperations.RoundUpToPowerOf2((uint)bytes),
        };

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    protected ref byte StartOf(int block) => ref chunks[block >>> OffsetBits][OffsetOf(block)];

    /// <summary>Returns the bytes from the start of a block to the end of its chunk.</summary>
    protected Span<byte> From(int block) => chunks[block >>> OffsetBits].AsSpan(OffsetOf(block));

    protected void Release(int block, int size)
    {
        UsedBytes -= size;
        UsedBlocks--;
        if (size > ChunkBytes)
        {
            Bytes -= size;
            chunks[block >>> OffsetBits] = [];
            freeChunks.Push(block >>> OffsetBits);
        }
        else
        {
            (free[SizeClass(size)] ??= new()).Push(block);
        }
    }

    protected int Allocate(int size)
    {
        UsedBytes += size;
        UsedBlocks++;
        if (size > ChunkBytes)
        {
            return AddChunk(size) << OffsetBits;
        }

        if (free[SizeClass(size)] is { } blocks && blocks.TryPop(out int block))
        {
            return block;
        }

        if (openUsed + size > openBytes)
        {
            openBytes = open < 0 && size <= FirstChunkBytes ? FirstChunkBytes : ChunkBytes;
            open = AddChunk(openBytes);
            openUsed = 0;
        }

        block = (open << OffsetBits) | (openUsed / WordBytes);
        openUsed += size;
        return block;
    }

    private int AddChunk(int size)
    {
        if (!freeChunks.TryPop(out int chunk))
        {
            chunk =
                chunkCount < MaxChunks
                    ? chunkCount++
                    : throw new InsufficientMemoryException("The index of keys has reached its limit of 32 GiB.");
            if (chunk == chunks.Length)
            {
                // This makes a new table, and leaves the old one unchanged for readers that still hold it.
                Array.Resize(ref chunks, Math.Max(16, chunks.Length * 2));
            }
        }

        chunks[chunk] = new byte[size];
        Bytes += size;
        return chunk;
    }

    private static int SizeClass(int size) =>
        size switch
        {
            <= 512 => size >> 3,
            <= 4096 => 64 + (size >> 6),
            _ => 128 + BitOperations.Log2((uint)size),
        };

    private static int OffsetOf(int block) => (block & ((1 << OffsetBits) - 1)) * WordBytes;
}
