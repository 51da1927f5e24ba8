using System.Diagnostics;
using FASTER.core;
using Loom.Store.Mvcc;
using Loom.Store.Repair;

namespace Loom.Store.Storage;

/// <summary>
/// Reclaims the disk space of compacted records while the store runs. Each step reads the oldest page of the record
/// log, appends the records that are still needed again, and moves the log's first address past that page. The second
/// checkpoint after that deletes the files below this address (decision 0010).
/// </summary>
/// <remarks>
/// <para>A pass is a series of such steps, up to the address at which the log ended when the pass started.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>Only pages below the end of the newest checkpoint are touched. They are completely on disk, so nothing that
/// FASTER notes in memory about a record that was appended again ever reaches the files.</item>
/// <item>The first address moves only between two batches, and while no checkpoint is under way. So a checkpoint that
/// has the new first address also has every record that was moved before.</item>
/// <item>A tombstone is dropped only when no older version is left that it could have deleted. Suppose that the put of
/// revision 5 is moved behind its tombstone of revision 9, and then both are compacted. If the tombstone went first, a
/// restart would find the put and bring the key back. So tombstones stay until a whole pass has ended that started
/// after their compaction.</item>
/// <item>A page is dropped only when each of its damaged records is repaired, dropped, or replaced by a stub
/// (rule S9).</item>
/// <item>FASTER's own compaction is not used. It would append concurrently with the applier, and it zeroes a record
/// that lies across the end of a step.</item>
/// </list>
/// </remarks>
internal sealed class RecordReclaim
{
    /// <summary>
    /// The share of the record log that is no longer needed, above which the reclaiming of disk space starts.
    /// </summary>
    private const double Worth = 0.30;

    /// <summary>
    /// The share of the record log that is no longer needed, at which the reclaiming of disk space stops again.
    /// </summary>
    private const double Enough = 0.15;

    // The limits for one turn under the applier's lock, which then takes some tens of microseconds.
    private const int TurnRecords = 64;
    private const int TurnBytes = 128 << 10;

    // Turns alternate with batches. Beside large batches a turn moves this many times what was written while the last
    // turn waited, up to a page. Otherwise garbage, and its addresses in memory, would grow without bound.
    private const int TurnPerWrittenByte = 4;

    // Moving records competes with writes for the disk. The higher rate applies above the garbage share Much, so that
    // garbage cannot grow without bound.
    private const int CalmBytesPerSecond = 48 << 20;
    private const int BusyBytesPerSecond = 192 << 20;
    private const double Much = 0.55;
    private const double MaxPauseSeconds = 0.1;

    // While there are writes, a step and its pause together last this many times as long as the step. That leaves the
    // CPU to the writers.
    private const int StretchBesideWrites = 8;
    private const int FillerBytes = 255 << 10;
    private const int PollMilliseconds = 5;
    private const int SpaceRetryMilliseconds = 100;

    private readonly FasterKV<StoredKey, SpanByte> store;
    private readonly RecordDevice device;
    private readonly RecordAddresses addresses;
    private readonly RepairThreads repair;
    private readonly RecordLogScan scan;
    private readonly int keepLost;
    private readonly RecordCheckpoints checkpoints;
    private readonly RecordAppender append;
    private readonly Func<long, long, bool> reserve;
    private readonly RecordThreads thread;
    private readonly RecordErasure erasure;
    private readonly List<Moving> moving = [];
    private IRecordOwner? owner;
    private long leastTurnBytes;
    private long passEnd;
    private long passTrimmed = -1;
    private long tombstonesBelow = -1;
    private bool keptTombstones;

    // The revision that the current pass erases, or 0 if the pass only reclaims space.
    private long passErases;
    private bool keptErasable;
    private int working;
    private volatile bool closed;

    public RecordReclaim(
        FasterKV<StoredKey, SpanByte> store,
        RecordDevice device,
        RecordAddresses addresses,
        RepairThreads repair,
        RecordCheckpoints checkpoints,
        RecordStoreOptions options,
        RecordErrors errors,
        RecordAppender append,
        Func<long, long, bool> reserve
    )
    {
        this.store = store;
        this.device = device;
        this.addresses = addresses;
        this.repair = repair;
        scan = new(device.FileName, device.PageBytes, device.SegmentBytes);
        long foundEnd = (RecordFiles.SegmentsOf(device.FileName).DefaultIfEmpty(-1).Max() + 1L) * device.SegmentBytes;
        erasure = new(device.SegmentBytes, foundEnd);
        keepLost = options.KeepLostMilliseconds;
        this.checkpoints = checkpoints;
        this.append = append;
        this.reserve = reserve;
        thread = new("loom-records-reclaim", 1, errors);
        checkpoints.Ended += Consider;
    }

