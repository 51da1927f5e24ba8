using Loom.Platform;

namespace Loom.Client.Connections;

/// <summary>How long a client waits for the response to a ping before it looks for another server. Safe from any thread.</summary>
internal sealed class PingTimeout
{
    /// <summary>A server's thread pool and garbage collector hold a response up for tens of ms.</summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(200);

    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private readonly FalseAlarms alarms = new();

    /// <param name="roundTrip">Of the slowest recent ping to that server.</param>
    public TimeSpan For(TimeSpan roundTrip)
    {
        lock (gate)
        {
            long ticks = Math.Max(3 * roundTrip.Ticks, alarms.MinSilence(MonotonicClock.Nanoseconds) / 100);
            return TimeSpan.FromTicks(Math.Clamp(ticks, Shortest.Ticks, Longest.Ticks));
        }
    }

    /// <summary>A server that missed this timeout has turned out to be alive. So later pings get more time.</summary>
    public void NoteFalseAlarm(TimeSpan timeout)
    {
        lock (gate)
        {
            alarms.Add(MonotonicClock.Nanoseconds, 2 * timeout.Ticks * 100);
        }
    }
}
