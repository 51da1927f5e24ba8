using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// Tracks one peer's round-trip time, its clock, and whether it has gone silent. The data comes from pings, which all
/// members exchange at a fixed rate. Pings are too rare for a failover, which uses heartbeats instead
/// (Replica/FailureDetector). The class takes the time as an argument.
/// </summary>
internal sealed class PeerHealth(long pingInterval)
{
    private const long Never = long.MinValue;

    private readonly object gate = new();
    private readonly ClockComparison clocks = new();
    private readonly long[] roundTrips = new long[4];
    private int pongs;
    private long pingAt = Never;
    private long answeredPingAt = Never;
    private double rtt = double.NaN;

    public double RttMilliseconds
    {
        get
        {
            lock (gate)
            {
                return rtt;
            }
        }
    }

    public ClockReading Clock
    {
        get
        {
            lock (gate)
            {
                return clocks.Reading;
            }
        }
    }

    public void PingArrived(long now)
    {
        lock (gate)
        {
            pingAt = now;
        }
    }

    /// <summary>Records the round trip and the clock reading from a peer's response to a ping.</summary>
    /// <param name="pong">The pong. Its echo must not be later than <paramref name="now"/>.</param>
    /// <param name="now">The local monotonic time, in nanoseconds.</param>
    public void PongArrived(Pong pong, long now)
    {
        double sample = (now - pong.Echo) / 1e6;
        lock (gate)
        {
            clocks.Add(pong, now);
            rtt = double.IsNaN(rtt) ? sample : rtt + (sample - rtt) / 4;
            pongs = (pongs + 1) % roundTrips.Length;
            roundTrips[pongs] = now - pong.Echo;
            answeredPingAt = pong.Echo;
        }
    }

    /// <summary>
    /// Returns the longest of the last four round trips and the one in progress, in nanoseconds. So a link that loses
    /// packets looks slow. The result is <see cref="QuorumRoundTrip.Unknown"/> if no pong has come yet, or the next one
    /// is long overdue.
    /// </summary>
    public long WorstRoundTrip(long now)
    {
        lock (gate)
        {
            long underWay = now - answeredPingAt - pingInterval;
            return answeredPingAt == Never || underWay > 2 * pingInterval
                ? QuorumRoundTrip.Unknown
                : Math.Max(roundTrips.Max(), underWay);
        }
    }

    /// <summary>
    /// Returns whether neither a ping nor a pong has come for three intervals. The time is fixed, because a leader must
    /// know by when every member has noticed a dead one (rule E8). Pongs count too, because the peer may ping at a
    /// longer interval.
    /// </summary>
    public bool HasMissedPings(long now)
    {
        lock (gate)
        {
            return pingAt != Never && now - Math.Max(pingAt, answeredPingAt) > 3 * pingInterval;
        }
    }
}
