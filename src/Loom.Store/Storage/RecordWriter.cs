using FASTER.core;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Appends records, each with its checksum, and those that are too large for a page in pieces. The applier's thread, or
/// another one in its place.
/// </summary>
internal sealed class RecordWriter(
    RecordSession session,
    RecordAddresses addresses,
    IRecordReads reads,
    RecordErrors errors
) : IDisposable
{
    /// <summary>What the next checkpoint waits for.</summary>
    public RecordSession Session => session;

    public void Append(RecordKey key, ReadOnlySpan<byte> record)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(record.Length, RecordPieces.MaxBytes, nameof(record));
        if (
            key.CompareTo(addresses.Greatest) <= 0
            && addresses.Find(key) != 0
            && reads.TryRead(key, out ReadOnlyMemory<byte> known)
        )
        {
            // Replaying a revision writes nothing; other bytes under a revision would be a second truth.
            if (!known.Span.SequenceEqual(record))
            {
                throw new InvalidOperationException($"record {key.Main}.{key.Sub} was written before with other bytes");
            }
        }
        else if (RecordPieces.IsCut(record))
        {
            RecordPieces.Cut(key, record, (at, piece) => AppendStored(at, piece));
        }
        else
        {
            AppendStored(key, record);
        }
    }

    /// <summary>Appends what the log holds in one: a whole record, or a piece. An older copy is not read any more.</summary>
    public unsafe void AppendStored(RecordKey key, ReadOnlySpan<byte> record)
    {
        errors.ThrowIfAny();
        StoredKey stored = new(key);
        uint checksum = RecordChecksum.Of(key, record);
        long address = 0;
        fixed (byte* start = record)
        {
            SpanByte value = SpanByte.FromPointer(start, sizeof(uint) + record.Length);
            session.Upsert(ref stored, ref checksum, ref value, ref address);
        }

        addresses.Set(key, address);

        // Upsert may have given a page away whose write failed.
        errors.ThrowIfAny();
    }

    public void Dispose() => session.Dispose();
}
