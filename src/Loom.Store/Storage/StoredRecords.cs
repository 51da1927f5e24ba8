using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// A record store that reads a checkpoint's files directly, without FASTER, so that not one byte of them changes.
/// Appended records stay in memory, and are only as many as the Raft log holds after the checkpoint. It is not
/// thread-safe.
/// </summary>
/// <param name="load">The records of the checkpoint, or null to start empty.</param>
/// <param name="copies">Supplies the records that are damaged or missing in these files.</param>
internal sealed class StoredRecords(RecordLoad? load, RecordSalvage copies) : IRecordStore
{
    // Most records are shorter, so one read is enough.
    private const int UsualBytes = 4096;

    private readonly Dictionary<RecordKey, byte[]> appended = [];
    private readonly byte[] first = new byte[UsualBytes];

    public long SizeBytes => 0;

    public void Append(RecordKey key, ReadOnlySpan<byte> record) => appended[key] = record.ToArray();

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        record = appended.TryGetValue(key, out byte[]? late) ? late : Read(key);
        return RecordPieces.IsHead(record.Span)
            ? RecordPieces.TryJoin(key, record.Span, this, out record)
            : !record.IsEmpty;
    }

    public void Remove(RecordKey key) => appended.Remove(key);

    public void Dispose() { }

    /// <summary>
    /// Returns a record from the files, or from another directory if it is damaged here. Without a good copy it returns
    /// the stub. The result is empty if the record does not exist.
    /// </summary>
    private ReadOnlyMemory<byte> Read(RecordKey key)
    {
        ReadOnlyMemory<byte> own = ReadOwn(key);
        if (!own.IsEmpty && !RecordStub.Is(own.Span))
        {
            return own;
        }

        // The index names only records that the sums of the checkpoint have verified.
        ReadOnlyMemory<byte> copy = copies.Find(key);
        return own.IsEmpty || (!copy.IsEmpty && RecordStub.Fits(own.Span, key, copy.Span)) ? copy : own;
    }

    private ReadOnlyMemory<byte> ReadOwn(RecordKey key)
    {
        if (load?.Addresses.Find(key) is not (> 0 and long address))
        {
            return default;
        }

        int room = (int)(load.Scan.EndOfPage(address) - address);
        Span<byte> front = first.AsSpan(0, Math.Min(room, UsualBytes));
        load.Scan.Read(address, front);
        FoundRecord found = new(null);
        if (found.Take(front, room) is { IsEmpty: false } rest)
        {
            load.Scan.Read(address + front.Length, rest);
        }

        return found.IsIntact(key) ? found.Record
            : load.Describe([key]).TryGetValue(key, out byte[]? stub) ? RecordStub.Rebuild(stub, key) ?? stub
            : throw new LoomException(
                LoomErrorCode.Corruption,
                $"A record in {load.Scan.Describe(address)} was intact a moment ago, and is not any more."
            );
    }
}
