using Loom.Platform;
using Loom.Raft.Consensus;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Logs each read lease that the leader takes away from a member because that member delayed writes (rule G6). It
/// checks after each step, and no decision depends on it.
/// </summary>
internal sealed class SlowHolderLog(RaftCore core, ILogger log)
{
    private readonly List<GrantedLease> watched = [];

    // Each member has its own throttle, so that a holder which fails often does not hide another.
    private readonly Dictionary<MemberId, LogThrottle> throttles = [];

    public void Tick(long now, long lastIndex)
    {
        foreach (GrantedLease lease in watched)
        {
            // The lease of a holder that fell silent before the write may end before the leader finds it slow.
            if (lease.IsSlow || (now >= lease.EndsAt && lease.Received < lastIndex))
            {
                Log(lease.Holder, now);
            }
        }

        watched.Clear();
        IReadOnlyList<GrantedLease> granted = core.GrantedLeases;
        for (int i = 0; i < granted.Count; i++)
        {
            if (!granted[i].IsSlow)
            {
                watched.Add(granted[i]);
            }
        }
    }

    private void Log(MemberId holder, long now)
    {
        foreach (MemberId gone in throttles.Keys.Where(id => core.Configuration.Find(id) is null).ToArray())
        {
            _ = throttles.Remove(gone);
        }

        _ = throttles.TryAdd(holder, new LogThrottle());
        if (throttles[holder].TryTake(now))
        {
            log.LogWarning(
                RaftEvents.ReadLeaseTaken,
                "Member {Holder} loses its read lease: it did not confirm a write in time, and writes waited for it. Its linearizable reads go through the leader for a while. Check its link and its load",
                core.Configuration.Find(holder)?.Name ?? holder.ToString()
            );
        }
    }
}
