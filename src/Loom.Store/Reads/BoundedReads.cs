using Loom.Core.Runtime;
using Loom.Store.Model;

namespace Loom.Store.Reads;

/// <summary>Serves reads that accept data of a bounded age, usually without asking the leader (rule R2).</summary>
/// <remarks>
/// Once a read barrier has passed, this replica has every write that was acknowledged before that barrier started. So
/// the replica's age is the time since then, which this member can measure with its own clock alone. While such reads
/// go on, barriers run in the background, one at a time, to keep the age low.
/// </remarks>
/// <param name="barrier">A read barrier that asks the leader, and takes no read lease.</param>
/// <param name="time">The replica's clock.</param>
internal sealed class BoundedReads(Func<CancellationToken, ValueTask> barrier, TimeProvider time) : IDisposable
{
    /// <summary>
    /// How long after the last read with a max age this replica stops confirming in the background that it is up to
    /// date.
    /// </summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The max time between two read barriers, with which this replica confirms in the background that it is up to
    /// date. So when an outage starts, its data is at most about that old.
    /// </summary>
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(10);

    private const long Never = long.MinValue;

    private readonly TimeProvider clock = BootTime.For(time);
    private readonly Lock gate = new();

    // Never disposed: its wait handle is not used, and a late reader may still take its token.
    private readonly CancellationTokenSource closing = new();

    private long confirmedAt = Never;
    private long intervalTicks = long.MaxValue;
    private long wantedAt;

    // The timestamp at which a reader last needed the current interval.
    private long pacedAt;

    /// <summary>
    /// Completes once this replica is no older than <paramref name="maxAge"/>, which is usually at once.
    /// </summary>
    /// <exception cref="LoomException">The replica is older, and the leader could not be asked.</exception>
    public ValueTask WaitAsync(TimeSpan maxAge, CancellationToken cancellationToken)
    {
        long now = clock.GetTimestamp();
        KeepFresh(maxAge, now);

        // Add an eighth as a margin, because this clock may be slow by 10 % (rule G2).
        return AgeAt(now) is { } age && age + (age / 8) <= maxAge
            ? ValueTask.CompletedTask
            : AskAsync(maxAge, cancellationToken);
    }

    /// <summary>
    /// The time between two read barriers, with which this replica confirms in the background that it is up to date.
    /// </summary>
    public TimeSpan Interval => TimeSpan.FromTicks(Volatile.Read(ref intervalTicks));

    public void Dispose() => closing.Cancel();

    private TimeSpan? AgeAt(long now)
    {
        long at = Volatile.Read(ref confirmedAt);
        return at != Never ? clock.GetElapsedTime(at, now) : null;
    }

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
        long started = clock.GetTimestamp();
        await barrier(cancellationToken).ConfigureAwait(false);
        lock (gate)
        {
            Volatile.Write(ref confirmedAt, Math.Max(confirmedAt, started));
        }
    }

    /// <summary>
    /// Starts to confirm in the background that this replica is up to date, so that reads with a max age need not wait.
    /// If that already runs, it adapts the interval to half the smallest age that a reader has asked for in the last
    /// minute. It takes the lock only about once a second.
    /// </summary>
    private void KeepFresh(TimeSpan maxAge, long now)
    {
        long interval = Math.Clamp(maxAge.Ticks / 2, MinInterval.Ticks, MaxInterval.Ticks);
        long current = Volatile.Read(ref intervalTicks);
        long notedAt = interval == current ? Volatile.Read(ref pacedAt) : Volatile.Read(ref wantedAt);
        if (interval >= current && clock.GetElapsedTime(notedAt, now) < MaxInterval)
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
            long started = clock.GetTimestamp();

            // Errors are ignored here. A reader that finds the replica too old runs its own barrier, and gets the
            // error.
            await ConfirmAsync(closing.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            spent = clock.GetElapsedTime(started);
        }
    }

    /// <summary>
    /// Returns the time until this replica next confirms in the background that it is up to date, or null if it should
    /// stop doing so. The next read with a max age restarts it.
    /// </summary>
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
