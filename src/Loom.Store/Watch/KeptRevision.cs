using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// The changes of one recent revision, packed as length-prefixed records in one array. An object for each change would
/// live just long enough for the garbage collector to move it twice. So an event is created only when a watcher wants
/// it.
/// </summary>
internal sealed class KeptRevision
{
    private readonly byte[] records;

    /// <summary>Packs the changes of a revision.</summary>
    /// <param name="changes">The changes, of which there must be at least one.</param>
    /// <param name="mostBytes">The max size to keep. Of a larger revision, only the size is kept.</param>
    public KeptRevision(ReadOnlySpan<Change> changes, long mostBytes)
    {
        Revision = changes[0].At.Main;
        Count = changes.Length;
        long data = 0;
        foreach (ref readonly Change change in changes)
        {
            data += change.Key.Length + change.Value.Length;
        }

        Bytes = data + ((long)Count * PublishedEvent.Overhead);
        records = Bytes > mostBytes ? [] : new byte[data + (Count * (sizeof(int) + RecordCodec.HeaderBytes))];
        for (int i = 0, at = 0; at < records.Length; i++)
        {
            // A watch needs no indexed values.
            Change change = changes[i] with { Tail = null };
            int size = RecordCodec.Size(change);
            BinaryPrimitives.WriteInt32LittleEndian(records.AsSpan(at), size);
            RecordCodec.Write(change, records.AsSpan(at + sizeof(int), size));
            at += sizeof(int) + size;
        }
    }

    public long Revision { get; }

    public int Count { get; }

    /// <summary>The bytes of memory that the revision's events would take.</summary>
    public long Bytes { get; }

    /// <summary>
    /// Reads the next of this revision's changes as an encoded record, and returns false after the last.
    /// </summary>
    /// <param name="at">The offset of the next record. Start with 0.</param>
    /// <param name="record">The record.</param>
    public bool TryNext(ref int at, out ReadOnlyMemory<byte> record)
    {
        bool hasNext = at < records.Length;
        record = hasNext
            ? records.AsMemory(at + sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(records.AsSpan(at)))
            : default;
        at += hasNext ? sizeof(int) + record.Length : 0;
        return hasNext;
    }

    /// <summary>
    /// Creates the watch event for one of this revision's records. It copies the bytes if the revision has other
    /// changes, because a caller that keeps the event must not keep those in memory.
    /// </summary>
    public PublishedEvent EventOf(ReadOnlyMemory<byte> record) =>
        PublishedEvent.Read(new(Revision, 0), Count == 1 ? record : record.ToArray());
}
