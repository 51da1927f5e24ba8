using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// Round-trip time, clock and silence of one peer. Fed by pings, which travel between all members at a fixed rate. They
/// are too rare for a failover: that goes by heartbeats (Replica/FailureDetector). Takes time as an argument.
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

    /// <param name="pong">Its echo is not later than now.</param>
    /// <param name="now">By the clock here.</param>
    public void PongArrived(Pong pong, long now)
    {
        double sample = (now - pong.Echo) / 1e6;
        lock (gate)
        {
            clocks.Add(pong, now);
            rtt = double.IsNaN(rtt) ? sample : rtt + (sample - rtt) / 4;
            pongs = (pongs + 1) % roundTrips.Length;
            (roundTrips[pongs], answeredPingAt) = (now - pong.Echo, pong.Echo);
        }
    }

    /// <summary>The longest of the last four round trips, and of the one under way, in ns. A link that loses packets looks far.</summary>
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
    /// Neither a ping nor a response has come for three intervals. The time is fixed, because a leader must know when each
    /// member has missed a dead one (E8). Responses count, because the peer may have a longer interval.
    /// </summary>
    public bool HasMissedPings(long now)
    {
        lock (gate)
        {
            return pingAt != Never && now - Math.Max(pingAt, answeredPingAt) > 3 * pingInterval;
        }
    }
}
