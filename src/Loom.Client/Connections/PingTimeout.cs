using Loom.Platform;

namespace Loom.Client.Connections;

/// <summary>
/// Decides how long a client waits for the response to a ping before it looks for another server. The timeout adapts to
/// the round trip and to earlier false alarms. This class is thread-safe.
/// </summary>
internal sealed class PingTimeout
{
    /// <summary>
    /// The min timeout. It allows for a server's thread pool and garbage collector, which can delay a response by tens
    /// of milliseconds.
    /// </summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(200);

    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private readonly FalseAlarms alarms = new();

    /// <summary>A timeout that replaces the adaptive one, or null outside of tests.</summary>
    public TimeSpan? Fixed { get; init; }

    /// <summary>
    /// Returns the timeout for a ping: three round trips, or more after false alarms, and always from 200 ms to 1 s.
    /// </summary>
    /// <param name="roundTrip">The round trip of the slowest recent ping to that server.</param>
    public TimeSpan For(TimeSpan roundTrip)
    {
        lock (gate)
        {
            long ticks = Math.Max(3 * roundTrip.Ticks, alarms.MinSilence(MonotonicClock.Nanoseconds) / 100);
            return TimeSpan.FromTicks(Math.Clamp(ticks, Shortest.Ticks, Longest.Ticks));
        }
    }

    /// <summary>
    /// Records that a server which missed this timeout has turned out to be alive, so that later pings get more time.
    /// </summary>
    public void NoteFalseAlarm(TimeSpan timeout)
    {
        lock (gate)
        {
            alarms.Add(MonotonicClock.Nanoseconds, 2 * timeout.Ticks * 100);
        }
    }
}
