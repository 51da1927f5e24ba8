using FASTER.core;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Records in FASTER, used only as an append-only log with a hash index: each record is written once under its
/// revision, never updated, never deleted by FASTER, and order lives in <see cref="KeyIndex"/>. The reasons are in
/// docs/decisions.
/// </summary>
/// <remarks>
/// The bytes of a record are in <see cref="RecordLogScan"/>. What survives the process is the newest checkpoint
/// (<see cref="RecordCheckpoints"/>): the rest is replayed from the replicated log.
/// </remarks>
internal sealed class FasterRecordStore : IRecordStore
{
    /// <summary>
    /// Largest record that FASTER gets, because it must fit into a page. A larger one is stored in pieces.
    /// </summary>
    public const int MaxRecordBytes = RecordPieces.MaxWholeBytes;

    /// <summary>The record files are <c>hlog.log.0, .1, …</c></summary>
    public const string FileName = "hlog.log";

    private readonly int closeMilliseconds;
    private readonly RecordErrors errors;
    private readonly RecordDevice device;
    private readonly FasterKV<StoredKey, SpanByte> store;
    private readonly RecordWriter writer;
    private readonly ReaderGate gate = new();
    private readonly RecordReaderPool readers;
    private readonly RecordReader writerReader;
    private readonly VerifiedReads reads;
    private readonly RecordCheckpoints? checkpoints;
    private readonly RecordReclaim? reclaim;
    private volatile bool closed;
    private volatile bool writing;

    private FasterRecordStore(
        string directory,
        RecordStoreOptions options,
        Action<Exception>? onError,
        CheckpointTarget? target,
        CheckpointFile? from
    )
    {
        closeMilliseconds = options.CloseMilliseconds;
        errors = new(onError);
        device = new(Path.Combine(directory, FileName), options, errors);
        FasterCommits commits = new();
        store = new(
            new FasterKVSettings<StoredKey, SpanByte>
            {
                LogDevice = device,
                CheckpointManager = commits,
                IndexSize = options.IndexBytes,
                MemorySize = options.MemoryBytes,
                PageSize = options.PageBytes,
                SegmentSize = options.SegmentBytes,
                MutableFraction = 0.1,
                ConcurrencyControlMode = ConcurrencyControlMode.None,
                RemoveOutdatedCheckpoints = false,
                TryRecoverLatest = false,
            }
        );
        try
        {
            if (from is not null)
            {
                Recover(commits, from);
            }
        }
        catch
        {
            store.Dispose();
            device.Dispose();
            throw;
        }

        device.Reserve.BeginAt(store.Log.TailAddress);
        writer = new(store, errors);
        readers = new(store, device, errors, gate);
        writerReader = new(store, device, errors, null);
        if (target is not null)
        {
            checkpoints = new(store, device, commits, errors, gate, target, options.FenceMilliseconds)
            {
                DurableEnd = from is null ? 0 : store.Log.TailAddress,
            };
            reclaim = new(store, device, checkpoints, errors, writer.AppendAgain, (bytes, largest) =>
                TryReserve(bytes, largest, out _)
            );
        }

        reads = new(device.FileName, errors, readers);
        WriterReads = new VerifiedReads(device.FileName, errors, readers, writerReader);
    }

    public IRecordReads WriterReads { get; }

    /// <inheritdoc/>
    /// <remarks>Files that the checkpoint before still needs count until they are deleted.</remarks>
    public long SizeBytes => store.Log.TailAddress - device.Files.FirstAddress;

    public bool WantsCheckpoint => reclaim is { WantsCheckpoint: true };

    /// <inheritdoc/>
    /// <remarks>
    /// FASTER's header, the key, the length, the checksum, and what rounding up to eight adds on average.
    /// </remarks>
    public int RecordOverheadBytes => 8 + 16 + 4 + RecordFunctions.ChecksumBytes + 4;

    internal RecordDevice Device => device;

    /// <summary>Gives space back; null without checkpoints.</summary>
    internal RecordReclaim? Reclaimer => reclaim;

    /// <summary>For tests: a checkpoint begins, and readers wait.</summary>
    internal bool HoldsReaders => gate.IsClosed;

    /// <summary>Where the log begins.</summary>
    internal long BeginAddress => store.Log.BeginAddress;

    /// <summary>
    /// Empties the directory and opens a store in it. <paramref name="onError"/> is called once, from any thread, when
    /// the store fails for good. Without a target it takes no checkpoints.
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
    /// Opens the store as it was at a checkpoint; every record of it is verified, and shown to the rebuild, before
    /// FASTER sees any.
    /// </summary>
    /// <exception cref="CheckpointDamagedException">The record files are not what the checkpoint was taken
    /// of.</exception>
    public static FasterRecordStore Recover(
        string directory,
        RecordStoreOptions options,
        Action<Exception>? onError,
        CheckpointTarget target,
        CheckpointFile from,
        string fromPath,
        IRecordRebuild rebuild
    )
    {
        RecordStoreOptions same = new()
        {
            IndexBytes = options.IndexBytes,
            MemoryBytes = options.MemoryBytes,
            PageBytes = from.PageBytes,
            SegmentBytes = from.SegmentBytes,
            FenceMilliseconds = options.FenceMilliseconds,
            CloseMilliseconds = options.CloseMilliseconds,
            BeforeAllocate = options.BeforeAllocate,
        };
        string path = Path.Combine(directory, FileName);
        new RecordLogScan(path, from.PageBytes, from.SegmentBytes, LogExtent.Of(fromPath, from.Log)).Run(rebuild);
        rebuild.Finish();
        return new(directory, same, onError, target, from);
    }

