using Loom.Store.Mvcc;
using Loom.Store.Repair;

namespace Loom.Store.Storage;

/// <summary>
/// Runs a store's <see cref="RecordRepair"/> in the background, and lets the threads that find damage wait for the
/// result.
/// </summary>
/// <remarks>
/// One thread fetches copies and another writes them, because the applier may wait for a copy while it holds the lock
/// that the write needs. A store without damage starts neither thread.
/// </remarks>
internal sealed class RepairThreads(
    RecordRepair repair,
    RecordAddresses addresses,
    RecordFiles files,
    RecordErrors errors
)
{
    /// <summary>
    /// How long a read waits for a repair. A repair takes a few seconds, unless the disk or each of many members is
    /// slow.
    /// </summary>
    private const int MaxWaitMilliseconds = 15_000;

    private readonly RecordThreads fetcher = new("loom-records-fetch", 1, errors);
    private readonly RecordThreads writer = new("loom-records-repair", 1, errors);
    private readonly object signal = new();
    private bool isFetching;
    private bool isWriting;
    private bool isAsked;
    private bool closed;

    private static long Now => Environment.TickCount64;

    /// <summary>Queues a damaged record for repair, and returns its entry at once.</summary>
    public DamagedRecord Note(RecordKey at, long address, bool isAwaited = false)
    {
        DamagedRecord record = repair.Note(at, files.Describe(address), Now, () => addresses.Find(at) != address);
        record.IsAwaited |= isAwaited;
        lock (signal)
        {
            isAsked |= record.Stage == DamageStage.Wanted;
            Monitor.PulseAll(signal);
            if (!isFetching && !closed)
            {
                isFetching = true;
                fetcher.Post(Fetch);
            }
        }

        return record;
    }

    /// <summary>
    /// Queues a damaged record for repair, but first waits while the queue is full. The store's own threads use it,
    /// because they may find millions of such records.
    /// </summary>
    public DamagedRecord NoteWhenRoom(RecordKey at, long address)
    {
        while (repair.IsFull && Wait(1000)) { }

        return Note(at, address);
    }

    /// <summary>
    /// Queues a damaged record for repair, and blocks until a good copy is found or the search has failed.
    /// </summary>
    /// <returns>The copy, or else the record's stub. The result is empty if compaction has dropped the record. It is
    /// null if the record has moved to another address, so that the caller must read it again.</returns>
    /// <exception cref="LoomException">Corruption: there is neither a copy nor a stub.</exception>
    public ReadOnlyMemory<byte>? Read(RecordKey at, long address)
    {
        DamagedRecord record = Note(at, address, isAwaited: true);
        lock (signal)
        {
            for (long until = Now + MaxWaitMilliseconds; record.Stage == DamageStage.Wanted && Now < until; Wait(100))
            {
                errors.ThrowIfEnded();
            }
        }

        return record.Stage switch
        {
            DamageStage.Fetched => record.Copy,
            DamageStage.Needless => ReadOnlyMemory<byte>.Empty,
            DamageStage.Moved => default(ReadOnlyMemory<byte>?),
            _ => record.Stub ?? throw Unknown(record),
        };
    }

    /// <summary>
    /// Waits until the repair has made progress, or the time has passed. Returns false if the store closes.
    /// </summary>
    public bool Wait(long milliseconds)
    {
        lock (signal)
        {
            if (!closed)
            {
                Monitor.Wait(signal, (int)Math.Max(0, milliseconds));
            }

            return !closed;
        }
    }

    /// <summary>
    /// Stops the threads that fetch and write copies of damaged records. Returns false if a write still hangs in the
    /// disk at the deadline. It does not wait for the fetching thread, which writes nothing.
    /// </summary>
    public bool Close(long untilTicks)
    {
        lock (signal)
        {
            closed = true;
            Monitor.PulseAll(signal);
        }

        _ = fetcher.Stop(0);
        return writer.Stop(untilTicks);
    }

    private static LoomException Unknown(DamagedRecord record) =>
        record.Key is { } key
            ? RecordStub.ValueLost(record.At, key)
            : new(LoomErrorCode.Corruption, $"A record in {record.Place} is damaged, and not repaired yet. Try again.");

    private void Fetch()
    {
        while (AwaitWork())
        {
            repair.Fetch(static () => Now);
            lock (signal)
            {
                Monitor.PulseAll(signal);
                if (!isWriting && !closed)
                {
                    isWriting = true;
                    writer.Post(Write);
                }
            }
        }
    }

    /// <summary>
    /// Waits until a record is due for another fetch. Returns false if no damaged record is left, or the store closes.
    /// </summary>
    private bool AwaitWork()
    {
        lock (signal)
        {
            long? due;
            while ((due = repair.DueAt) > Now && !isAsked && Wait(due.Value - Now)) { }

            isAsked = false;
            return isFetching = due is not null && !closed;
        }
    }

    private void Write()
    {
        lock (signal)
        {
            isWriting = false;
        }

        repair.Write();
        lock (signal)
        {
            Monitor.PulseAll(signal);
        }
    }
}