    /// <summary>
    /// Appends a record that is still needed to the end of the record log again, so that its old space can be
    /// reclaimed. It is called only under the applier's lock.
    /// </summary>
    internal delegate void RecordAppender(RecordKey key, ReadOnlySpan<byte> record);

    /// <summary>For tests: is called with the address of each page before the page is read.</summary>
    internal Action<long>? BeforePage { get; set; }

    /// <summary>Whether a checkpoint would allow deleting files, because some lie below the log's first
    /// address.</summary>
    /// <remarks>A pass also needs one, because it reads only flushed pages. It must not wait for the regular checkpoint,
    /// since each compacted record keeps its address in memory until then (rule S10).</remarks>
    public bool WantsCheckpoint =>
        device.Files.FirstAddress + device.SegmentBytes <= addresses.Begin
        || (
            NextPage() > checkpoints.Durable.End
            && Volatile.Read(ref owner) is { TrimmedRevision: > 0 } whose
            && HasMuchGarbage(whose)
        )
        || (IsErasing && checkpoints.Durable.End < Volatile.Read(ref passEnd));

    /// <inheritdoc cref="IRecordStore.TryErase"/>
    public bool TryErase(long revision)
    {
        bool isDone = erasure.Request(revision, device.Files.FirstAddress);
        Consider();
        return isDone;
    }

    /// <summary>
    /// Starts reclaiming in the background if that is worthwhile or an erase is due, and returns at once. Any thread
    /// may call it, at any rate.
    /// </summary>
    public void Consider(IRecordOwner whose)
    {
        Volatile.Write(ref owner, whose);
        Consider();
    }

    /// <summary>Stops the background thread. Returns false if it still hangs in the disk at the deadline.</summary>
    public bool Close(long untilTicks)
    {
        closed = true;
        return thread.Stop(untilTicks);
    }

    private void Consider()
    {
        if (
            closed
            || Volatile.Read(ref owner) is not { } whose
            || Volatile.Read(ref working) != 0
            || !(IsEraseDue(whose) || IsWorth(whose))
            || Interlocked.Exchange(ref working, 1) != 0
        )
        {
            return;
        }

        try
        {
            thread.Post(Work);
        }
        catch (ObjectDisposedException)
        {
            // The store closes.
        }
    }

    private void Work()
    {
        try
        {
            while (!closed && owner is { } whose && (IsEraseDue(whose) || IsWorth(whose)))
            {
                if (IsEraseDue(whose))
                {
                    BeginErasePass(whose);
                }
                else
                {
                    Step(whose);
                }
            }
        }
        catch (LoomException) when (closed)
        {
            // The store is closing, so the error is expected.
        }

        moving.Clear();
        Volatile.Write(ref working, 0);

        // Check again, because a checkpoint that ended just now found this thread busy, and started nothing.
        Consider();
    }

    private bool IsPassing => addresses.Begin < passEnd;

    private double Garbage(IRecordOwner whose) =>
        1 - ((double)whose.NeededBytes / (store.Log.TailAddress - addresses.Begin));

    private bool IsErasing => Volatile.Read(ref passErases) != 0;

    /// <summary>
    /// Returns whether to start rewriting the record log, because compacted values must be erased from its files. The
    /// key index must have dropped those versions first, or the rewrite would keep them.
    /// </summary>
    private bool IsEraseDue(IRecordOwner whose) =>
        !IsErasing && erasure.Due is > 0 and long revision && whose.TrimmedRevision >= revision;

    private bool IsWorth(IRecordOwner whose) =>
        (IsErasing || HasMuchGarbage(whose)) && NextPage() <= checkpoints.Durable.End;

    private bool HasMuchGarbage(IRecordOwner whose) =>
        store.Log.TailAddress - addresses.Begin >= 2L * device.SegmentBytes
        && Garbage(whose) > (IsPassing ? Enough : Worth)
        && (IsPassing || MayGain(whose));

