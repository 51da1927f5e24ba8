using FASTER.core;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Repair;

namespace Loom.Store.Storage;

/// <summary>
/// Stores the versions of keys (records) on disk, in the append-only hybrid log of FASTER. Each record is written once
/// under its revision, is never updated, and is never deleted by FASTER. <see cref="RecordAddresses"/> finds a record
/// by its revision, and <see cref="KeyIndex"/> keeps the order of the keys. Decision 0005 has the reasons.
/// </summary>
/// <remarks>
/// <see cref="LoggedRecord"/> describes the bytes of a record. Only the newest checkpoint survives the process
/// (<see cref="RecordCheckpoints"/>). Later writes are replayed from the replicated log.
/// </remarks>
internal sealed class FasterRecordStore : IRecordStore, IStoredRecords
{
    /// <summary>
    /// The largest record that is stored whole, in bytes. A record must fit into one of FASTER's pages, so a larger one
    /// is stored in pieces.
    /// </summary>
    public const int MaxRecordBytes = RecordPieces.MaxWholeBytes;

    /// <summary>
    /// The base name of the record files, which are called <c>hlog.log.0</c>, <c>hlog.log.1</c> and so on.
    /// </summary>
    public const string FileName = "hlog.log";

    // FASTER's hash table can be tiny, because all keys have the same hash (see OneHash).
    private const long LeastIndexBytes = 4096;

    private readonly RecordStoreOptions options;
    private readonly RecordErrors errors;
    private readonly RecordDevice device;
    private readonly FasterKV<StoredKey, SpanByte> store;
    private readonly RecordAddresses addresses;
    private readonly MemoryPages memory;
    private readonly DiskReads disk;
    private readonly VerifiedReads reads;
    private readonly RecordWriter writer;
    private readonly HintFiles hints;
    private readonly RecordRepair repair;
    private readonly RepairThreads repairs;
    private readonly RecordScrub scrub;
    private readonly RecordCheckpoints? checkpoints;
    private readonly RecordReclaim? reclaim;
    private readonly RecordFileCheck? fileCheck;
    private volatile bool closed;
    private volatile bool writing;
    private volatile bool hasRewritten;

    private FasterRecordStore(
        string directory,
        RecordStoreOptions options,
        Action<Exception>? onError,
        CheckpointTarget? target,
        Recovered? from
    )
    {
        this.options = options;
        errors = new(onError);
        hints = new(directory, (int)options.SegmentBytes);
        hints.CutFrom(from is { Load.HasWrongHints: false } ? from.Load.Extent.End : 0);
        device = new(Path.Combine(directory, FileName), options, errors);
        FasterCommits commits = new();
        store = new(Settings(commits));
        GivenBackBytes = ClearedPages.GiveBack(store, device.PageBytes);
        memory = new(store.Log, device.PageBytes);
        addresses = from?.Load.Addresses ?? new(device.PageBytes) { Begin = store.Log.BeginAddress };
        if (from is not null)
        {
            Recover(commits, from);
        }

        device.Reserve.BeginAt(store.Log.TailAddress);
        repair = new(this, options.Sources, options.Log);
        repairs = new(repair, addresses, device.Files, errors);
        scrub = new(device, hints, () => checkpoints?.Durable.End ?? 0, addresses, repairs, options, errors);
        disk = new(device.Files, device.PageBytes, device.SegmentBytes, errors);
        reads = new(addresses, memory, disk, errors, Repair);
        writer = new(NewSession(), addresses, reads, errors);
        if (target is not null)
        {
            checkpoints = new(store, device, commits, errors, NewSession(), target, options.FenceMilliseconds)
            {
                Durable = from?.Load.Extent ?? default,
                Ended = scrub.Consider,
            };
            reclaim = new(
                store,
                device,
                addresses,
                repairs,
                checkpoints,
                options,
                errors,
                writer.AppendStored,
                (bytes, largest) => TryReserve(bytes, largest, out _)
            );
            fileCheck = new(device, target, options.Log, () => hasRewritten = true);
            scrub.Consider();
        }

        foreach (RecordKey at in from?.Damaged.TakeWhile(_ => !repair.IsFull) ?? [])
        {
            Note(at, addresses.Find(at));
        }
    }

