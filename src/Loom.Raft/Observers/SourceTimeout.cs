using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.Observers;

/// <summary>How long an observer waits for the next message of its source (O1). Only the receiving thread is in here.</summary>
/// <param name="electionTimeout">In ns. It is the upper bound, unless it is shorter than four heartbeats of a source.</param>
/// <param name="now">The monotonic clock.</param>
internal sealed class SourceTimeout(long electionTimeout, Func<long> now)
{
    private static readonly long Interval = FeedCodec.HeartbeatInterval.Ticks * 100;

    private readonly FalseAlarms alarms = new();
    private SilenceDetector link = new(Interval);
    private long sampledAt;
    private long longestWait;

    /// <summary>What another thread has noted, until the next message takes it. It is 0 if there is nothing.</summary>
    private long falseAlarm;

    public long Longest { get; } = Math.Max(4 * Interval, electionTimeout);

    /// <summary>In ns.</summary>
    public long Current { get; private set; }

    /// <summary>The link to another source is not known yet.</summary>
    public void Begin() => (link, sampledAt, longestWait, Current) = (new(Interval), now(), 0, Longest);

    /// <summary>A message has ended a wait that began at this time. Entries come between heartbeats, so each interval counts once.</summary>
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
            (sampledAt, longestWait) = (at, 0);
            Current = Math.Min(Math.Max(link.Timeout, alarms.MinSilence(at)), Longest);
        }
    }

    /// <summary>A source that the observer left after this silence, in ns, has turned out to be alive. Any thread may call it.</summary>
    public void NoteFalseAlarm(long silence) => Volatile.Write(ref falseAlarm, silence);
}
