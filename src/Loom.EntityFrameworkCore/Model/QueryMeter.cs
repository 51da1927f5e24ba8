using System.Diagnostics;
using System.Globalization;
using Loom.Store.Reads;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>
/// Bounds the memory and the time of one statement. A statement runs in the process of a voter, which it must never end.
/// </summary>
/// <remarks>One thread at a time may use it.</remarks>
internal sealed class QueryMeter(CommandLimits limits) : IDisposable
{
    /// <summary>Memory is taken from the pool of the process in steps, so that small statements never touch it.</summary>
    private const long StepBytes = 64 << 10;

    private const int TicksPerCheck = 128;

    private const int RowsPerSlice = 50_000;
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(25);
    private static long bytesOfAll;

    private Reservation? reservation;
    private long held;
    private int ticks;
    private long startedAt = Stopwatch.GetTimestamp();
    private long sliceStartedAt;
    private Pace pace = Pace.Unwatched;

    private enum Pace
    {
        Unwatched,
        Short,
        Long,
    }

    /// <summary>The memory that all statements of this process may hold together.</summary>
    public static long MaxBytesOfAll { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4;

    public static long DefaultMaxBytes { get; } = Math.Min(1L << 30, MaxBytesOfAll / 2);

    /// <summary>The memory that it may hold.</summary>
    public long MaxBytes => limits.MaxBytes;

    /// <summary>Whether the statement has gone on for longer than a thread of the pool may.</summary>
    /// <remarks>Work that is close to that limit stays long, or every other run would start twice.</remarks>
    public bool WasLong
    {
        get => field || (pace == Pace.Long && Stopwatch.GetElapsedTime(sliceStartedAt) > Slice / 4);
        private set;
    }

    /// <summary>The token of the present call. A reader gets another with each call.</summary>
    public CancellationToken Token { get; set; } = limits.Token;

    /// <summary>Begins a piece of work on the caller's thread, which ends with <see cref="LongWorkException"/> if it lasts.</summary>
    public void BeginShort() => Begin(Pace.Short);

    /// <summary>Begins a piece of work on a thread of <see cref="LongReads"/>.</summary>
    public void BeginLong()
    {
        Begin(Pace.Long);
        WasLong = false;
    }

    /// <summary>Restarts the timeout, which counts for each call of the application.</summary>
    public void RestartTimeout() => startedAt = Stopwatch.GetTimestamp();

    /// <summary>Notes the work on one row. It throws if the statement must end.</summary>
    public void Tick(int rows = 1)
    {
        ticks += rows;
        if (ticks >= TicksPerCheck)
        {
            ticks = 0;
            Check();
        }
    }

    /// <summary>Announces the work on many rows. If that is too much for the caller's thread, the statement moves now.</summary>
    public void Expect(long rows)
    {
        WasLong |= rows > RowsPerSlice;
        if (rows > RowsPerSlice && pace == Pace.Short)
        {
            throw new LongWorkException();
        }
    }

    /// <summary>Notes that the statement holds more memory, and throws if that is too much.</summary>
    public void Hold(long bytes)
    {
        held += bytes;
        if (held > limits.MaxBytes)
        {
            throw new LoomDbException(
                LoomSqlStates.OutOfMemory,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The statement or its transaction needs more than {limits.MaxBytes / 1048576.0:0.#} MiB to sort, group, join or change its rows. Nothing was applied. Narrow it with Where or Take, add an index for its join or its order, or raise the limit with UseLoom(store, loom => loom.MaxQueryBytes(...))."
                )
            );
        }

        if (held > StepBytes + (reservation?.Bytes ?? 0))
        {
            (reservation ??= new()).Resize(held);
        }
    }

    /// <summary>Holds memory that only saves time, if that leaves most of it to the work which needs it.</summary>
    public bool TryHoldSpare(long bytes)
    {
        bool fits = held + bytes <= limits.MaxBytes / 4 && Volatile.Read(ref bytesOfAll) + bytes <= MaxBytesOfAll / 4;
        if (fits)
        {
            Hold(bytes);
        }

        return fits;
    }

    /// <summary>Holds more memory or less, for a holder that continues after a refusal. That changes nothing.</summary>
    public void Change(long bytes)
    {
        if (bytes <= 0)
        {
            Release(-bytes);
            return;
        }

        try
        {
            Hold(bytes);
        }
        catch (LoomDbException)
        {
            Release(bytes);
            throw;
        }
    }

    public void Release(long bytes)
    {
        held -= bytes;
        if (reservation is not null && reservation.Bytes > held + StepBytes)
        {
            reservation.Resize(Math.Max(0, held));
        }
    }

    /// <summary>Releases all memory. The meter can then serve another attempt of the statement.</summary>
    public void Dispose()
    {
        held = 0;
        reservation?.Resize(0);
    }

    private void Begin(Pace next)
    {
        pace = next;
        sliceStartedAt = Stopwatch.GetTimestamp();
    }

    private void Check()
    {
        Token.ThrowIfCancellationRequested();
        if (Stopwatch.GetElapsedTime(startedAt) > limits.Timeout)
        {
            throw new LoomDbException(
                LoomSqlStates.QueryCanceled,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The statement has run for more than {limits.Timeout.TotalSeconds:0} s. Nothing was applied. ToQueryString() shows its plan. Add an index where it scans a table, or call Database.SetCommandTimeout."
                )
            );
        }

        if (pace == Pace.Unwatched || Stopwatch.GetElapsedTime(sliceStartedAt) < Slice)
        {
            return;
        }

        WasLong = true;
        if (pace == Pace.Short)
        {
            throw new LongWorkException();
        }

        LongReads.Yield();
        sliceStartedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>A share of the memory of all statements. It returns by itself if the application abandons a reader.</summary>
    private sealed class Reservation
    {
        ~Reservation() => Interlocked.Add(ref bytesOfAll, -Bytes);

        public long Bytes { get; private set; }

        public void Resize(long bytes)
        {
            long more = bytes - Bytes;
            if (Interlocked.Add(ref bytesOfAll, more) > MaxBytesOfAll && more > 0)
            {
                Interlocked.Add(ref bytesOfAll, -more);
                throw new LoomDbException(
                    LoomSqlStates.OutOfMemory,
                    "The statements and transactions of this process hold a quarter of its memory. Nothing was applied. Try again after a moment, or narrow the large queries with Where or Take."
                );
            }

            Bytes = bytes;
        }
    }
}

/// <summary>Ends work that has become too long for the caller's thread, so that it starts again on another.</summary>
internal sealed class LongWorkException : Exception;

/// <summary>The memory that one operator holds until it has given its last row.</summary>
internal sealed class Holding(QueryMeter meter) : IDisposable
{
    private long bytes;

    public void Add(long more)
    {
        bytes += more;
        meter.Hold(more);
    }

    public void Remove(long less)
    {
        bytes -= less;
        meter.Release(less);
    }

    public void Dispose() => Remove(bytes);
}
