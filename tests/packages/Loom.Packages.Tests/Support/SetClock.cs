namespace Loom.Packages.Tests.Support;

/// <summary>A time of day that stands until the test moves it. Timers stay real.</summary>
internal sealed class SetClock : TimeProvider
{
    private long ticks = new DateTimeOffset(2031, 3, 4, 5, 6, 7, TimeSpan.Zero).UtcTicks;

    /// <summary>Runs once, when the time is next asked for: a way into the middle of a call.</summary>
    public Action? BeforeNextTick { get; set; }

    public override DateTimeOffset GetUtcNow()
    {
        Action? action = BeforeNextTick;
        BeforeNextTick = null;
        action?.Invoke();
        return new(Interlocked.Read(ref ticks), TimeSpan.Zero);
    }

    public void Advance(TimeSpan span) => Interlocked.Add(ref ticks, span.Ticks);
}
