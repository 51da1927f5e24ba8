using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Reads whole records from memory or from the files. It verifies the checksum of each, has damaged ones repaired, and
/// joins those that are stored in pieces. Any thread may call it.
/// </summary>
/// <param name="addresses">Gives the address of each record.</param>
/// <param name="memory">Reads the newest records, which are still in memory.</param>
/// <param name="disk">Reads the older records from the files.</param>
/// <param name="errors">Knows whether the store has failed or is closed.</param>
/// <param name="repair">Returns the replacement for a damaged record, as <see cref="RepairThreads.Read"/> does.</param>
internal sealed class VerifiedReads(
    RecordAddresses addresses,
    MemoryPages memory,
    DiskReads disk,
    RecordErrors errors,
    Func<RecordKey, long, ReadOnlyMemory<byte>?> repair
) : IRecordReads
{
    /// <summary>The maximum number of disk reads that one caller has under way at once.</summary>
    private const int Width = 64;

    /// <summary>
    /// The number of bytes that are fetched at once for a reader that goes through the records in disk order.
    /// </summary>
    private const int WindowBytes = 256 << 10;

    /// <summary>The max distance between two records that one read of the files fetches together. A system call takes as long
    /// as copying about this many bytes.</summary>
    private const int NeighborBytes = 8 << 10;

    /// <summary>The max number of records that a scan reads ahead from the disk. Their sizes are not known before.</summary>
    private const int MaxAhead = 16;

    private const int PrefetchedRecords = 4;

    /// <summary>How far a read of neighbors goes beyond the start of the last one, whose size is not known before.</summary>
    private const int LastRecordBytes = 2 << 10;

    [ThreadStatic]
    private static RecordWindow? scanWindow;

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => TryRead(key, null, out record);

    public bool TryRead(RecordKey key, byte[]? buffer, out ReadOnlyMemory<byte> record)
    {
        errors.ThrowIfEnded();
        record = default;
        long address = addresses.Find(key);
        if (address == 0)
        {
            return false;
        }

        memory.Prefetch(address);
        FoundRecord found = new(buffer);
        if (!TryReadAtOnce(address, ref found))
        {
            found = disk.Await(disk.Begin(address));
        }

        return TryComplete(key, address, found, out record);
    }

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        errors.ThrowIfEnded();
        Span<long> places = stackalloc long[Width];
        for (int at = 0; at < keys.Length; at += Width)
        {
            // Look up all addresses first, so that the CPU waits for several cache misses at a time.
            ReadOnlySpan<RecordKey> some = keys.Slice(at, Math.Min(Width, keys.Length - at));
            for (int i = 0; i < some.Length; i++)
            {
                places[i] = addresses.Find(some[i]);
                memory.Prefetch(places[i]);
            }

            ReadSome(some, places, results[at..]);
        }
    }

    public bool ReadEach(ReadOnlySpan<RecordKey> keys, byte[] buffer, Func<int, ReadOnlyMemory<byte>, bool> take)
    {
        errors.ThrowIfEnded();
        scanWindow?.Clear();
        Span<long> places = stackalloc long[Width];
        Queue<Task<FoundRecord>>? ahead = null;
        for (int at = 0; at < keys.Length; at += Width)
        {
            ReadOnlySpan<RecordKey> some = keys.Slice(at, Math.Min(Width, keys.Length - at));
            foreach (RecordKey key in some)
            {
                addresses.Expect(key);
            }

            for (int i = 0; i < some.Length; i++)
            {
                places[i] = addresses.Find(some[i]);
            }

            for (int i = 0, fetched = 0; i < some.Length; i++)
            {
                // The next records arrive in the CPU's cache while this one is evaluated.
                for (; fetched < Math.Min(i + PrefetchedRecords, some.Length); fetched++)
                {
                    memory.Prefetch(places[fetched]);
                }

                if (!take(at + i, ReadNext(some[i], places[i..some.Length], buffer, ref ahead)))
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A record never changes, so an intact copy at its old address is still valid. In every other case it falls back
    /// to the ordinary read, which repairs damage and joins pieces.
    /// </remarks>
    public ReadOnlyMemory<byte> Read(RecordKey key, long place, RecordWindow window) =>
        Read(key, place, window, WindowBytes);

    private ReadOnlyMemory<byte> Read(RecordKey key, long place, RecordWindow window, int windowBytes)
    {
        errors.ThrowIfEnded();
        int room = memory.RoomAt(place);
        if (place != 0 && window.At(place).Length < LoggedRecord.RecordOffset)
        {
            Fill(place, window.MoveTo(place, Math.Min(room, windowBytes)));
        }

        int length = LoggedRecord.RecordOffset + LoggedRecord.RecordBytes(window.At(place).Span, room);
        if (place != 0 && window.At(place).Length < length)
        {
            // Read the following header too, because the next record may be just as large.
            Fill(
                place,
                window.MoveTo(place, Math.Min(room, Math.Max(windowBytes, length + 2 * LoggedRecord.RecordOffset)))
            );
        }

        ReadOnlyMemory<byte> logged = window.At(place);
        return LoggedRecord.IsIntact(logged.Span)
            && LoggedRecord.KeyOf(logged.Span) == key
            && logged.Slice(LoggedRecord.RecordOffset, LoggedRecord.RecordBytes(logged.Span)) is var whole
            && RecordCodec.LayoutOf(whole.Span) == RecordCodec.Layout
                ? whole
            : TryRead(key, out ReadOnlyMemory<byte> record) ? record
            : default;
    }

    /// <summary>
    /// Reads the stored bytes of a record from memory, or else from its file, without a repair. Returns false if
    /// neither has it intact, or if it is only a stub.
    /// </summary>
    public bool TryReadIntact(RecordKey key, out ReadOnlyMemory<byte> stored)
    {
        errors.ThrowIfEnded();
        long address = addresses.Find(key);
        FoundRecord found = new(null);
        if (address != 0 && !(TryReadAtOnce(address, ref found) && found.IsIntact(key)))
        {
            found = disk.Await(disk.Begin(address));
        }

        stored = found.IsIntact(key) && !RecordStub.Is(found.Record.Span) ? found.Record : default;
        return !stored.IsEmpty || (addresses.Find(key) != address && TryReadIntact(key, out stored));
    }

    private void ReadSome(ReadOnlySpan<RecordKey> keys, ReadOnlySpan<long> places, Span<ReadOnlyMemory<byte>> results)
    {
        Task<FoundRecord>?[]? waiting = null;
        for (int i = 0; i < keys.Length; i++)
        {
            FoundRecord found = new(null);
            if (places[i] == 0)
            {
                results[i] = default;
            }
            else if (TryReadAtOnce(places[i], ref found))
            {
                TryComplete(keys[i], places[i], found, out results[i]);
            }
            else
            {
                (waiting ??= new Task<FoundRecord>?[keys.Length])[i] = disk.Begin(places[i]);
            }
        }

        for (int i = 0; i < waiting?.Length; i++)
        {
            if (waiting[i] is { } read)
            {
                TryComplete(keys[i], places[i], disk.Await(read), out results[i]);
            }
        }
    }

    /// <summary>Reads the first of the next records of a scan, in the cheapest way that their places allow.</summary>
    /// <param name="key">The first record.</param>
    /// <param name="places">The addresses of that record and of the next ones.</param>
    /// <param name="buffer">May receive the record.</param>
    /// <param name="ahead">The reads from the disk that were started for these records, or null if none was needed yet.</param>
    private ReadOnlyMemory<byte> ReadNext(
        RecordKey key,
        ReadOnlySpan<long> places,
        byte[] buffer,
        ref Queue<Task<FoundRecord>>? ahead
    )
    {
        FoundRecord found = new(buffer);
        if (places[0] == 0)
        {
            return default;
        }

        if (ahead is not { Count: > 0 } && !memory.TryCopy(places[0], ref found))
        {
            // A record that goes beyond the window moves it, and the new one must have the next neighbors too.
            if (scanWindow?.At(places[0]).Length is > 0 and int left)
            {
                return Read(
                    key,
                    places[0],
                    scanWindow,
                    LastRecordBytes + (left < LastRecordBytes ? SpanOfNeighbors(places) : 0)
                );
            }

            if (SpanOfNeighbors(places) is > 0 and int bytes)
            {
                return Read(key, places[0], scanWindow ??= new(), bytes + LastRecordBytes);
            }

            if (!disk.TryReadCached(places[0], ref found))
            {
                ahead = new(
                    places[..Math.Min(MaxAhead, places.Length)].ToArray().Where(at => at != 0).Select(disk.Begin)
                );
            }
        }

        found = ahead is { Count: > 0 } ? disk.Await(ahead.Dequeue()) : found;
        return TryComplete(key, places[0], found, out ReadOnlyMemory<byte> record) ? record : default;
    }

    /// <summary>Returns the distance from the first address to the last of those that follow it closely.</summary>
    private static int SpanOfNeighbors(ReadOnlySpan<long> places)
    {
        int last = 0;
        while (
            last + 1 < places.Length
            && places[last + 1] - places[last] is > 0 and < NeighborBytes
            && places[last + 1] - places[0] < WindowBytes
        )
        {
            last++;
        }

        return (int)(places[last] - places[0]);
    }

    private void Fill(long address, Memory<byte> target)
    {
        if (!memory.TryCopy(address, target.Span))
        {
            disk.Read(address, target);
        }
    }

    private bool TryReadAtOnce(long address, ref FoundRecord found) =>
        memory.TryCopy(address, ref found) || disk.TryReadCached(address, ref found);

    /// <summary>
    /// Verifies the bytes that were read, has the record repaired if they are damaged, and joins its pieces. Returns
    /// false if the record no longer exists.
    /// </summary>
    private bool TryComplete(RecordKey key, long address, in FoundRecord found, out ReadOnlyMemory<byte> record)
    {
        if (found.IsIntact(key) && !RecordStub.Is(found.Record.Span))
        {
            record = found.Record;
        }
        else
        {
            // Rule out two causes that are no damage: a failed write of the page, and a file that was deleted after the
            // record had moved.
            errors.ThrowIfEnded();
            if (addresses.Find(key) != address)
            {
                return TryRead(key, null, out record);
            }

            disk.LeaveIfAsynchronous();
            if (repair(key, address) is not { } copy)
            {
                return TryRead(key, null, out record);
            }

            record = copy;
        }

        // If the record or one of its pieces is gone, a compaction has overtaken this read.
        return RecordPieces.IsHead(record.Span)
            ? RecordPieces.TryJoin(key, record.Span, this, out record)
            : !record.IsEmpty;
    }
}