    /// <summary>
    /// Starts a pass over the record log that erases the compacted values from its files. It replaces any pass that is
    /// under way, and reaches to the end of a file.
    /// </summary>
    private void BeginErasePass(IRecordOwner whose)
    {
        long revision = erasure.Due;
        passTrimmed = whose.TrimmedRevision;
        keptTombstones = false;
        long end = erasure.EndOfPass(store.Log.TailAddress);
        FillUpTo(whose, end);
        Volatile.Write(ref passEnd, end);
        Volatile.Write(ref passErases, revision);
    }

    /// <summary>
    /// Appends dummy records until the record log reaches beyond the address <paramref name="end"/>, because the
    /// storage library FASTER cannot skip a part of its log. Large records are stored in several pieces, and each dummy
    /// looks like such a piece of revision 1, which never has a real record. So startup and the freeing of disk space
    /// treat it like any piece whose record was compacted.
    /// </summary>
    private void FillUpTo(IRecordOwner whose, long end)
    {
        byte[] filler = new byte[FillerBytes];
        RecordCodec.WriteHeader(RecordCodec.Piece, new RecordHeader("-"u8, false, 1, 1, 0), filler);
        RecordKey at = RecordPieces.KeyOf(new RecordKey(1, 0), 0);
        while (!closed && store.Log.TailAddress <= end)
        {
            bool hasSpace = false;
            whose.BetweenBatches(() =>
            {
                hasSpace = reserve(FillerBytes, FillerBytes);
                if (hasSpace)
                {
                    append(at, filler);
                }
            });
            Thread.Sleep(hasSpace ? 1 : SpaceRetryMilliseconds);
        }
    }

    private void EndPass()
    {
        // The pass has removed all versions that were trimmed when it started. So the tombstones below that revision
        // have nothing left to delete, and the next pass may drop them.
        tombstonesBelow = passTrimmed;
        if (IsErasing && !keptErasable)
        {
            erasure.Passed(passErases, passEnd);
        }

        keptErasable = false;
        Volatile.Write(ref passErases, 0);
    }

    /// <summary>
    /// Returns whether a new pass over the record log could free disk space. It can if compaction has dropped more
    /// versions since the last pass started, or if that pass kept tombstones that may be dropped now.
    /// </summary>
    private bool MayGain(IRecordOwner whose) => keptTombstones || whose.TrimmedRevision > passTrimmed;

    private long NextPage() => ((addresses.Begin / device.PageBytes) + 1) * device.PageBytes;

    private void Step(IRecordOwner whose)
    {
        long started = Stopwatch.GetTimestamp();
        long tail = store.Log.TailAddress,
            from = addresses.Begin,
            until = NextPage();
        BeforePage?.Invoke(from);
        if (!IsPassing)
        {
            // Read the trimmed revision first, so that all records which it dropped lie below the end that is read
            // next.
            passTrimmed = whose.TrimmedRevision;
            keptTombstones = false;
            passEnd = store.Log.TailAddress;
        }

        long moved = MoveNeeded(whose, from, until);
        if (!MoveBegin(whose, until))
        {
            return;
        }

        if (!IsPassing)
        {
            EndPass();
        }

        TimeSpan took = Stopwatch.GetElapsedTime(started);
        Pause(whose, moved, took);
        YieldToWrites(tail + moved, started, Math.Min(took.TotalSeconds * StretchBesideWrites, MaxPauseSeconds));
    }

    /// <summary>
    /// Appends the records that are still needed in an old page of the record log again, so that the page can be freed,
    /// and waits for the repair of its damaged ones. Returns the number of bytes moved.
    /// </summary>
    private long MoveNeeded(IRecordOwner whose, long from, long until)
    {
        long moved = 0;
        int turn = 0;
        List<RecordKey> damaged = scan.FindDamaged(from, until, addresses, (address, at, stored) =>
        {
            if (closed || addresses.Find(at) != address || !IsNeeded(whose, at, stored.Span))
            {
                return;
            }

            moving.Add(new(at, address, stored));
            moved += LoggedRecord.Length(stored.Length);
            turn += LoggedRecord.Length(stored.Length);
            if ((moving.Count >= TurnRecords || turn >= TurnBytes) && turn >= leastTurnBytes)
            {
                AppendMoving(whose);
                turn = 0;
            }
        });
        AppendMoving(whose);
        AwaitRepair(damaged, until);
        return moved;
    }

