using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Store.Reads;

/// <summary>Lends the records of one page of a map, by their keys or by an index. It allocates nothing for a record.</summary>
/// <remarks>
/// It finds where all records of the page lie, and then reads a few dozen KiB of them at a time. It holds no lock in between,
/// so its reader may take any time. One thread at a time may use it.
/// </remarks>
internal sealed class RecordCursor : IDisposable
{
    /// <summary>The size at which a batch ends. One large record may exceed it.</summary>
    private const int BatchBytes = 48 << 10;

    private const int SpareBytes = 16 << 10;

    private readonly LocalReads reads;
    private readonly long revision;
    private readonly ScanEntries entries;

    // Each record of the batch follows its length.
    private byte[] batch = [];
    private int filled;
    private int offset;
    private int next;

    /// <param name="reads">The replica.</param>
    /// <param name="query">The range, its direction, the revision, and the max number of records.</param>
    /// <param name="isInDiskOrder">Whether to use <see cref="ScanEntries.FindInDiskOrder"/>, for a range of keys.</param>
    /// <exception cref="LoomException">The revision is compacted, or the index is not built.</exception>
    public RecordCursor(LocalReads reads, RangeQuery query, bool isInDiskOrder)
    {
        this.reads = reads;
        revision = query.Revision.Number;
        entries = reads.At(revision, (query, isInDiskOrder), static (page, view) =>
            Find(page.query, page.isInDiskOrder, view)
        );
    }

    /// <inheritdoc cref="ScanEntries.End"/>
    public byte[]? End => entries.End;

    /// <summary>The key of the present record, or its position in the index. Like its id and its value, it is valid until the next move.</summary>
    public ReadOnlyMemory<byte> Position { get; private set; }

    public ReadOnlyMemory<byte> Id { get; private set; }

    public ReadOnlyMemory<byte> Value { get; private set; }

    public long ModRevision { get; private set; }

    /// <exception cref="LoomException">The revision has been compacted meanwhile.</exception>
    public bool MoveNext()
    {
        if (next == entries.Places.Count)
        {
            return false;
        }

        if (offset == filled)
        {
            _ = reads.At(revision, this, static (cursor, view) => cursor.ReadBatch(view));
        }

        RecordKey at = entries.Places[next];
        int start = offset + sizeof(int);
        ReadOnlySpan<byte> record = batch.AsSpan(start, BinaryPrimitives.ReadInt32LittleEndian(batch.AsSpan(offset)));
        int valueBytes = RecordCodec.Value(at, record).Length;
        ReadOnlyMemory<byte> key = new(batch, start + RecordCodec.HeaderBytes, RecordCodec.Key(record).Length);
        offset = start + record.Length;
        Value = new(batch, offset - valueBytes, valueBytes);
        Id = entries.IdOf(next, key);
        Position = entries.PositionOf(next++, key);
        ModRevision = at.Main;
        return true;
    }

    public void Dispose()
    {
        next = entries.Places.Count;
        Replace([]);
    }

    private static ScanEntries Find(RangeQuery query, bool isInDiskOrder, in ReadView view)
    {
        ScanEntries found = new(query, view);
        _ = isInDiskOrder
            ? found.FindInDiskOrder(query.Range, last: null, (int)query.Limit)
            : found.Find(query.Range, last: null, (int)query.Limit);
        return found;
    }

    private bool ReadBatch(in ReadView view)
    {
        filled = 0;
        offset = 0;
        byte[] spare = ArrayPool<byte>.Shared.Rent(SpareBytes);
        try
        {
            return view.ReadEach(CollectionsMarshal.AsSpan(entries.Places)[next..], spare, Append);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(spare);
        }
    }

    private bool Append(int number, ReadOnlyMemory<byte> record)
    {
        int end = filled + sizeof(int) + record.Length;
        if (end > batch.Length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(end, BatchBytes));
            batch.AsSpan(0, filled).CopyTo(larger);
            Replace(larger);
        }

        BinaryPrimitives.WriteInt32LittleEndian(batch.AsSpan(filled), record.Length);
        record.Span.CopyTo(batch.AsSpan(filled + sizeof(int)));
        filled = end;
        return filled < BatchBytes;
    }

    private void Replace(byte[] other)
    {
        if (batch.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(batch);
        }

        batch = other;
    }
}
