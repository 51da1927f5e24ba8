using System.Numerics;

namespace Loom.Store.Mvcc;

/// <summary>
/// Keeps the tails of records (<see cref="TailValue"/>) in memory, so that a put or a delete finds the index entries
/// that it ends without reading a disk. Only one thread may use it.
/// </summary>
internal sealed class TailSlab : Slab
{
    /// <summary>The block of the empty tail.</summary>
    public const int None = -1;

    private byte[] Scratch => field ??= new byte[TailValue.MaxTailBytes + Varint.MaxBytes];

    /// <summary>Stores a tail, and returns the number of its block.</summary>
    public int Add(ReadOnlySpan<byte> tail)
    {
        if (tail.IsEmpty)
        {
            return None;
        }

        Span<byte> rest = Scratch;
        ZeroRuns.Put(ref rest, tail);
        ReadOnlySpan<byte> packed = Scratch.AsSpan(..^rest.Length);
        int block = Allocate(BlockSize(packed.Length));
        packed.CopyTo(From(block));
        return block;
    }

    /// <summary>Returns a tail. Its bytes are valid until the next call.</summary>
    public ReadOnlySpan<byte> Read(int block) => block == None ? [] : Unpack(block, out _);

    /// <summary>Frees a block, and returns its size.</summary>
    public int Free(int block)
    {
        if (block == None)
        {
            return 0;
        }

        _ = Unpack(block, out int size);
        Release(block, size);
        return size;
    }

    /// <summary>
    /// Returns the size of the block for a packed tail. Sizes grow by a third or more, because lists that grow in all
    /// records would otherwise leave a free block of each smaller size behind.
    /// </summary>
    private static int BlockSize(int bytes)
    {
        int step = 1 << Math.Max(0, BitOperations.Log2((uint)bytes) - 1);
        return RoundUp((bytes + step - 1) & -step);
    }

    private ReadOnlySpan<byte> Unpack(int block, out int size)
    {
        ReadOnlySpan<byte> rest = From(block);
        int length = ZeroRuns.Take(ref rest, Scratch);
        size = BlockSize(From(block).Length - rest.Length);
        return Scratch.AsSpan(0, length);
    }
}
