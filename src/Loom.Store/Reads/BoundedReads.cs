using Loom.Store.Model;

namespace Loom.Store.Reads;

/// <summary>
/// Reads of bounded age (R2). Once a barrier has passed, this replica has each write that was acknowledged before that
/// barrier began. So its age is the time since then, by this member's clock alone. While there are such reads, barriers
/// run in the background, one at a time.
/// </summary>
/// <param name="barrier">Asks the leader, and takes no read lease.</param>
/// <param name="time">The replica's clock.</param>
internal sealed class BoundedReads(Func<CancellationToken, ValueTask> barrier, TimeProvider time) : IDisposable
{
    /// <summary>The barriers end so long after the last read.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The longest time between two barriers. So an outage finds this replica at most about that old.</summary>
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ShortestInterval = TimeSpan.FromMilliseconds(10);

    private const long Never = long.MinValue;

    private readonly TimeProvider clock = BootTime.For(time);
    private readonly Lock gate = new();

    // Never disposed: its wait handle is not used, and a late reader may still take its token.
    private readonly CancellationTokenSource closing = new();

    private long confirmedAt = Never;
    private long intervalTicks = long.MaxValue;
    private long wantedAt;

    // When a reader last needed the present pace.
    private long pacedAt;

    /// <summary>Completes once this replica is at most so old.</summary>
    /// <exception cref="LoomException">It is older, and the leader did not confirm it.</exception>
    public ValueTask WaitAsync(TimeSpan maxAge, CancellationToken cancellationToken)
    {
        long now = clock.GetTimestamp();
        KeepFresh(maxAge, now);

        // This clock may be slow by 10 % (G2).
        return AgeAt(now) is { } age && age + (age / 8) <= maxAge
            ? ValueTask.CompletedTask
            : AskAsync(maxAge, cancellationToken);
    }

    /// <summary>The time between two barriers in the background.</summary>
    public TimeSpan Interval => TimeSpan.FromTicks(Volatile.Read(ref intervalTicks));

    public void Dispose() => closing.Cancel();

    private TimeSpan? AgeAt(long now) =>
        Volatile.Read(ref confirmedAt) is var at && at != Never ? clock.GetElapsedTime(at, now) : null;

    private async ValueTask AskAsync(TimeSpan maxAge, CancellationToken cancellationToken)
    {
        try
        {
            await ConfirmAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException exception) when (exception.IsTransient)
        {
            throw NodeErrors.TooOld(maxAge, AgeAt(clock.GetTimestamp()), exception);
        }
    }

    private async ValueTask ConfirmAsync(CancellationToken cancellationToken)
    {
        long began = clock.GetTimestamp();
        await barrier(cancellationToken).ConfigureAwait(false);
        lock (gate)
        {
            Volatile.Write(ref confirmedAt, Math.Max(confirmedAt, began));
        }
    }

    /// <summary>The smallest age of the last minute sets the pace. The lock is taken about once a second.</summary>
    private void KeepFresh(TimeSpan maxAge, long now)
    {
        long interval = Math.Clamp(maxAge.Ticks / 2, ShortestInterval.Ticks, LongestInterval.Ticks);
        long current = Volatile.Read(ref intervalTicks);
        long notedAt = interval == current ? Volatile.Read(ref pacedAt) : Volatile.Read(ref wantedAt);
        if (interval >= current && clock.GetElapsedTime(notedAt, now) < LongestInterval)
        {
            return;
        }

        bool starts;
        lock (gate)
        {
            starts = intervalTicks == long.MaxValue;
            Volatile.Write(ref wantedAt, now);
            if (interval <= intervalTicks || clock.GetElapsedTime(pacedAt, now) >= IdleTimeout)
            {
                Volatile.Write(ref pacedAt, now);
                Volatile.Write(ref intervalTicks, interval);
            }
        }

        if (starts)
        {
            // The barriers belong to no caller, so they carry neither its transaction nor its trace.
            using (ExecutionContext.SuppressFlow())
            {
                _ = Task.Run(RefreshAsync, CancellationToken.None);
            }
        }
    }

    private async Task RefreshAsync()
    {
        TimeSpan spent = TimeSpan.Zero;
        while (NextInterval() is { } interval)
        {
            await Task.Delay(interval > spent ? interval - spent : TimeSpan.Zero, clock, closing.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            long began = clock.GetTimestamp();

            // A reader that finds the replica too old asks by itself, and gets the error.
            await ConfirmAsync(closing.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            spent = clock.GetElapsedTime(began);
        }
    }

    /// <summary>Null: the barriers end, and the next read starts them again.</summary>
    private TimeSpan? NextInterval()
    {
        lock (gate)
        {
            if (!closing.IsCancellationRequested && clock.GetElapsedTime(wantedAt) < IdleTimeout)
            {
                return TimeSpan.FromTicks(intervalTicks);
            }

            Volatile.Write(ref intervalTicks, long.MaxValue);
            return null;
        }
    }
}