    public DamageReport Damage => repair.Report;

    RecordRepair IStoredRecords.Repair => repair;

    /// <inheritdoc/>
    /// <remarks>Files that the previous checkpoint still needs count until they are deleted.</remarks>
    public long SizeBytes => store.Log.TailAddress - device.Files.FirstAddress;

    /// <inheritdoc/>
    /// <remarks>It throws if the store has failed, so that the member stops even while nothing is written.</remarks>
    public bool WantsCheckpoint
    {
        get
        {
            errors.ThrowIfAny();
            return hasRewritten || reclaim is { WantsCheckpoint: true };
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// The sum is FASTER's header, the key, the length, the checksum, and the average padding to a multiple of eight.
    /// </remarks>
    public int RecordOverheadBytes => 8 + 16 + 4 + LoggedRecord.ChecksumBytes + 4;

    /// <summary>For tests: the bytes of memory that <see cref="ClearedPages"/> has released.</summary>
    internal long GivenBackBytes { get; }

    internal RecordDevice Device => device;

    /// <summary>The part that reclaims disk space, or null if this store takes no checkpoints.</summary>
    internal RecordReclaim? Reclaimer => reclaim;

    internal DiskReads Disk => disk;

    internal RecordScrub Scrub => scrub;

    internal RecordErrors Errors => errors;

    /// <summary>The first address of the record log that is still in use.</summary>
    internal long BeginAddress => addresses.Begin;

    /// <summary>
    /// Empties the directory and opens a new store in it. <paramref name="onError"/> is called once, from any thread,
    /// when the store fails for good. Without a <paramref name="target"/>, the store takes no checkpoints.
    /// </summary>
    public static FasterRecordStore Open(
        string directory,
        RecordStoreOptions? options = null,
        Action<Exception>? onError = null,
        CheckpointTarget? target = null
    )
    {
        options ??= new();
        if (options.PageBytes < 2 * MaxRecordBytes)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                $"A page of {options.PageBytes} bytes cannot hold a record of {MaxRecordBytes}. Set the page size to {2 * MaxRecordBytes} or more."
            );
        }

        Posix.CreatePrivateDirectory(directory);
        KeptSpace.Empty(Path.Combine(directory, FileName), options.SegmentBytes);
        return new(directory, options, onError, target, null);
    }

    /// <summary>
    /// Opens the store as it was at a checkpoint. Damaged records are repaired while it runs.
    /// </summary>
    /// <exception cref="LoomException">Corruption: the record files do not match the checkpoint. Or a record at or
    /// after the address <paramref name="intactFrom"/> is damaged, which a replay of the Raft log can write
    /// again.</exception>
    public static FasterRecordStore Recover(
        string directory,
        RecordStoreOptions options,
        Action<Exception>? onError,
        CheckpointTarget target,
        CheckpointFile from,
        string fromPath,
        Func<IRecordRebuild> rebuild,
        long intactFrom
    )
    {
        RecordLoad load = new(directory, from, fromPath, rebuild);

        // Verify only the newest records. Reading all files would take time in proportion to the state, so the scrub
        // verifies the older ones later.
        List<RecordKey> stubs = [];
        List<RecordKey> damaged = load.FindDamaged(load.Extent.Hot, stubs);
        if (damaged.Select(load.Addresses.Find).FirstOrDefault(address => address >= intactFrom) is > 0 and long place)
        {
            throw new LoomException(LoomErrorCode.Corruption, $"A record is damaged in {load.Scan.Describe(place)}.");
        }

        Recovered found = new(from.Log, load, [.. damaged, .. stubs]);
        RecordStoreOptions same = options with { PageBytes = from.PageBytes, SegmentBytes = from.SegmentBytes };
        return new(directory, same, onError, target, found);
    }

