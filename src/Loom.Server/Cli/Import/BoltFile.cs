using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Reads the buckets of a bbolt database, etcd's file format, for which .NET has no library. All numbers are
/// little-endian:
/// <code>
/// page   = u64 id | u16 flags (1 branch, 2 leaf, 4 meta) | u16 count | u32 further pages | count elements of 16 bytes
/// meta   = u32 magic | u32 version | u32 page size | u32 flags | u64 root | u64 sequence | u64 free list
///          | u64 pages | u64 transaction | u64 FNV-1a
/// branch = u32 offset of the key | u32 its length | u64 child
/// leaf   = u32 flags (1 bucket) | u32 offset of the key | u32 its length | u32 length of the value behind it
/// bucket = u64 root | u64 sequence | if the root is 0, its only page
/// </code>
/// </summary>
/// <remarks>
/// Any damage causes an <see cref="InvalidDataException"/>. Keys must ascend, so a damaged file cannot make the reader
/// loop forever.
/// </remarks>
internal sealed class BoltFile
{
    private const int HeaderBytes = 16;
    private const int ElementBytes = 16;
    private const int MetaBytes = 64;
    private const int MaxDepth = 64;
    private const int MaxNodeBytes = 1 << 30;
    private const ushort Branch = 1;
    private const ushort Leaf = 2;

    private readonly SafeFileHandle file;
    private readonly Meta meta;

    public BoltFile(SafeFileHandle file)
    {
        this.file = file;

        // bbolt writes its two meta pages alternately, and one may be torn. Use the newer valid one.
        Meta? first = ReadMeta(0);
        Meta? second = ReadMeta(first?.PageBytes ?? 4096);
        meta = (first is null || second?.Transaction > first.Transaction ? second : first)
            ?? throw new InvalidDataException("it does not begin as a database of etcd does");
        if (meta.Pages > (ulong)(RandomAccess.GetLength(file) / meta.PageBytes))
        {
            throw new InvalidDataException("it ends too early");
        }
    }

    /// <summary>
    /// Returns the pairs of a bucket in key order, or none if the bucket is absent. Their memory is not reused, so the
    /// caller may keep them.
    /// </summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)> Bucket(string name)
    {
        byte[] wanted = System.Text.Encoding.UTF8.GetBytes(name);
        foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> bucket) in Walk(ReadPage(meta.Root)))
        {
            if (key.Span.SequenceEqual(wanted))
            {
                ulong root = BinaryPrimitives.ReadUInt64LittleEndian(Slice(bucket, 0, 16).Span);
                return Walk(root == 0 ? bucket[16..] : ReadPage(root));
            }
        }

        return [];
    }

    private IEnumerable<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)> Walk(ReadOnlyMemory<byte> root)
    {
        Stack<(ReadOnlyMemory<byte> Page, int Next)> path = [];
        path.Push((root, 0));
        ReadOnlyMemory<byte> last = default;
        while (path.TryPop(out (ReadOnlyMemory<byte> Page, int Next) at))
        {
            ReadOnlySpan<byte> header = Slice(at.Page, 0, HeaderBytes).Span;
            int flags = BinaryPrimitives.ReadUInt16LittleEndian(header[8..]);
            int count = BinaryPrimitives.ReadUInt16LittleEndian(header[10..]);
            if (flags is not (Branch or Leaf) || path.Count > MaxDepth || (count == 0 && path.Count > 0))
            {
                throw new InvalidDataException("a page is not what its parent says");
            }

            if (flags == Branch && at.Next < count)
            {
                path.Push((at.Page, at.Next + 1));
                path.Push((ReadPage(ChildOf(at.Page, at.Next)), 0));
            }

            for (int i = 0; flags == Leaf && i < count; i++)
            {
                (ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value) pair = PairOf(at.Page, i);
                last =
                    last.Span.SequenceCompareTo(pair.Key.Span) < 0
                        ? pair.Key
                        : throw new InvalidDataException("its keys are out of order");
                yield return pair;
            }
        }
    }

    private static ulong ChildOf(ReadOnlyMemory<byte> page, int position) =>
        BinaryPrimitives.ReadUInt64LittleEndian(Slice(page, HeaderBytes + (position * ElementBytes) + 8, 8).Span);

    private static (ReadOnlyMemory<byte>, ReadOnlyMemory<byte>) PairOf(ReadOnlyMemory<byte> page, int position)
    {
        long place = HeaderBytes + (position * ElementBytes);
        ReadOnlySpan<byte> element = Slice(page, place, ElementBytes).Span;
        long start = place + BinaryPrimitives.ReadUInt32LittleEndian(element[4..]);
        long keyBytes = BinaryPrimitives.ReadUInt32LittleEndian(element[8..]);
        long valueBytes = BinaryPrimitives.ReadUInt32LittleEndian(element[12..]);
        return (Slice(page, start, keyBytes), Slice(page, start + keyBytes, valueBytes));
    }

    private static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> page, long start, long length) =>
        start + length <= page.Length
            ? page.Slice((int)start, (int)length)
            : throw new InvalidDataException("an element does not fit into its page");

    private byte[] ReadPage(ulong id)
    {
        if (id < 2 || id >= meta.Pages)
        {
            throw new InvalidDataException($"it names page {id} of {meta.Pages}");
        }

        byte[] page = Read((long)id * meta.PageBytes, meta.PageBytes);
        ulong pages = 1UL + BinaryPrimitives.ReadUInt32LittleEndian(page.AsSpan(12));
        return BinaryPrimitives.ReadUInt64LittleEndian(page) != id
            || id + pages > meta.Pages
            || pages * (ulong)meta.PageBytes > MaxNodeBytes
                ? throw new InvalidDataException($"page {id} has a wrong header")
            : pages == 1 ? page
            : Read((long)id * meta.PageBytes, (int)pages * meta.PageBytes);
    }

    private byte[] Read(long offset, int length)
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(length);
        for (int have = 0, got; have < length; have += got)
        {
            got = RandomAccess.Read(file, bytes.AsSpan(have), offset + have);
            if (got == 0)
            {
                throw new InvalidDataException("it ends too early");
            }
        }

        return bytes;
    }

    private Meta? ReadMeta(long offset)
    {
        ReadOnlySpan<byte> bytes = Read(offset + HeaderBytes, MetaBytes);
        ulong sum = 14695981039346656037;
        foreach (byte one in bytes[..^8])
        {
            sum = unchecked((sum ^ one) * 1099511628211);
        }

        int pageBytes = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        return
            BinaryPrimitives.ReadUInt32LittleEndian(bytes) == 0xED0CDAED
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]) == 2
            && BinaryPrimitives.ReadUInt64LittleEndian(bytes[^8..]) == sum
            && pageBytes is >= 512 and <= 1 << 24
            ? new Meta(
                pageBytes,
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..])
            )
            : null;
    }

    private sealed record Meta(int PageBytes, ulong Root, ulong Pages, ulong Transaction);
}
