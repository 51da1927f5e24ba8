namespace Loom.Raft.Model;

/// <summary>What is known of another process's monotonic clock.</summary>
/// <param name="Rate">Null: not measured yet.</param>
/// <param name="Differs">The rate is outside the margin, or was a short while ago.</param>
/// <param name="Pause">The last time that one of the two clocks stood still. Null: none did.</param>
internal readonly record struct ClockReading(ClockRate? Rate, bool Differs, ClockPause? Pause)
{
    /// <summary>A read lease may rest on this clock (G8).</summary>
    public bool IsTrusted => !Differs && Rate is { IsSurelyWithinMargin: true };
}

/// <summary>A clock stood still, as in a virtual machine that was paused.</summary>
/// <param name="Lost">What the other clock has missed, ns. Negative: the clock here has missed so much.</param>
/// <param name="SeenAt">By the monotonic clock here.</param>
internal readonly record struct ClockPause(long Lost, long SeenAt);

/// <summary>What an observer tells its source of its own clocks.</summary>
/// <param name="Name">The observer.</param>
/// <param name="DateAhead">Of the agreed date.</param>
/// <param name="Rate">Compared with the source's clock.</param>
/// <param name="Pause">Of the observer, with the time of the source's clock.</param>
internal sealed record ObserverClock(string Name, TimeSpan DateAhead, ClockRate? Rate, ClockPause? Pause)
{
    /// <summary>The same ping says up to which revision the observer has erased compacted values from its files.</summary>
    public long ErasedRevision { get; init; }
}
