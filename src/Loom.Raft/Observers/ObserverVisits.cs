using Loom.Platform;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Records observers that come from another history, and reports them to the operator in the log and the status. Only
/// such observers reveal that this cluster is the wrong one, or has lost writes. The feed's thread writes to it, and
/// any thread may read it.
/// </summary>
internal sealed class ObserverVisits(Func<long> now, ILogger log)
{
    /// <summary>What an operator does with an observer that has entries which its cluster has lost.</summary>
    public const string Advice =
        "The observer may have their only copy. If you need those writes, save it with loom backup save FILE --endpoints OBSERVER (ILoomMaintenance.OpenBackupAsync). Then restart the observer, which leaves its folder behind";

    // How long a visit is remembered, in nanoseconds. A refused observer dials again within a second, unless other
    // addresses delay it.
    private const long Memory = 15_000_000_000;

    private const int MostNewer = 10;

    private readonly LogThrottle refusedLine = new();
    private readonly LogThrottle newerLine = LogThrottle.EveryTenSeconds();
    private volatile Refusal? last;
    private volatile Visit[] newer = [];

    /// <inheritdoc cref="RaftNodeStatus.RefusedCluster"/>
    public ulong RefusedCluster => last is { } known && now() - known.At < Memory ? known.Cluster : 0;

    /// <inheritdoc cref="RaftNodeStatus.NewerObservers"/>
    public string[] Newer => [.. newer.Where(IsRecent).Select(visit => visit.Name)];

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

    /// <summary>Records an observer that has entries which this cluster has lost, up to this index (rule H3).</summary>
    public void IsNewer(MemberId id, string name, long index)
    {
        IEnumerable<Visit> others = newer.Where(visit => visit.Id != id && IsRecent(visit));
        newer = [.. others.Append(new Visit(id, name, now())).Take(MostNewer)];
        if (newerLine.TryTake(now()))
        {
            log.LogWarning(
                RaftEvents.ObserverIsNewer,
                "The observer {Name} has entries up to {Index} that this cluster has lost, so it is not fed. " + Advice,
                name,
                index
            );
        }
    }

    private bool IsRecent(Visit visit) => now() - visit.At < Memory;

    private sealed record Refusal(ulong Cluster, long At);

    private sealed record Visit(MemberId Id, string Name, long At);
}
