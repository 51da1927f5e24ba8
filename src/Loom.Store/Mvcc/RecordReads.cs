namespace Loom.Store.Mvcc;

/// <summary>
/// Reports that the record store lacks a record that the index has named. Usually a compaction has overtaken the read,
/// and the reader should retry at the new revision. If the compacted revision has not moved, it is corruption.
/// </summary>
internal sealed class RecordGoneException(RecordKey at)
    : Exception($"The record of revision {at.Main}.{at.Sub} is gone.")
{
    public RecordKey At { get; } = at;
}

/// <summary>Reads the records at positions from the index, and decodes them into key-value pairs.</summary>
internal static class RecordReads
{
    private const int Chunk = 256;

    public static KeyValue Read(IRecordReads records, RecordKey at, ReadOnlySpan<byte> key)
    {
        if (!records.TryRead(at, out ReadOnlyMemory<byte> record))
        {
            throw new RecordGoneException(at);
        }

        return RequireKey(RecordCodec.Read(at, record), at, key);
    }

    /// <summary>
    /// Returns the pair that was read at a place, after it has checked that this is the key which the index has there.
    /// </summary>
    /// <exception cref="LoomException">Corruption: the record belongs to another key.</exception>
    public static KeyValue RequireKey(KeyValue pair, RecordKey at, ReadOnlySpan<byte> key) =>
        pair.Key.Span.SequenceEqual(key) ? pair : throw OfAnotherKey(at);

    /// <summary>Reads only the value of a record, which may then lie in <paramref name="buffer"/>.</summary>
    public static ReadOnlySpan<byte> ReadValue(
        IRecordReads records,
        RecordKey at,
        ReadOnlySpan<byte> key,
        byte[] buffer
    )
    {
        if (!records.TryRead(at, buffer, out ReadOnlyMemory<byte> found))
        {
            throw new RecordGoneException(at);
        }

        ReadOnlySpan<byte> record = found.Span;
        ReadOnlySpan<byte> value = RecordCodec.Value(at, record);
        return RecordCodec.Key(record).SequenceEqual(key) ? value : throw OfAnotherKey(at);
    }

    /// <summary>
    /// Reads many records in chunks, so that a large range pipelines its disk reads without holding everything twice.
    /// </summary>
    public static void ReadMany(IRecordReads records, ReadOnlySpan<RecordKey> keys, List<KeyValue> pairs)
    {
        ReadOnlyMemory<byte>[] results = new ReadOnlyMemory<byte>[Math.Min(keys.Length, Chunk)];
        for (int from = 0; from < keys.Length; from += Chunk)
        {
            ReadOnlySpan<RecordKey> part = keys.Slice(from, Math.Min(Chunk, keys.Length - from));
            records.ReadMany(part, results.AsSpan(0, part.Length));
            for (int i = 0; i < part.Length; i++)
            {
                pairs.Add(
                    results[i].IsEmpty ? throw new RecordGoneException(part[i]) : RecordCodec.Read(part[i], results[i])
                );
            }
        }
    }

    private static LoomException OfAnotherKey(RecordKey at) => RecordCodec.Malformed(at, "belongs to another key");
}
