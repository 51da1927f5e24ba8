using Loom.Platform;

namespace Loom.Raft.Platform;

/// <summary>
/// Keeps a log line rare that would come again and again. The first line passes at once. Each pause is twice as long as
/// the one before. After the longest pause without a line, the throttle starts over. Thread-safe.
/// </summary>
/// <param name="firstSeconds">The pause after the first line.</param>
/// <param name="longestSeconds">The longest pause.</param>
internal sealed class LogThrottle(int firstSeconds = 1, int longestSeconds = 600)
{
    private const long Second = 1_000_000_000;

    private readonly object gate = new();
    private long pause;
    private long next;

    /// <summary>For what a client can repeat at will, and would fill the disk with.</summary>
    public static LogThrottle EveryTenSeconds() => new(10, 10);

    public bool TryTake() => TryTake(MonotonicClock.Nanoseconds);

    /// <param name="now">Monotonic nanoseconds.</param>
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
