using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Decides how much of the log's start may be cut off after a checkpoint. It only returns an index, and cuts
/// nothing.
/// </summary>
/// <remarks>
/// <para>The log keeps all entries after the previous checkpoint, to which this member may have to fall back (rule L9).
/// It also keeps the following, each up to a limit in bytes, beyond which a snapshot is the quicker way:</para>
/// <list type="bullet">
/// <item>The last applied entries, for members that are a little behind.</item>
/// <item>On a leader, the entries that a responding member still lacks.</item>
/// <item>On a leader, the entries after a snapshot that a member downloads, until that member has caught up (rule
/// S4).</item>
/// <item>The entries that a missing member lacks, for as long as a reboot may take. A follower keeps them too, because
/// it may be the leader when that member returns.</item>
/// </list>
/// </remarks>
internal sealed class LogRetention(ReplicaOptions options)
{
    /// <summary>For each missing member, the time until which the log is kept for it, in ns.</summary>
    private readonly Dictionary<MemberId, long> awaited = [];

    /// <summary>The silence after which a member no longer counts as responding, in ns.</summary>
    private long Timeout => 10 * options.ElectionTimeout;

    /// <summary>Notes which members are missing now (rule E12). A member's time starts when it is first named.</summary>
    public void NoteMissing(long now, IReadOnlyList<MemberId> missing)
    {
        foreach (MemberId back in awaited.Keys.Except(missing).ToList())
        {
            awaited.Remove(back);
        }

        foreach (MemberId member in missing.Where(member => member != options.Id))
        {
            awaited.TryAdd(member, now + options.RebootTime);
        }
    }

    /// <summary>
    /// Stops keeping the log for the members that are missing now, because the disk needs the space. Returns whether it
    /// was kept for any.
    /// </summary>
    public bool GiveUpMissing(long now)
    {
        List<MemberId> kept = AwaitedAt(now);
        kept.ForEach(member => awaited[member] = now);
        return kept.Count > 0;
    }

    /// <summary>
    /// Returns the index up to which entries may be cut off the start of the log. That is the log's base index if none
    /// may.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="previous">The index of the checkpoint before the newest.</param>
    /// <param name="applied">The index up to which this replica has applied the log.</param>
    /// <param name="log">The log.</param>
    /// <param name="peers">The other members if this member leads, or else an empty list.</param>
    /// <param name="pins">For each member with a snapshot, the index from which it needs the log. An index that is too
    /// far back is ignored, and does not affect the others.</param>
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
                // While the leader still probes a member, that member's log is unknown, and may lack everything.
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

        foreach (MemberId member in AwaitedAt(now))
        {
            limit = KeepForMissing(member, now, limit, log, peers);
        }

        return Math.Max(log.BaseIndex, limit);
    }

    private List<MemberId> AwaitedAt(long now) => [.. awaited.Where(one => now < one.Value).Select(one => one.Key)];

    /// <summary>
    /// Returns <paramref name="limit"/>, lowered to what a missing member needs. Only a leader that has heard the member
    /// knows where its log ends. Any other member keeps all that it has.
    /// </summary>
    private long KeepForMissing(MemberId member, long now, long limit, IReplicaLog log, IReadOnlyList<PeerView> peers)
    {
        PeerView peer = peers.FirstOrDefault(one => one.Id == member);
        long from = peer.Match > 0 ? peer.Match : log.BaseIndex;
        if (peer.NeedsSnapshot || from < log.BaseIndex || log.BytesAbove(from) > options.MaxRetainedBytes)
        {
            // The member needs a snapshot anyway, so later entries would only take space.
            awaited[member] = now;
            return limit;
        }

        return Math.Min(limit, from);
    }

    /// <summary>
    /// Returns the index up to which the log may be cut: <paramref name="limit"/>, lowered to <paramref name="from"/>
    /// for a member that needs the later entries. It is not lowered if the log no longer reaches back that far, or
    /// would then keep more than <paramref name="maxBytes"/>.
    /// </summary>
    private static long Keep(long limit, long from, IReplicaLog log, long maxBytes) =>
        from < limit && from >= log.BaseIndex && log.BytesAbove(from) <= maxBytes ? from : limit;

    /// <summary>
    /// Returns the index after which entries are kept for members that are a little behind. If the entries are large,
    /// fewer of them fit the limit in bytes.
    /// </summary>
    private long Tail(long previous, long applied, IReplicaLog log)
    {
        long low = Math.Max(log.BaseIndex, applied - options.SnapshotCatchUpEntries);
        long maxBytes = options.SnapshotCatchUpBytes;
        return low < previous && log.BytesAbove(low) > maxBytes
            ? Bisection.First(low, previous, (log, maxBytes), static (at, s) => s.log.BytesAbove(at) <= s.maxBytes)
            : low;
    }
}
