using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// The changes of a recent revision as records in one array, each behind its length. Objects for each change would live
/// just long enough for the garbage collector to move them twice. So an event is made only when a watcher wants it.
/// </summary>
internal sealed class KeptRevision
{
    private readonly byte[] records;

    /// <param name="changes">At least one.</param>
    /// <param name="mostBytes">Of a larger revision, only the size is kept.</param>
    public KeptRevision(ReadOnlySpan<Change> changes, long mostBytes)
    {
        (Revision, Count) = (changes[0].At.Main, changes.Length);
        long data = 0;
        foreach (ref readonly Change change in changes)
        {
            data += change.Key.Length + change.Value.Length;
        }

        Bytes = data + ((long)Count * PublishedEvent.Overhead);
        records = Bytes > mostBytes ? [] : new byte[data + (Count * (sizeof(int) + RecordCodec.HeaderBytes))];
        for (int i = 0, at = 0; at < records.Length; i++)
        {
            int size = RecordCodec.Size(changes[i]);
            BinaryPrimitives.WriteInt32LittleEndian(records.AsSpan(at), size);
            RecordCodec.Write(changes[i], records.AsSpan(at + sizeof(int), size));
            at += sizeof(int) + size;
        }
    }

    public long Revision { get; }

    public int Count { get; }

    /// <summary>What its events weigh.</summary>
    public long Bytes { get; }

    /// <param name="at">Begins as 0.</param>
    /// <param name="record">The next one.</param>
    public bool TryNext(ref int at, out ReadOnlyMemory<byte> record)
    {
        bool hasNext = at < records.Length;
        record = hasNext
            ? records.AsMemory(at + sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(records.AsSpan(at)))
            : default;
        at += hasNext ? sizeof(int) + record.Length : 0;
        return hasNext;
    }

    /// <summary>An event that a caller keeps must not keep the other changes in memory.</summary>
    public PublishedEvent EventOf(ReadOnlyMemory<byte> record) =>
        PublishedEvent.Read(new(Revision, 0), Count == 1 ? record : record.ToArray());
}