    private void AwaitRepair(List<RecordKey> damaged, long until)
    {
        long stubsFrom = Environment.TickCount64 + keepLost;
        do
        {
            (RecordKey At, long Address)[] left = [.. addresses.Below(until, damaged)];
            damaged = [.. left.Select(one => one.At)];
            foreach ((RecordKey at, long address) in left)
            {
                DamagedRecord record = repair.NoteWhenRoom(at, address);
                record.MustMove = Environment.TickCount64 >= stubsFrom;
            }
        } while (damaged.Count > 0 && repair.Wait(1000));

        // If damaged records remain, the store is closing, and the page must not be dropped.
        closed |= damaged.Count > 0;
    }

    private void AppendMoving(IRecordOwner whose)
    {
        while (moving.Count > 0 && !closed)
        {
            long tail = store.Log.TailAddress;
            whose.BetweenBatches(() =>
            {
                // The limit falls slowly, because a turn often finds the lock free between two large batches.
                long written = Garbage(whose) > Much ? store.Log.TailAddress - tail : 0;
                leastTurnBytes = Math.Max(TurnPerWrittenByte * written, leastTurnBytes / 2);
                AppendWhileSpace();
            });
            if (moving.Count > 0)
            {
                // The disk is full (rule S6). This work frees space, so it may use the last of the reserve. If none is
                // left, it waits here without the applier's lock, and so delays no other thread.
                Thread.Sleep(SpaceRetryMilliseconds);
            }
        }
    }

    private void AppendWhileSpace()
    {
        long reserved = 0;

        // Skip a record that has moved meanwhile, such as a stub whose record was repaired.
        foreach (Moving record in moving.Where(one => addresses.Find(one.Key) == one.Address))
        {
            if (reserved <= 0)
            {
                if (!reserve(TurnBytes + FasterRecordStore.MaxRecordBytes, FasterRecordStore.MaxRecordBytes))
                {
                    return;
                }

                reserved = TurnBytes;
            }

            append(record.Key, record.Stored.Span);
            reserved -= LoggedRecord.Length(record.Stored.Length);
        }

        moving.Clear();
    }

    private bool IsNeeded(IRecordOwner whose, RecordKey at, ReadOnlySpan<byte> stored)
    {
        RecordHeader header = RecordCodec.ReadHeader(at, stored);
        if (whose.Needs(header.Key, RecordPieces.OwnerOf(at)))
        {
            return true;
        }

        if (!header.IsTombstone || at.Main < tombstonesBelow)
        {
            return false;
        }

        keptTombstones |= at.Main < passTrimmed;
        keptErasable |= at.Main < passErases;
        return true;
    }

    /// <summary>
    /// Drops the part of the record log below the address <paramref name="until"/>, as soon as no checkpoint is under
    /// way. Returns false if the store closes first.
    /// </summary>
    private bool MoveBegin(IRecordOwner whose, long until)
    {
        while (!closed)
        {
            bool moved = false;
            whose.BetweenBatches(() =>
            {
                if (!checkpoints.IsUnderWay)
                {
                    addresses.Begin = until;
                    store.Log.ShiftBeginAddress(until);
                    moved = true;
                }
            });
            if (moved)
            {
                return true;
            }

            Thread.Sleep(2);
        }

        return false;
    }

    private void Pause(IRecordOwner whose, long moved, TimeSpan took)
    {
        bool isMuch = Garbage(whose) > Much;
        double disk = ((double)moved / (isMuch ? BusyBytesPerSecond : CalmBytesPerSecond)) - took.TotalSeconds;
        double processor = took.TotalSeconds * (isMuch ? 0.25 : 1);
        Thread.Sleep(TimeSpan.FromSeconds(Math.Clamp(Math.Max(disk, processor), 0, MaxPauseSeconds)));
    }

    /// <summary>
    /// Pauses the reclaiming of disk space while there are writes, until <paramref name="seconds"/> have passed since
    /// the timestamp <paramref name="started"/>. After a large compaction there is much garbage but no hurry. The pause
    /// ends when the writes have filled a quarter of a page, so that they cannot outrun the reclaiming.
    /// </summary>
    private void YieldToWrites(long tailWithoutWrites, long started, double seconds)
    {
        while (
            store.Log.TailAddress - tailWithoutWrites is > 0 and var written
            && written < device.PageBytes / 4
            && Stopwatch.GetElapsedTime(started).TotalSeconds < seconds
        )
        {
            Thread.Sleep(PollMilliseconds);
        }
    }

    private readonly record struct Moving(RecordKey Key, long Address, ReadOnlyMemory<byte> Stored);
}
