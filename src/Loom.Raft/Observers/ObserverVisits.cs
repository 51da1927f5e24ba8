using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Records observers that come from another history, and reports them to the operator in the log and the status. Only
/// such observers reveal that this cluster is the wrong one, or has lost writes. The feed's thread writes to it, and
/// any thread may read it.
/// </summary>
internal sealed class ObserverVisits(Func<long> now, ILogger log)
{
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
    public NewerObserver[] Newer => [.. newer.Where(IsRecent).Select(visit => visit.Observer)];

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

    /// <summary>
    /// Records the backup file that an observer's ping names, in which it keeps entries that this cluster has lost. An
    /// empty name means that it has no such file, or no longer has it.
    /// </summary>
    public void Keeps(MemberId id, string name, string file) => Note(id, file.Length > 0 ? new(name, file) : null);

    public void IsNewer(MemberId id, string name, in HistoryPosition observer, ulong own)
    {
        Note(id, new(name, ""));
        if (newerLine.TryTake(now()))
        {
            log.LogWarning(
                RaftEvents.ObserverIsNewer,
                "{Reason}. An observer has entries up to {Index} that this cluster lacks. Unless the archive covers that time, it keeps them in a backup, which its log names",
                HistoryEnd.Why(observer.Cluster, own),
                observer.Index
            );
        }
    }

    private bool IsRecent(Visit visit) => now() - visit.At < Memory;

    private void Note(MemberId id, NewerObserver? observer)
    {
        if (observer is not null || newer.Length > 0)
        {
            Visit[] own = observer is null ? [] : [new(id, observer, now())];
            newer = [.. newer.Where(visit => visit.Id != id && IsRecent(visit)).Concat(own).Take(MostNewer)];
        }
    }

    private sealed record Refusal(ulong Cluster, long At);

    private sealed record Visit(MemberId Id, NewerObserver Observer, long At);
}
