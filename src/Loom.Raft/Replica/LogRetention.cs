using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// How far the log may be cut after a checkpoint. Never above the checkpoint before it, to which this member may have
/// to fall back (L9). A tail stays for members that are a little behind, and a leader keeps what members that it hears
/// still lack, each up to a bound in bytes; beyond that a snapshot is the shorter way. While a member collects one, and
/// until it has caught up, the log is kept from there on (S4).
/// A pure policy: it only says an index.
/// </summary>
internal sealed class LogRetention(ReplicaOptions options)
{
    /// <summary>A member that is silent for longer is not waited for.</summary>
    private long Timeout => 10 * options.ElectionTimeout;

    /// <summary>The index up to which entries may leave; the log's base if none may.</summary>
    /// <param name="now">The monotonic clock.</param>
    /// <param name="previous">Index of the checkpoint before the newest.</param>
    /// <param name="applied">Everything up to here is applied here.</param>
    /// <param name="log">The log.</param>
    /// <param name="peers">On a leader: the others. Elsewhere empty.</param>
    /// <param name="pins">The index that each such member needs. One that is beyond the bound costs the others nothing.</param>
    public long Limit(
        long now,
        long previous,
        long applied,
        IReplicaLog log,
        IReadOnlyList<PeerView> peers,
        IEnumerable<long> pins
    )
    {
        if (log.IsRenewing)
        {
            // A member whose disk hangs must not hold a renewal up. It gets a snapshot later.
            return Math.Max(log.BaseIndex, previous);
        }

        long limit = Math.Min(previous, Tail(previous, applied, log));
        for (int i = 0; i < peers.Count; i++)
        {
            if (now - peers[i].LastHeard <= Timeout && !peers[i].NeedsSnapshot)
            {
                // Of one that is still probed nothing is known yet: it may need everything.
                limit = Keep(
                    limit,
                    peers[i].Replicating ? peers[i].Match : log.BaseIndex,
                    log,
                    options.MaxRetainedBytes
                );
            }
        }

        foreach (long pinned in pins)
        {
            limit = Keep(limit, pinned, log, options.MaxPinnedBytes);
        }

        return Math.Max(log.BaseIndex, limit);
    }

    private static long Keep(long limit, long from, IReplicaLog log, long maxBytes) =>
        from < limit && from >= log.BaseIndex && log.BytesAbove(from) <= maxBytes ? from : limit;

    /// <summary>Large entries: fewer of them stay, as many as the bound in bytes allows.</summary>
    private long Tail(long previous, long applied, IReplicaLog log)
    {
        long low = Math.Max(log.BaseIndex, applied - options.SnapshotCatchUpEntries);
        long most = options.SnapshotCatchUpBytes;
        return low < previous && log.BytesAbove(low) > most
            ? Bisection.First(low, previous, (log, most), static (at, s) => s.log.BytesAbove(at) <= s.most)
            : low;
    }
}
