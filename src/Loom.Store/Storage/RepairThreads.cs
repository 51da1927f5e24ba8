using Loom.Store.Mvcc;
using Loom.Store.Repair;

namespace Loom.Store.Storage;

/// <summary>
/// Drives the repair of a store, and lets the finders of damage wait for it. One thread fetches and another writes:
/// the applier may wait for a copy while it holds the lock that the write needs. A store without damage has neither.
/// </summary>
internal sealed class RepairThreads(
    RecordRepair repair,
    RecordAddresses addresses,
    RecordFiles files,
    RecordErrors errors
)
{
    /// <summary>A record is settled in some seconds, unless the disk or each of many members is slow.</summary>
    private const int MaxWaitMilliseconds = 15_000;

    private readonly RecordThreads fetcher = new("loom-records-fetch", 1, errors);
    private readonly RecordThreads writer = new("loom-records-repair", 1, errors);
    private readonly object signal = new();
    private bool isFetching;
    private bool isWriting;
    private bool isAsked;
    private bool closed;

    private static long Now => Environment.TickCount64;

    /// <summary>Returns at once.</summary>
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

    /// <summary>For the threads of the store, which may find millions: waits while too many are noted.</summary>
    public DamagedRecord NoteWhenRoom(RecordKey at, long address)
    {
        while (repair.IsFull && Wait(1000)) { }

        return Note(at, address);
    }

    /// <summary>Waits for a copy. Without one it gives the stub; it gives nothing of a record that compaction has dropped.</summary>
    /// <returns>Null: the record has another address by now.</returns>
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

    /// <summary>Returns when the repair has gone on, or after a time. False: the store closes.</summary>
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

    /// <summary>False: a write hangs in the disk. The fetching thread writes nothing, so it need not end first.</summary>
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

    /// <summary>False: nothing is damaged any more, or the store closes.</summary>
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
