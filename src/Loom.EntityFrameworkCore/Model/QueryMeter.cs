using System.Diagnostics;
using System.Globalization;
using Loom.Core.Runtime;
using Loom.Store.Reads;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>
/// Bounds the memory and the time of one statement. A statement runs in the process of a voter, which it must never end.
/// </summary>
/// <remarks>One thread at a time may use it.</remarks>
internal sealed class QueryMeter(CommandLimits limits) : IDisposable
{
    /// <summary>Memory returns to the budget of the process in steps, so that most rows take no lock.</summary>
    private const long StepBytes = 64 << 10;

    private const int TicksPerCheck = 128;

    private const int RowsPerSlice = 50_000;
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(25);

    private readonly MemoryShare share = new(QueryMemory.Current);
    private long held;

    // The memory for which the statement has waited, or null if it cannot start again.
    private long? reserved;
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

    public static long DefaultMaxBytes { get; } = Math.Min(1L << 30, QueryMemory.OfProcess.MaxBytes / 2);

    /// <summary>Whether the queries of this process leave most of their memory free, so that some may go to saving time.</summary>
    public bool HasPlenty => share.Memory.UsedBytes <= share.Memory.MaxBytes / 4;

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

        // A statement that has had its turn for all that it can expect does not start again.
        bool mayWait = reserved < Math.Min(limits.MaxBytes, share.Memory.MaxBytesOfOne);
        if (!share.TryCover(held, mayWait ? MemoryClaim.InTurn : MemoryClaim.Urgent))
        {
            throw mayWait ? new MemoryWaitException(held) : MemoryUsedUp(cause: null);
        }
    }

    /// <summary>Holds memory that only saves time, if that leaves most of it to the work which needs it.</summary>
    public bool TryHoldSpare(long bytes)
    {
        bool fits =
            held + bytes <= limits.MaxBytes / 4
            && (held + bytes <= share.Bytes || share.Memory.UsedBytes + bytes <= share.Memory.MaxBytes / 4)
            && share.TryCover(held + bytes, MemoryClaim.Spare);
        held += fits ? bytes : 0;
        return fits;
    }

    /// <summary>Notes that the work from now on can start again, so that it waits for memory instead of failing.</summary>
    public void BeginRepeatable() => reserved = 0;

    public void EndRepeatable()
    {
        reserved = null;
        Release(0);
    }

    /// <summary>Releases all memory, and waits for enough to run the work again that has lacked some.</summary>
    /// <param name="lacked">The memory that the work had reached.</param>
    public async Task WaitForMemoryAsync(long lacked)
    {
        // Nothing tells how far a large statement will grow, so it waits only once.
        long bytes = lacked <= 4 * StepBytes ? 4 * lacked : Math.Max(lacked, share.Memory.MaxBytesOfOne);
        held = 0;
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        end.CancelAfter(
            TimeSpan.FromTicks(
                Math.Clamp((limits.Timeout - Stopwatch.GetElapsedTime(startedAt)).Ticks, 0, TimeSpan.TicksPerDay)
            )
        );
        try
        {
            await share.WaitAsync(Math.Min(bytes, limits.MaxBytes), end.Token).ConfigureAwait(false);
            reserved = share.Bytes;
        }
        catch (Exception refusal) when (refusal is LoomException or OperationCanceledException)
        {
            Token.ThrowIfCancellationRequested();
            throw MemoryUsedUp(refusal);
        }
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
        if (share.Bytes > held + (held / 4) + StepBytes)
        {
            share.ShrinkTo(Math.Max(held, reserved ?? 0));
        }
    }

    /// <summary>Releases all memory. The meter can then serve another attempt of the statement, which keeps what it has waited for.</summary>
    public void Dispose()
    {
        held = 0;
        share.ShrinkTo(reserved ?? 0);
    }

    private static LoomDbException MemoryUsedUp(Exception? cause) =>
        new(
            LoomSqlStates.OutOfMemory,
            "The queries and transactions of this process hold a quarter of its memory. Nothing was applied. Try again after a moment, or narrow the large queries with Where or Take.",
            cause
        );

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
}

/// <summary>Ends work that has become too long for the caller's thread, so that it starts again on another.</summary>
internal sealed class LongWorkException : Exception;

/// <summary>Ends work for which the memory of all queries is used up, so that it waits and starts again.</summary>
/// <param name="bytes">The memory that the work has reached.</param>
internal sealed class MemoryWaitException(long bytes) : Exception
{
    public long Bytes => bytes;
}

/// <summary>The memory that one operator holds until it has given its last row.</summary>
internal sealed class Holding(QueryMeter meter) : IDisposable
{
    private long bytes;

    public void Add(long more)
    {
        bytes += more;
        meter.Hold(more);
    }

    /// <inheritdoc cref="QueryMeter.TryHoldSpare"/>
    public bool TryAddSpare(long more)
    {
        bool fits = meter.TryHoldSpare(more);
        bytes += fits ? more : 0;
        return fits;
    }

    public void Remove(long less)
    {
        bytes -= less;
        meter.Release(less);
    }

    public void Dispose() => Remove(bytes);
}
