using FASTER.core;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// One session for reads, used by one thread at a time. Up to 64 reads are in flight together; the caller waits outside
/// of FASTER's epoch.
/// Inside it is for moments only: a reader that is inside holds up checkpoints and new pages, and with them the
/// applier. So it leaves after <see cref="StayBytes"/> or one record.
/// </summary>
internal sealed class RecordReader : IDisposable
{
    /// <summary>Reads in flight together.</summary>
    public const int Width = 64;

    /// <summary>
    /// What is copied or asked for in one stay inside of FASTER. To leave and to enter again costs some ten
    /// nanoseconds.
    /// </summary>
    private const int StayBytes = 64 << 10;

    /// <summary>What is in flight together; FASTER keeps the buffers of it for good.</summary>
    private const int FlightBytes = 1 << 20;

    // Watchdog of N3: nothing ends for this long = the disk does not respond, and the replica ends itself. In waits of a
    // second: time in which the process was stopped counts for one.
    private const int TimeoutSeconds = 10;

    // While other reads end the disk is slow or busy, not hanging.
    private const int BusyTimeoutSeconds = 60;

    private readonly RecordErrors errors;
    private readonly RecordDevice device;
    private readonly ReaderGate? gate;
    private readonly RecordFunctions functions = new();
    private readonly ClientSession<StoredKey, SpanByte, long, FoundRecord, int, RecordFunctions> session;
    private readonly UnsafeContext<StoredKey, SpanByte, long, FoundRecord, int, RecordFunctions> context;
    private readonly ReadFlight flight = new();
    private int pending;

    /// <param name="store">Where the records are.</param>
    /// <param name="device">Its log.</param>
    /// <param name="errors">The store's.</param>
    /// <param name="gate">Null: the applier's own, which begins the checkpoints.</param>
    public RecordReader(FasterKV<StoredKey, SpanByte> store, RecordDevice device, RecordErrors errors, ReaderGate? gate)
    {
        this.errors = errors;
        this.device = device;
        this.gate = gate;
        session = store.For(functions).NewSession<RecordFunctions>();
        context = session.UnsafeContext;
    }

    /// <summary>For tests: how often it went inside of FASTER.</summary>
    internal long Stays { get; private set; }

    /// <summary>Reads up to <see cref="Width"/> keys; the results are valid until the next call.</summary>
    public ReadOnlySpan<FoundRecord> Read(ReadOnlySpan<RecordKey> keys)
    {
        pending = functions.Completed = 0;
        RecordDevice.Flight = flight;
        try
        {
            for (int slot = 0; slot < keys.Length; )
            {
                slot = ReadSome(keys, slot);
                if (flight.Bytes >= FlightBytes)
                {
                    AwaitPending();
                }
            }

            AwaitPending();
        }
        finally
        {
            RecordDevice.Flight = null;
        }

        return functions.Slots.AsSpan(0, keys.Length);
    }

    /// <summary>Reads one key, into the buffer if there is one and the record fits.</summary>
    public FoundRecord Read(RecordKey key, byte[]? buffer)
    {
        FoundRecord found = new() { Buffer = buffer };
        functions.Completed = 0;
        RecordDevice.Flight = flight;
        try
        {
            Status status = ReadOne(new StoredKey(key), ref found);
            if (!status.IsPending)
            {
                found.Found = status.Found;
                return found;
            }

            pending = 1;
            AwaitPending();
            found = functions.Slots[0];
            Clear(1);
            return found;
        }
        finally
        {
            RecordDevice.Flight = null;
        }
    }

    /// <summary>Forgets the arrays it returned.</summary>
    public void Clear(int count) => functions.Slots.AsSpan(0, count).Clear();

    /// <summary>For tests.</summary>
    internal void ActInside(Action act)
    {
        Enter();
        try
        {
            act();
        }
        finally
        {
            context.EndUnsafe();
        }
    }

    public void Dispose()
    {
        session.Dispose();
        flight.Dispose();
    }

    private void Enter()
    {
        gate?.Pass();
        Stays++;
        context.BeginUnsafe();
        Interlocked.MemoryBarrier();
    }

    private Status ReadOne(StoredKey key, ref FoundRecord found)
    {
        long input = 0;
        Enter();
        try
        {
            return context.Read(ref key, ref input, ref found, 0);
        }
        finally
        {
            context.EndUnsafe();
        }
    }

    /// <summary>One stay. Returns the first slot that is left.</summary>
    private int ReadSome(ReadOnlySpan<RecordKey> keys, int slot)
    {
        long input = 0,
            copied = 0,
            asked = flight.Bytes;
        Enter();
        try
        {
            while (slot < keys.Length && copied + flight.Bytes - asked < StayBytes)
            {
                StoredKey key = new(keys[slot]);
                FoundRecord found = default;
                Status status = context.Read(ref key, ref input, ref found, slot);
                if (status.IsPending)
                {
                    pending++;
                }
                else
                {
                    found.Found = status.Found;
                    functions.Slots[slot] = found;
                    copied += found.Length;
                }

                slot++;
            }
        }
        finally
        {
            context.EndUnsafe();
        }

        return slot;
    }

    private void AwaitPending()
    {
        // A read needs two rounds, and one more per key that shares its hash. More than that means a damaged record.
        for (int rounds = 0; functions.Completed < pending; rounds++)
        {
            errors.ThrowIfAny();
            if (!Arrives() || rounds > 64 + (16 * pending))
            {
                errors.Report(new IOException($"a read of {pending} records did not end"));
                continue;
            }

            flight.Arrived.Reset();
            Enter();
            try
            {
                context.CompletePending(false);
            }
            finally
            {
                context.EndUnsafe();
            }
        }

        flight.Land();
    }

    /// <summary>False: the disk or FASTER hangs.</summary>
    private bool Arrives()
    {
        long ended = device.ReadsEnded;
        for (int waited = 0, silent = 0; !flight.Arrived.Wait(1000); waited++)
        {
            errors.ThrowIfAny();
            silent = device.ReadsEnded == ended ? silent + 1 : 0;
            ended = device.ReadsEnded;
            if (silent >= TimeoutSeconds || waited >= BusyTimeoutSeconds)
            {
                return false;
            }
        }

        return true;
    }
}
