namespace Loom.Raft.Model;

/// <summary>What this process has measured of another process's monotonic clock.</summary>
/// <param name="Rate">The rate of the other clock, or null if it has not been measured yet.</param>
/// <param name="Differs">True if the rate is outside the allowed margin, or was a short while ago.</param>
/// <param name="Pause">The last time that one of the two clocks stood still, or null if neither has.</param>
internal readonly record struct ClockReading(ClockRate? Rate, bool Differs, ClockPause? Pause)
{
    /// <summary>True if the clock was measured as accurate enough for a read lease to depend on it (rule G8).</summary>
    public bool IsTrusted => !Differs && Rate is { IsSurelyWithinMargin: true };
}

/// <summary>A period in which a monotonic clock stood still, as it does in a paused virtual machine.</summary>
/// <param name="Lost">The nanoseconds that the other clock has missed. It is negative if the local clock has missed
/// them.</param>
/// <param name="SeenAt">When the pause was noticed, by the local monotonic clock.</param>
internal readonly record struct ClockPause(long Lost, long SeenAt);

/// <summary>What an observer reports about its own clocks to its source, the member that feeds it.</summary>
/// <param name="Name">The observer's name.</param>
/// <param name="DateAhead">How far the date of the observer's machine is ahead of the cluster's agreed date.</param>
/// <param name="Rate">The rate of the observer's monotonic clock relative to the source's, if it is measured.</param>
/// <param name="Pause">The last pause of the observer's clock, if any. Its time is by the source's clock.</param>
internal sealed record ObserverClock(string Name, TimeSpan DateAhead, ClockRate? Rate, ClockPause? Pause)
{
    /// <summary>
    /// The revision up to which the observer has erased compacted values from its files. It travels in the same ping as
    /// the clocks.
    /// </summary>
    public long ErasedRevision { get; init; }
}
