using Loom.Store.Mvcc;

namespace Loom.Store.Backups;

/// <summary>The records of a state that is replayed from an archive. One thread at a time may use them.</summary>
internal sealed class ScratchRecords(string directory) : IRecordStore
{
    private readonly FileStream file = ScratchFile.Create(directory);
    private readonly Dictionary<RecordKey, (long Offset, int Length)> places = [];

    public long SizeBytes => file.Position;

    public void Append(RecordKey key, ReadOnlySpan<byte> record)
    {
        places[key] = (file.Position, record.Length);
        file.Write(record);
    }

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        record = default;
        if (!places.TryGetValue(key, out (long Offset, int Length) place))
        {
            return false;
        }

        byte[] bytes = new byte[place.Length];
        file.Flush();
        record = bytes;
        return RandomAccess.Read(file.SafeFileHandle, bytes, place.Offset) == bytes.Length;
    }

    public long PlaceOf(RecordKey key) => places.GetValueOrDefault(key).Offset;

    public void Remove(RecordKey key) => places.Remove(key);

    public void Dispose() => file.Dispose();
}