    private FasterKVSettings<StoredKey, SpanByte> Settings(FasterCommits commits) =>
        new()
        {
            LogDevice = device,
            CheckpointManager = commits,
            EqualityComparer = new OneHash(),
            IndexSize = LeastIndexBytes,
            MemorySize = options.MemoryBytes,
            PageSize = options.PageBytes,
            SegmentSize = options.SegmentBytes,
            MutableFraction = 0.1,
            ConcurrencyControlMode = ConcurrencyControlMode.None,
            RemoveOutdatedCheckpoints = false,
            TryRecoverLatest = false,
        };

    private RecordSession NewSession() => store.For(new RecordFunctions(memory)).NewSession<RecordFunctions>();

    private void Recover(FasterCommits commits, Recovered from)
    {
        try
        {
            LogExtent extent = from.Load.Extent;
            RecordLogScan scan = from.Load.Scan;
            Recover(commits, from.Log, extent.Hot, extent.End);
            for (long at = Math.Max(extent.Hot, store.Log.HeadAddress); at < extent.End; at = scan.EndOfPage(at))
            {
                scan.Read(at, memory.Between(at, Math.Min(extent.End, scan.EndOfPage(at))));
            }
        }
        catch
        {
            store.Dispose();
            device.Dispose();
            throw;
        }
    }

    private void Recover(FasterCommits commits, byte[] log, long begin, long end)
    {
        if (end == begin && end == store.Log.TailAddress)
        {
            return;
        }

        device.OnPageRead = memory.Locate;
        store.Recover(Guid.Empty, commits.Offer(log, begin));
        errors.ThrowIfAny();
        if (store.Log.TailAddress != end || store.Log.BeginAddress != begin)
        {
            throw new CheckpointDamagedException(
                device.FileName,
                0,
                $"FASTER recovers [{store.Log.BeginAddress}, {store.Log.TailAddress}) of [{begin}, {end})"
            );
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// It reserves more than the records take, because pages are written whole, and the end of a page is wasted if the
    /// next record does not fit.
    /// </remarks>
    public bool TryReserve(long bytes, long largest, out string? obstacle)
    {
        errors.ThrowIfAny();
        largest = Math.Min(largest, MaxRecordBytes + RecordOverheadBytes);
        long pages = 1 + (bytes / (device.PageBytes - largest));
        return device.Reserve.TryAllocate(store.Log.TailAddress + bytes + (pages * largest), out obstacle);
    }

    public void Append(RecordKey key, ReadOnlySpan<byte> record) => writer.Append(key, record);

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => reads.TryRead(key, out record);

    public bool TryRead(RecordKey key, byte[] buffer, out ReadOnlyMemory<byte> record) =>
        reads.TryRead(key, buffer, out record);

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results) =>
        reads.ReadMany(keys, results);

    public bool ReadEach(ReadOnlySpan<RecordKey> keys, byte[] buffer, Func<int, ReadOnlyMemory<byte>, bool> take) =>
        reads.ReadEach(keys, buffer, take);

    public long PlaceOf(RecordKey key) => addresses.Find(key);

    public ReadOnlyMemory<byte> Read(RecordKey key, long place, RecordWindow window) => reads.Read(key, place, window);

    public bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed)
    {
        errors.ThrowIfAny();
        bool hasBegun = checkpoints?.Begin(writer.Session, addresses.Begin, state, completed) ?? false;
        hasRewritten &= !hasBegun;
        return hasBegun;
    }

    /// <summary>
    /// For tests: runs an action while this thread is inside FASTER, so that no checkpoint can start meanwhile.
    /// </summary>
    internal void ActInside(Action act)
    {
        using RecordSession session = NewSession();
        session.UnsafeContext.BeginUnsafe();
        act();
        session.UnsafeContext.EndUnsafe();
    }

    /// <summary>
    /// Waits until no checkpoint is under way. Returns false if one still is at the deadline, which is a value of
    /// <see cref="Environment.TickCount64"/>.
    /// </summary>
    public bool AwaitCheckpoint(long untilTicks) => checkpoints is null || checkpoints.Await(untilTicks);

