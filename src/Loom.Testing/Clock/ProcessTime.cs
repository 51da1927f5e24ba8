using Loom.Jobs;
using Loom.Store.Locks;

namespace Loom.Testing.Clock;

/// <summary>
/// The test's clock as one process sees it. All processes read the same time, and each one has its own timers.
/// </summary>
internal sealed class ProcessTime(TestClock clock) : TimeProvider, IBrakedClock, IWorkerFaults
{
    /// <summary>Its timers do not fire, and the clock does not wait for its holders. Read under the clock's lock.</summary>
    public bool IsPaused { get; private set; }

    public bool KillsAfterEachStep => clock.KillsAfterEachStep;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The same on every machine that runs the test.</summary>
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
