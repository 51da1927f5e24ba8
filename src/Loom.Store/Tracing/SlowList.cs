using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// Keeps the five slowest writes of each minute of the last hour, which is at most 305 writes. One stall delays
/// thousands of writes, and the limit for each minute keeps those from pushing out the other incidents of the hour.
/// </summary>
internal sealed class SlowList
{
    public const int PerMinute = 5;

    private const long Minute = 60_000_000_000;
    private const int Minutes = 61;

    private readonly Lock gate = new();
    private readonly Queue<List<ObservedWrite>> minutes = new();
    private List<ObservedWrite> newest = [];
    private long minuteEnds = long.MinValue;
    private long fastestKept;

    /// <summary>
    /// Returns false if a write with these times is too fast for the list of the slowest writes, so that
    /// <see cref="TryTake"/> would refuse it. It takes no lock.
    /// </summary>
    public bool MayTake(in ProposalTimes times) =>
        times.Ended - times.Began > Volatile.Read(ref fastestKept) || times.Ended >= Volatile.Read(ref minuteEnds);

    public bool TryTake(ObservedWrite write)
    {
        lock (gate)
        {
            if (!MayTake(write.Times))
            {
                return false;
            }

            if (write.Times.Ended >= minuteEnds)
            {
                BeginMinute(write.Times.Ended);
            }

            newest.Add(write);
            newest.Sort(static (one, other) => Took(other).CompareTo(Took(one)));
            if (newest.Count > PerMinute)
            {
                newest.RemoveAt(PerMinute);
            }

            Volatile.Write(ref fastestKept, newest.Count == PerMinute ? Took(newest[^1]) : 0);
            return true;
        }
    }

    /// <summary>
    /// Returns the slowest of the writes that ended at <paramref name="since"/> (in nanoseconds) or later, the slowest
    /// first.
    /// </summary>
    public ObservedWrite[] Slowest(int count, long since)
    {
        lock (gate)
        {
            return
            [
                .. minutes
                    .SelectMany(minute => minute)
                    .Where(write => write.Times.Ended >= since)
                    .OrderByDescending(Took)
                    .Take(count),
            ];
        }
    }

    /// <summary>Forgets all writes, so that the next ones are kept however fast they are. Tests use it.</summary>
    public void Clear()
    {
        lock (gate)
        {
            minutes.Clear();
            Volatile.Write(ref minuteEnds, long.MinValue);
        }
    }

    private static long Took(ObservedWrite write) => write.Times.Ended - write.Times.Began;

    private void BeginMinute(long now)
    {
        if (minutes.Count == Minutes)
        {
            _ = minutes.Dequeue();
        }

        minutes.Enqueue(newest = []);
        Volatile.Write(ref fastestKept, 0);
        Volatile.Write(ref minuteEnds, now + Minute);
    }
}
