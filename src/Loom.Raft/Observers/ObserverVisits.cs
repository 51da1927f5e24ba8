using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Tells a member's operator of observers that come from another history. Only they show that a cluster is the wrong
/// one, or has lost writes. The feed's thread writes, and any thread reads.
/// </summary>
internal sealed class ObserverVisits(Func<long> now, ILogger log)
{
    // A refused observer dials again within a second, unless other addresses hold it up.
    private const long Memory = 15_000_000_000;

    private readonly LogThrottle refusedLine = new();
    private readonly LogThrottle newerLine = LogThrottle.EveryTenSeconds();
    private volatile Refusal? last;

    /// <inheritdoc cref="RaftNodeStatus.RefusedCluster"/>
    public ulong RefusedCluster => last is { } known && now() - known.At < Memory ? known.Cluster : 0;

    public void Refused(ulong cluster)
    {
        last = new(cluster, now());
        if (refusedLine.TryTake(now()))
        {
            log.LogWarning(
                RaftEvents.ObserverOfOtherCluster,
                "An observer has the data of cluster {Cluster:x}, which this cluster does not continue. It may have the only copy: run loom doctor before you restart it",
                cluster
            );
        }
    }

    public void IsNewer(in HistoryPosition observer, ulong own)
    {
        if (newerLine.TryTake(now()))
        {
            log.LogWarning(
                RaftEvents.ObserverIsNewer,
                "{Reason}. An observer has entries up to {Index} that this cluster lacks. It keeps them in a backup, which its log names",
                HistoryEnd.Why(observer.Cluster, own),
                observer.Index
            );
        }
    }

    private sealed record Refusal(ulong Cluster, long At);
}
