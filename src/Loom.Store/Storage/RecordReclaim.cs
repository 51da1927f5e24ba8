using System.Diagnostics;
using FASTER.core;
using Loom.Store.Mvcc;
using Loom.Store.Repair;

namespace Loom.Store.Storage;

/// <summary>
/// Gives space back: goes through the oldest page of the log, lets the applier append again what is still needed of it,
/// and moves the begin of the log behind it.
/// The files below go with the second checkpoint after that (H15).
/// </summary>
/// <remarks>
/// What is safe, and why:
/// <list type="bullet">
/// <item>Only pages below the newest checkpoint are touched. All of them is on the disk, so that whatever FASTER notes
/// in memory about a record that was appended again never reaches it.</item>
/// <item>The begin moves between two batches and while no checkpoint is under way: a checkpoint that takes the new
/// begin has everything that was appended before it.</item>
/// <item>A tombstone is given up only when nothing older of any key is left that it could have deleted. Else this: put
/// 5 is copied behind the tombstone 9; both are compacted; the tombstone goes, the put is still there when the member
/// restarts, and the key has come back. So they stay until a pass over the whole log, begun after they were compacted,
/// has ended.</item>
/// <item>A page goes only when none of its records is damaged any more: each is repaired, dropped, or a stub (S9).</item>
/// <item>FASTER's own compaction is not used: it would append beside the applier, and it zeroes a record that lies
/// across the end of a step (H1).</item>
/// </list>
/// </remarks>
internal sealed class RecordReclaim
{
    /// <summary>Garbage that is worth a pass, of all bytes.</summary>
    private const double Worth = 0.30;

    /// <summary>Garbage that a pass leaves alone.</summary>
    private const double Enough = 0.15;

    // One turn in the applier's place: some tens of microseconds.
    private const int TurnRecords = 64;
    private const int TurnBytes = 128 << 10;

    // Appending again competes with the writes for the disk. Where garbage gains the upper hand it may take more.
    private const int CalmBytesPerSecond = 48 << 20;
    private const int BusyBytesPerSecond = 192 << 20;
    private const double Much = 0.55;
    private const double MaxPauseSeconds = 0.1;

    // Beside writes, a step and its pause together last so many times the step. The processor is the writers' meanwhile.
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
    private long passEnd;
    private long passTrimmed = -1;
    private long tombstonesBelow = -1;
    private bool keptTombstones;

    // The revision that the present pass erases. It is 0 for a pass that only gives space back.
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

    /// <summary>Appends a record again, in the applier's place.</summary>
    internal delegate void RecordAppender(RecordKey key, ReadOnlySpan<byte> record);

    /// <summary>For tests: called with the address of each page before it is looked at.</summary>
    internal Action<long>? BeforePage { get; set; }

    /// <summary>A checkpoint would let files go: there are some below the begin of the log.</summary>
    /// <remarks>An erase needs one also before its pass, which only reads pages that a checkpoint has flushed.</remarks>
    public bool WantsCheckpoint =>
        device.Files.FirstAddress + device.SegmentBytes <= addresses.Begin
        || (IsErasing && checkpoints.Durable.End < Volatile.Read(ref passEnd));

    /// <inheritdoc cref="IRecordStore.TryErase"/>
    public bool TryErase(long revision)
    {
        bool isDone = erasure.Request(revision, device.Files.FirstAddress);
        Consider();
        return isDone;
    }

    /// <summary>Any thread, as often as it likes; returns at once.</summary>
    public void Consider(IRecordOwner whose)
    {
        Volatile.Write(ref owner, whose);
        Consider();
    }

    /// <summary>False: it hangs in the disk.</summary>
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
            // What it worked on is being closed.
        }

        moving.Clear();
        Volatile.Write(ref working, 0);

        // A checkpoint that ended just now found it at work.
        Consider();
    }

    private bool IsPassing => addresses.Begin < passEnd;

    private double Garbage(IRecordOwner whose) =>
        1 - ((double)whose.NeededBytes / (store.Log.TailAddress - addresses.Begin));

    private bool IsErasing => Volatile.Read(ref passErases) != 0;

    /// <summary>The index must have let go of the compacted records first. Otherwise the pass would keep them.</summary>
    private bool IsEraseDue(IRecordOwner whose) =>
        !IsErasing && erasure.Due is > 0 and long revision && whose.TrimmedRevision >= revision;

    private bool IsWorth(IRecordOwner whose) =>
        (IsErasing || HasMuchGarbage(whose)) && NextPage() <= checkpoints.Durable.End;

    private bool HasMuchGarbage(IRecordOwner whose) =>
        store.Log.TailAddress - addresses.Begin >= 2L * device.SegmentBytes
        && Garbage(whose) > (IsPassing ? Enough : Worth)
        && (IsPassing || MayGain(whose));

    /// <summary>It takes the place of a pass that is under way, and goes to the end of a file.</summary>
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
    /// FASTER cannot skip a part of its log, so it gets fillers. A filler is a piece of a large record of revision 1, which
    /// never has a record. So a start and a pass treat it like any piece whose record was compacted.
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
        // Nothing is left of what the compaction dropped that everything was trimmed to when the pass began; so its
        // tombstones delete nothing any more.
        tombstonesBelow = passTrimmed;
        if (IsErasing && !keptErasable)
        {
            erasure.Passed(passErases, passEnd);
        }

        keptErasable = false;
        Volatile.Write(ref passErases, 0);
    }

    /// <summary>
    /// A pass gives back nothing when nothing was trimmed since the last one began, unless it left tombstones that may
    /// go now.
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
            // Trimmed first: all that it dropped lies below the end that is read after it.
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

    /// <summary>Appends what is needed of a page again. Returns how many bytes that was.</summary>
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
            if (moving.Count == TurnRecords || turn >= TurnBytes)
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

        // The store closes, and the page must stay.
        closed |= damaged.Count > 0;
    }

    private void AppendMoving(IRecordOwner whose)
    {
        while (moving.Count > 0 && !closed)
        {
            whose.BetweenBatches(() =>
            {
                if (!reserve(TurnBytes + FasterRecordStore.MaxRecordBytes, FasterRecordStore.MaxRecordBytes))
                {
                    return;
                }

                // Not a stub whose record was repaired meanwhile.
                foreach (Moving record in moving.Where(one => addresses.Find(one.Key) == one.Address))
                {
                    append(record.Key, record.Stored.Span);
                }

                moving.Clear();
            });
            if (moving.Count > 0)
            {
                // The disk is full (S6). This work makes space, so it may use the last of it. Where there is none, it
                // waits here without the applier's lock, and delays no other thread.
                Thread.Sleep(SpaceRetryMilliseconds);
            }
        }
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

    /// <summary>False: the store closes.</summary>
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
    /// After a large compaction most is garbage, but nothing is urgent. So a step waits longer if there are writes. It
    /// stops waiting when they have filled a quarter of a page: they must not outrun it.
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
