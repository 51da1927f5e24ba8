using Loom.Raft;
using Loom.Raft.Consensus;

namespace Loom.Store.Maintenance;

/// <summary>
/// Estimates the current cluster time on this member. The estimate is only for responses, and no lease expires by it.
/// </summary>
/// <remarks>
/// The leader knows the cluster time (rule T5). Another member takes the last timestamp in its log and, while it hears
/// a leader, adds the time since it first saw that stamp. So it may be ahead by the time that the leader did not count,
/// and behind by a quarter of a second.
/// </remarks>
internal sealed class LeaseClock
{
    private readonly Lock gate = new();
    private long stamp = -1;
    private long seenAt;

    /// <summary>Returns the estimated cluster time, in nanoseconds.</summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="raft">The replica's status.</param>
    public long Read(long now, RaftNodeStatus raft)
    {
        lock (gate)
        {
            if (raft.LogTime != stamp || raft.NoQuorum)
            {
                stamp = raft.LogTime;
                seenAt = now;
            }

            bool leads = raft.Leader == raft.MemberId;
            long since = leads ? 0 : ClusterTime.AtLeast((now - seenAt) * 1_000_000);
            return Math.Max(raft.ClusterTime, stamp + since);
        }
    }
}
