using Loom.Core.Locks;
using Loom.Jobs;

namespace Loom.Testing.Clock;

/// <summary>
/// The test's clock as one simulated process sees it. All processes read the same time, but each has its own timers, so
/// that a test can pause one of them.
/// </summary>
internal sealed class ProcessTime(TestClock clock) : TimeProvider, IBrakedClock, IWorkerFaults
{
    /// <summary>
    /// Whether the process is paused. Its timers then do not fire, and the clock does not wait for it to renew its
    /// leases. Read it under the clock's lock.
    /// </summary>
    public bool IsPaused { get; private set; }

    public bool KillsAfterEachStep => clock.KillsAfterEachStep;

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

    public void SetPaused(bool isPaused)
    {
        lock (clock.Gate)
        {
            IsPaused = isPaused;
            clock.BrakesChanged();
        }
    }
}
