using Loom.Raft;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>
/// An observer's real applier and store machine, in place of their thread. Its hash is compared with that of all other
/// replicas at every index.
/// </summary>
internal sealed class ObserverApplier
{
    private readonly SimObserver observer;
    private readonly SimCluster cluster;
    private readonly SimRandom random;
    private readonly Applier applier;
    private readonly Queue<object> works = [];
    private long stalledUntil;
    private bool isBusy;

    public ObserverApplier(SimObserver observer, MemberId id, SimRandom random)
    {
        (this.observer, this.random, cluster) = (observer, random, observer.Cluster);
        Machine = new SimMachine(cluster.ApplyLog, cluster.Watches, observer.Number, new MemoryRecordDirectory());
        applier = new Applier(Machine, new SessionTable()) { Observer = Compare };
        _ = applier.Open(new StateOrigin(SimCluster.ClusterId, id, 0, 0));
    }

    public SimMachine Machine { get; }

    public long Applied => applier.AppliedIndex;

    /// <summary>The disk hangs. Entries and snapshots gather in front of the applier.</summary>
    public void Stall(long duration) => stalledUntil = Math.Max(stalledUntil, cluster.Scheduler.Now + duration);

    public void Give(object work)
    {
        works.Enqueue(work);
        Next();
    }

    private void Compare(long index, UInt128 hash)
    {
        if (Machine.WrongAt == 0)
        {
            cluster.Checker.ObserveHash(observer.Number, index, hash);
        }
    }

    private void Next()
    {
        if (isBusy || !works.TryDequeue(out object? next))
        {
            return;
        }

        isBusy = true;
        long stall = Math.Max(0, stalledUntil - cluster.Scheduler.Now);
        if (next is ApplyWork work)
        {
            observer.After(stall + (work.Entries.Count * random.Between(2, 20) * Ns.Microsecond), () => Apply(work));
        }
        else
        {
            long takes = random.Between(1, cluster.Swarm.ElectionTimeout / 4);
            observer.After(stall + takes, () => Switch((InstallWork)next));
        }
    }

    /// <summary>On a disk with little space a work is applied in parts. The source's hash belongs to its end only.</summary>
    private void Apply(ApplyWork work)
    {
        if (work.Entries.Count > 1 && random.Chance(0.1))
        {
            (ApplyWork first, ApplyWork rest) = work.SplitAt(1 + random.Below(work.Entries.Count - 1));
            observer.Post(new BatchApplied(applier.ApplyBatch(first) with { EndsWork = false }));
            observer.After(random.Between(1, 100) * Ns.Microsecond, () => Apply(rest));
            return;
        }

        AppliedBatch batch = applier.ApplyBatch(work);
        cluster.Trace.Add(observer.Number, "applied {0}..{1}", work.FirstIndex, batch.LastIndex);
        Done(new BatchApplied(batch));
    }

    private void Switch(InstallWork work)
    {
        cluster.Coverage.Observers.Snapshots++;
        cluster.Coverage.Observers.LaterSnapshots += Applied > 0 ? 1 : 0;
        cluster.Trace.Add(observer.Number, "switches from {0} to the state at {1}", Applied, work.Manifest.At.Index);
        Done(applier.Switch(work));
        work.Installation.Dispose();
        observer.Receiver.Switched();
    }

    private void Done(ReplicaEvent report)
    {
        isBusy = false;
        observer.Post(report);
        Next();
    }
}
