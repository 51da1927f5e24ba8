namespace Loom.Raft.Host;

/// <summary>
/// Measures how long something has taken while this process was running. The clock also counts time in which the
/// process was stopped or the machine slept, and a timeout should not blame the disk for that (rule T1).
/// </summary>
/// <remarks>
/// The gap between two calls of <see cref="LookAt"/> counts as two seconds at most, so call it more often than that.
/// </remarks>
internal struct RunningTime(long begun)
{
    private const long MostBetweenLooks = 2_000_000_000;

    private long last = begun;
    private long passed;

    /// <summary>
    /// Returns for how many nanoseconds this process has been running since the measurement started. A long gap between
    /// two calls counts only in part, because the process may have been stopped.
    /// </summary>
    public long LookAt(long now)
    {
        passed += Math.Clamp(now - last, 0, MostBetweenLooks);
        last = now;
        return passed;
    }
}
