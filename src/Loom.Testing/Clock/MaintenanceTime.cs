namespace Loom.Testing.Clock;

/// <summary>
/// The clock of a replica's own tasks, such as automatic compaction: the test's time with the system's timers.
/// On the test's timers the tasks would look ten million times in an advance of a month.
/// </summary>
internal sealed class MaintenanceTime(TestClock clock) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => clock.Now;

    public override DateTimeOffset GetUtcNow() => clock.UtcNow;
}
