using FASTER.core;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Appends records to FASTER's log, each with its checksum. It cuts a record that is too large for a page into pieces.
/// Only the applier's thread may call it, or another thread that holds the applier's lock.
/// </summary>
internal sealed class RecordWriter(
    RecordSession session,
    RecordAddresses addresses,
    IRecordReads reads,
    RecordErrors errors
) : IDisposable
{
    /// <summary>
    /// The FASTER session of the appends. A checkpoint waits for this session before it fixes its end address.
    /// </summary>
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
            // A replayed revision writes nothing. It must have the same bytes, or one revision would have two contents.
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

    /// <summary>
    /// Appends one item of the log as it is: a whole record, or a piece of one. Reads no longer use an older copy of
    /// it.
    /// </summary>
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

        // The upsert may have evicted a page whose write has failed.
        errors.ThrowIfAny();
    }

    public void Dispose() => session.Dispose();
}
