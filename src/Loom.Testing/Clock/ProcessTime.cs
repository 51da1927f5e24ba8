using Loom.Core.Locks;
using Loom.Core.Transactions;
using Loom.Jobs;

namespace Loom.Testing.Clock;

/// <summary>
/// The test's clock as one simulated process sees it. All processes read the same time, but each has its own timers, so
/// that a test can pause one of them.
/// </summary>
internal sealed class ProcessTime(TestClock clock) : TimeProvider, IBrakedClock, IWorkerFaults, ITransactionFaults
{
    private volatile TaskCompletionSource paused = NewSignal();

    // It exists only during a pause.
    private volatile TaskCompletionSource? resumed;

    /// <summary>
    /// Whether the process is paused. Its timers then do not fire, and the clock does not wait for it to renew its
    /// leases. Read it under the clock's lock.
    /// </summary>
    public bool IsPaused => resumed is not null;

    /// <summary>A task that is complete while the process is paused.</summary>
    public Task Paused => paused.Task;

    public bool KillsAfterEachStep => clock.KillsAfterEachStep;

    public bool ReplaysAfterEachStep => clock.ReplaysAfterEachStep;

    public bool RunsTransactionsTwice => clock.RunsTransactionsTwice;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The time zone is always UTC, so that a test behaves the same on every machine.</summary>
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long GetTimestamp() => clock.Now;

    public override DateTimeOffset GetUtcNow() => clock.UtcNow;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        TestTimer timer = new(clock, this, callback, state);
        _ = timer.Change(dueTime, period);
        return timer;
    }

    public IClockBrake Brake()
    {
        ClockBrake brake = new(clock, this);
        brake.StopAfter(TimeSpan.Zero);
        return brake;
    }

    public IDisposable Watch(IBackgroundWork work) => clock.Workers.Add(this, work);

    public void Pause()
    {
        lock (clock.Gate)
        {
            resumed ??= NewSignal();
            paused.TrySetResult();
            clock.BrakesChanged();
        }
    }

    public void EndPause()
    {
        lock (clock.Gate)
        {
            if (resumed is { } waiting)
            {
                paused = NewSignal();
                resumed = null;
                waiting.SetResult();
                clock.BrakesChanged();
            }
        }
    }

    /// <summary>Waits until the process is not paused.</summary>
    /// <exception cref="TimeoutException">The pause has lasted for a minute of real time.</exception>
    public async Task WaitWhilePausedAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (resumed is { } end)
            {
                await end.Task.WaitAsync(TestClock.Timeout, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                "A call has waited for a minute of real time, because its process is paused. "
                    + "Call ResumeAsync first, or make the call on the store of the test."
            );
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
