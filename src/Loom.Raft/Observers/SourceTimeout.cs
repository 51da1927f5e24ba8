using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.Observers;

/// <summary>
/// Computes how long an observer waits for the next message before it gives up its source. The timeout adapts to how
/// regular the link has been, and grows after false alarms (rule O1). Only the receiving thread uses it, except for
/// <see cref="NoteFalseAlarm"/>.
/// </summary>
/// <param name="electionTimeout">The election timeout, in nanoseconds. It is the upper bound, unless it is shorter than
/// four heartbeats of a source.</param>
/// <param name="now">Returns the monotonic clock.</param>
internal sealed class SourceTimeout(long electionTimeout, Func<long> now)
{
    private static readonly long Interval = FeedCodec.HeartbeatInterval.Ticks * 100;

    private readonly FalseAlarms alarms = new();
    private SilenceDetector link = new(Interval);
    private long sampledAt;
    private long longestWait;

    /// <summary>
    /// For how many nanoseconds a source was silent that the observer then wrongly gave up.
    /// <see cref="NoteFalseAlarm"/> sets it from another thread, and it stays until the next message records it. It is
    /// 0 if there is none.
    /// </summary>
    private long falseAlarm;

    public long Longest { get; } = Math.Max(4 * Interval, electionTimeout);

    /// <summary>
    /// How long the observer waits for the next message before it gives up its source, in nanoseconds.
    /// </summary>
    public long Current { get; private set; }

    /// <summary>
    /// Starts over with the longest timeout, because nothing is known yet about the link to a new source.
    /// </summary>
    public void Begin()
    {
        link = new(Interval);
        sampledAt = now();
        longestWait = 0;
        Current = Longest;
    }

    /// <summary>
    /// Learns from a message for which the observer has waited since <paramref name="waitedSince"/>. Entries arrive
    /// between heartbeats too, so only the longest wait of each heartbeat interval counts.
    /// </summary>
    public void Received(long waitedSince)
    {
        long at = now();
        if (Interlocked.Exchange(ref falseAlarm, 0) is > 0 and long silence)
        {
            alarms.Add(at, 2 * silence);
        }

        longestWait = Math.Max(longestWait, at - waitedSince);
        if (at - sampledAt >= Interval * 3 / 4)
        {
            link.Learn(Math.Max(Interval, longestWait));
            sampledAt = at;
            longestWait = 0;
            Current = Math.Min(Math.Max(link.Timeout, alarms.MinSilence(at)), Longest);
        }
    }

    /// <summary>
    /// Records that a source which the observer left after this many nanoseconds of silence has turned out to be alive.
    /// Any thread may call it.
    /// </summary>
    public void NoteFalseAlarm(long silence) => Volatile.Write(ref falseAlarm, silence);
}
