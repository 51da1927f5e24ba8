namespace Loom.Testing.Clock;

/// <summary>
/// The clock for a replica's own background tasks, such as automatic compaction. It shows the test's time, but has the
/// system's timers. On the test's timers, those tasks would run ten million times in an advance of a month.
/// </summary>
internal sealed class MaintenanceTime(TestClock clock) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => clock.Now;

    public override DateTimeOffset GetUtcNow() => clock.UtcNow;
}
