using System.Buffers.Binary;
using FASTER.core;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Appends records, each with its checksum, and those that are too large for a page in pieces. The applier's thread, or
/// another one in its place.
/// </summary>
internal sealed class RecordWriter : IDisposable
{
    private readonly RecordErrors errors;
    private readonly RecordFunctions functions = new();
    private byte[] buffer = new byte[4096];
    private long lastIndex;

    public RecordWriter(FasterKV<StoredKey, SpanByte> store, RecordErrors errors)
    {
        this.errors = errors;
        Session = store.For(functions).NewSession<RecordFunctions>();
    }

    /// <summary>What the next checkpoint waits for.</summary>
    public ClientSession<StoredKey, SpanByte, long, FoundRecord, int, RecordFunctions> Session { get; }

    public void Append(RecordKey key, ReadOnlySpan<byte> record, long appliedIndex)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(record.Length, RecordPieces.MaxBytes, nameof(record));
        lastIndex = appliedIndex;
        if (record.Length > FasterRecordStore.MaxRecordBytes)
        {
            RecordPieces.Cut(key, record, (at, piece) => AppendWhole(at, piece));
        }
        else
        {
            AppendWhole(key, record);
        }
    }

    /// <summary>Appends once more what was read from the log: a whole record, or a piece of one.</summary>
    public void AppendAgain(RecordKey key, ReadOnlySpan<byte> record) => Append(key, record, lastIndex);

    public void Dispose() => Session.Dispose();

    private unsafe void AppendWhole(RecordKey key, ReadOnlySpan<byte> record)
    {
        errors.ThrowIfAny();
        int length = RecordFunctions.ChecksumBytes + record.Length;
        if (buffer.Length < length)
        {
            buffer = new byte[
                Math.Min(
                    Math.Max(length, 2 * buffer.Length),
                    FasterRecordStore.MaxRecordBytes + RecordFunctions.ChecksumBytes
                )
            ];
        }

        BinaryPrimitives.WriteUInt32LittleEndian(buffer, RecordChecksum.Of(key, record));
        record.CopyTo(buffer.AsSpan(RecordFunctions.ChecksumBytes));
        StoredKey stored = new(key);
        fixed (byte* start = buffer)
        {
            SpanByte value = SpanByte.FromFixedSpan(new Span<byte>(start, length));
            Session.Upsert(ref stored, ref value, 0, lastIndex);
        }

        if (functions.Conflict)
        {
            throw new InvalidOperationException($"record {key.Main}.{key.Sub} was written before with other bytes");
        }

        // Upsert may have given a page away whose write failed.
        errors.ThrowIfAny();
    }
}
