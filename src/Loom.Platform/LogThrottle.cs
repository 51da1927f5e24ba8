namespace Loom.Platform;

/// <summary>
/// Limits how often a repeating message is logged. The first line passes at once, and each pause is twice as long as
/// the one before. After the longest pause without a line, the throttle starts over. The class is thread-safe.
/// </summary>
/// <param name="firstSeconds">The pause after the first line.</param>
/// <param name="longestSeconds">The longest pause.</param>
internal sealed class LogThrottle(int firstSeconds = 1, int longestSeconds = 600)
{
    private const long Second = 1_000_000_000;

    private readonly object gate = new();
    private long pause;
    private long next;

    /// <summary>
    /// Returns a throttle for a message that a client can cause at will, and could otherwise fill the disk with.
    /// </summary>
    public static LogThrottle EveryTenSeconds() => new(10, 10);

    public bool TryTake() => TryTake(MonotonicClock.Nanoseconds);

    /// <summary>Returns whether the message may be logged now, and if so starts the next pause.</summary>
    /// <param name="now">The monotonic time, in nanoseconds.</param>
    public bool TryTake(long now)
    {
        long longest = longestSeconds * Second;
        lock (gate)
        {
            if (pause > 0 && now < next)
            {
                return false;
            }

            pause = pause == 0 || now - next > longest ? firstSeconds * Second : Math.Min(2 * pause, longest);
            next = now + pause;
            return true;
        }
    }
}