    public void Maintain(IRecordOwner owner)
    {
        repair.Owner = owner;
        reclaim?.Consider(owner);
    }

    /// <inheritdoc/>
    /// <remarks>It also deletes the old hint files, because they hold the names of keys.</remarks>
    public bool TryErase(long revision)
    {
        if (reclaim?.TryErase(revision) == false)
        {
            return false;
        }

        try
        {
            hints.DeleteBelow(device.Files.FirstAddress);
            return RecordFiles
                .SegmentsOf(device.FileName)
                .TrueForAll(file => (long)file * device.SegmentBytes >= device.Files.FirstAddress);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A snapshot may have replaced this store. The caller asks again.
            return false;
        }
    }

    public void CheckFiles() => fileCheck?.Begin();

    bool IStoredRecords.TryReadIntact(RecordKey at, out ReadOnlyMemory<byte> stored)
    {
        long address = addresses.Find(at);
        bool isIntact = reads.TryReadIntact(at, out stored);
        if (!isIntact && address != 0 && !repair.IsFull)
        {
            Note(at, address);
        }

        return isIntact;
    }

    Dictionary<RecordKey, byte[]> IStoredRecords.Describe(IReadOnlyList<RecordKey> records)
    {
        try
        {
            return hints.Describe(records, addresses);
        }
        catch (Exception e) when (OpenProblem.Of(e) is not null)
        {
            // The next round of the repair asks again.
            return [];
        }
    }

    bool IStoredRecords.TryRewrite(RecordKey at, ReadOnlySpan<byte> stored)
    {
        errors.ThrowIfEnded();
        if (addresses.Find(at) == 0)
        {
            return true;
        }

        if (!TryReserve(stored.Length + RecordOverheadBytes, stored.Length + RecordOverheadBytes, out _))
        {
            return false;
        }

        writer.AppendStored(at, stored);
        hasRewritten = checkpoints is not null;
        return true;
    }

    void IStoredRecords.Forget(RecordKey at) => addresses.Forget(at);

    private void Note(RecordKey at, long address)
    {
        scrub.Hasten();
        repairs.Note(at, address);
    }

    internal ReadOnlyMemory<byte>? Repair(RecordKey at, long address)
    {
        scrub.Hasten();
        return repairs.Read(at, address);
    }

    /// <summary>
    /// Closes the store, after which reads fail with Stopped. If a thread hangs in the disk, FASTER and the files stay
    /// open until the process ends, because a call into a disposed FASTER store would never return.
    /// </summary>
    public void Dispose() => Close();

    /// <inheritdoc cref="Dispose"/>
    /// <returns>False if a thread hangs in the disk, and may still write to the directory.</returns>
    public bool Close()
    {
        if (closed)
        {
            return !writing;
        }

        errors.Close();
        closed = true;
        long until = Environment.TickCount64 + options.CloseMilliseconds;

        // Stop every writer, even if another one hangs. A page that is being written is memory of this store, and the
        // directory will belong to the next store that opens it.
        writing =
            !repairs.Close(until)
            | !(reclaim?.Close(until) ?? true)
            | !(checkpoints?.Close(until) ?? true)
            | !scrub.Close(until)
            | !device.StopWriting(until);
        if (writing || !disk.Stop(until) || !device.Stop(until))
        {
            return !writing;
        }

        if (store.SystemState.Phase != Phase.REST)
        {
            // A checkpoint has not finished. The next step of a session, even its disposal, would continue that
            // checkpoint on a device that is closed.
            return true;
        }

        writer.Dispose();
        store.Dispose();
        return true;
    }

    /// <summary>
    /// What a start has loaded from a checkpoint: FASTER's metadata, the addresses of the records, and the records that
    /// need repair.
    /// </summary>
    private sealed record Recovered(byte[] Log, RecordLoad Load, List<RecordKey> Damaged);
}
