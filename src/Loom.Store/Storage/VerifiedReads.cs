using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>Reads whole records: compares each with its checksum, and joins those that are stored in pieces.</summary>
/// <param name="path">Of the record files, for errors.</param>
/// <param name="errors">The store's.</param>
/// <param name="readers">Gives a reader for each call.</param>
/// <param name="own">
/// The applier's own reader; null: one of the pool is used. All of the pool may be taken, by reads of a slow disk too,
/// and every write of this replica would wait for them.
/// </param>
internal sealed class VerifiedReads(
    string path,
    RecordErrors errors,
    RecordReaderPool readers,
    RecordReader? own = null
) : IRecordReads
{
    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => TryRead(key, null, out record);

    public bool TryRead(RecordKey key, byte[]? buffer, out ReadOnlyMemory<byte> record)
    {
        FoundRecord found;
        RecordReader reader = Rent();
        try
        {
            found = reader.Read(key, buffer);
            TickAgainIfMissed(reader, key, ref found);
        }
        finally
        {
            Return(reader);
        }

        errors.ThrowIfAny();
        Complete(key, ref found);
        record = found.Record;
        return found.Found;
    }

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        Span<FoundRecord> found = new FoundRecord[Math.Min(keys.Length, RecordReader.Width)];
        for (int at = 0; at < keys.Length; at += RecordReader.Width)
        {
            ReadOnlySpan<RecordKey> some = keys.Slice(at, Math.Min(RecordReader.Width, keys.Length - at));
            ReadSome(some, found);
            for (int i = 0; i < some.Length; i++)
            {
                results[at + i] = found[i].Record;
            }
        }
    }

    /// <summary>No more than a reader takes at a time.</summary>
    private void ReadSome(ReadOnlySpan<RecordKey> keys, Span<FoundRecord> results)
    {
        RecordReader reader = Rent();
        try
        {
            reader.Read(keys).CopyTo(results);
            reader.Clear(keys.Length);
            for (int i = 0; i < keys.Length; i++)
            {
                TickAgainIfMissed(reader, keys[i], ref results[i]);
            }
        }
        finally
        {
            Return(reader);
        }

        errors.ThrowIfAny();
        for (int i = 0; i < keys.Length; i++)
        {
            Complete(keys[i], ref results[i]);
        }
    }

    private RecordReader Rent()
    {
        errors.ThrowIfAny();
        return own ?? readers.Rent();
    }

    private void Return(RecordReader reader)
    {
        if (own is null)
        {
            readers.Return(reader);
        }
    }

    /// <summary>FASTER may miss a record whose page is just being given away or compacted; a second look finds it.</summary>
    private static void TickAgainIfMissed(RecordReader reader, RecordKey key, ref FoundRecord found)
    {
        if (!found.Found)
        {
            found = reader.Read(key, null);
        }
    }

    /// <summary>Verifies what was found, and joins its pieces.</summary>
    private void Complete(RecordKey key, ref FoundRecord found)
    {
        if (!found.Found)
        {
            return;
        }

        Verify(key, found);
        if (RecordPieces.IsHead(found.Bytes))
        {
            // A piece that is gone: compaction has overtaken the read.
            found.Found = RecordPieces.TryJoin(key, found.Bytes, this, out byte[] record);
            (found.Buffer, found.Length) = (record, record.Length);
        }
    }

    private void Verify(RecordKey key, in FoundRecord found)
    {
        if (RecordChecksum.Of(key, found.Bytes) != found.Checksum)
        {
            throw new LoomException(
                LoomErrorCode.Corruption,
                $"Record {key.Main}.{key.Sub} in {path} is damaged: its checksum does not match. Restart this member: it rebuilds its records from the replicated log."
            );
        }
    }
}
