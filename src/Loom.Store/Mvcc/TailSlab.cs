using System.Buffers.Binary;

namespace Loom.Store.Mvcc;

/// <summary>
/// Keeps the tails of records (<see cref="TailValue"/>) in memory, so that a put or a delete finds the index entries
/// that it ends without reading a disk. Only one thread may use it.
/// </summary>
/// <remarks>
/// A free block is reused only for its own size. So a long tail is a linked list of equal blocks, or values that grow in all
/// records would leave a free block of each smaller size behind. A link is a zero, with which no packed tail starts, the
/// number of the next link, and its part of the bytes.
/// </remarks>
internal sealed class TailSlab : Slab
{
    /// <summary>The block of the empty tail.</summary>
    public const int None = -1;

    private const int LinkBytes = 64;
    private const int LinkHeaderBytes = 1 + sizeof(int);
    private const int PartBytes = LinkBytes - LinkHeaderBytes;

    private byte[] Plain => field ??= new byte[TailValue.MaxTailBytes];

    private byte[] Packed => field ??= new byte[TailValue.MaxTailBytes + Varint.MaxBytes + PartBytes];

    /// <summary>Stores a tail, and returns the number of its block.</summary>
    public int Add(ReadOnlySpan<byte> tail)
    {
        if (tail.IsEmpty)
        {
            return None;
        }

        Span<byte> rest = Packed;
        ZeroRuns.Put(ref rest, tail);
        int length = Packed.Length - rest.Length;
        if (length > LinkBytes)
        {
            return AddLinks(length);
        }

        int block = Allocate(RoundUp(length));
        Packed.AsSpan(0, length).CopyTo(From(block));
        return block;
    }

    /// <summary>Returns a tail. Its bytes are valid until the next read.</summary>
    public ReadOnlySpan<byte> Read(int block)
    {
        if (block == None)
        {
            return [];
        }

        ReadOnlySpan<byte> packed = IsLink(block) ? JoinLinks(block) : From(block);
        return Plain.AsSpan(0, ZeroRuns.Take(ref packed, Plain));
    }

    /// <summary>Frees the blocks of a tail, and returns their size.</summary>
    public int Free(int block)
    {
        int freed = 0;
        while (block != None)
        {
            int next = IsLink(block) ? NextOf(block) : None;
            int size = IsLink(block) ? LinkBytes : RoundUp(ZeroRuns.SizeOf(From(block)));
            Release(block, size);
            freed += size;
            block = next;
        }

        return freed;
    }

    private bool IsLink(int block) => StartOf(block) == 0;

    private int NextOf(int link) => BinaryPrimitives.ReadInt32LittleEndian(From(link)[1..]);

    /// <summary>Stores the first bytes of <see cref="Packed"/>, last part first, and returns the first link.</summary>
    private int AddLinks(int length)
    {
        int next = None;
        for (int at = (length - 1) / PartBytes * PartBytes; at >= 0; at -= PartBytes)
        {
            int link = Allocate(LinkBytes);
            Span<byte> bytes = From(link);
            bytes[0] = 0;
            BinaryPrimitives.WriteInt32LittleEndian(bytes[1..], next);
            Packed.AsSpan(at, PartBytes).CopyTo(bytes[LinkHeaderBytes..]);
            next = link;
        }

        return next;
    }

    private Span<byte> JoinLinks(int link)
    {
        for (int at = 0; link != None; link = NextOf(link), at += PartBytes)
        {
            From(link).Slice(LinkHeaderBytes, PartBytes).CopyTo(Packed.AsSpan(at));
        }

        return Packed;
    }
}