    private void Recover(FasterCommits commits, CheckpointFile from)
    {
        LogExtent extent = LogExtent.Of(device.FileName, from.Log);
        if (extent.End == extent.Begin && extent.End == store.Log.TailAddress)
        {
            return;
        }

        device.Visible = (extent.Begin, extent.End);
        try
        {
            store.Recover(Guid.Empty, commits.Offer(from.Log));
        }
        catch (FasterException) when (errors.Any)
        {
            // What the device met says more than what FASTER made of it: whether it is damage is decided by that.
            errors.ThrowIfAny();
        }

        device.Visible = (0, long.MaxValue);
        errors.ThrowIfAny();
        if (store.Log.TailAddress != extent.End || store.Log.BeginAddress != extent.Begin)
        {
            throw new CheckpointDamagedException(
                device.FileName,
                0,
                $"FASTER recovers [{store.Log.BeginAddress}, {store.Log.TailAddress}) of {extent}"
            );
        }
    }

    /// <inheritdoc/>
    /// <remarks>Pages are written whole, and the end of one that the next record did not fit into is lost.</remarks>
    public bool TryReserve(long bytes, long largest, out string? obstacle)
    {
        errors.ThrowIfAny();
        largest = Math.Min(largest, MaxRecordBytes + RecordOverheadBytes);
        long pages = 1 + (bytes / (device.PageBytes - largest));
        return device.Reserve.TryAllocate(store.Log.TailAddress + bytes + (pages * largest), out obstacle);
    }

    public void Append(RecordKey key, ReadOnlySpan<byte> record, long appliedIndex) =>
        writer.Append(key, record, appliedIndex);

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record) => reads.TryRead(key, out record);

    public bool TryRead(RecordKey key, byte[] buffer, out ReadOnlyMemory<byte> record) =>
        reads.TryRead(key, buffer, out record);

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results) =>
        reads.ReadMany(keys, results);

    public bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed)
    {
        errors.ThrowIfAny();
        return checkpoints is not null && checkpoints.Begin(writer.Session, state, completed);
    }

    /// <summary>For tests: does something as a reader that is inside of FASTER meanwhile.</summary>
    internal void ActInside(Action act)
    {
        RecordReader reader = readers.Rent();
        reader.ActInside(act);
        readers.Return(reader);
    }

    /// <summary>For tests: how often a read of some records goes inside of FASTER.</summary>
    internal long CountStays(ReadOnlySpan<RecordKey> keys)
    {
        RecordReader reader = readers.Rent();
        long before = reader.Stays;
        reader.Read(keys);
        long stays = reader.Stays - before;
        readers.Return(reader);
        return stays;
    }

    /// <summary>Waits until no checkpoint is under way. False: it takes longer.</summary>
    public bool AwaitCheckpoint(long untilTicks) => checkpoints is null || checkpoints.Await(untilTicks);

    public void Reclaim(IRecordOwner owner) => reclaim?.Consider(owner);

    public void Remove(RecordKey key)
    {
        // The index is the only authority on what is live; FASTER's own deletes are not used. The bytes go when their
        // page is given back (RecordReclaim).
    }

    /// <summary>
    /// Waits a moment for who reads; from now on a read throws Stopped. If one of them, or the disk, does not end,
    /// everything stays as it is until the process ends:
    /// memory that FASTER still uses must not be freed, and its calls do not come back from a store that is gone.
    /// </summary>
    public void Dispose() => Close();

    /// <inheritdoc cref="Dispose"/>
    /// <returns>False: a thread hangs in the disk and may still write there.</returns>
    public bool Close()
    {
        if (closed)
        {
            return !writing;
        }

        errors.Close();
        closed = true;
        long until = Environment.TickCount64 + closeMilliseconds;
        bool read = readers.Close(until);

        // What writes ends in any case: a page that is being written belongs to the store, and the directory to the
        // next who opens it.
        writing = !(reclaim?.Close(until) ?? true) | !(checkpoints?.Close(until) ?? true) | !device.StopWriting(until);
        if (writing || !read || !device.Stop(until))
        {
            return !writing;
        }

        if (store.SystemState.Phase != Phase.REST)
        {
            // A checkpoint that did not end: the next step of a session, its end too, would go on with it, on a device
            // that is gone.
            return true;
        }

        if (!errors.Any)
        {
            writerReader.Dispose();
        }

        writer.Dispose();
        store.Dispose();
        return true;
    }
}
