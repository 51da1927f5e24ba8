using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// The liveness check for E3: if a quorum can flush at all, an election ends. The cluster is healed, and then each flush
/// of some or all members takes longer than the election timeout. The leader dies, and a write must still go through.
/// </summary>
internal sealed class SlowDisks(SimCluster cluster, SimRandom random)
{
    /// <summary>Members that have not measured their disks yet fail several elections first, each twice as long.</summary>
    private const int MostFlushes = 150;

    /// <summary>With a window of one append, each entry that is not committed yet may take one of those flushes.</summary>
    private const int MostBacklog = 50;

    /// <summary>Only so many other entries earn more time, so a cluster that commits all but the demanded write still fails.</summary>
    private const int MostWaitingWrites = 300;

    public void Demand(List<SimMember> present)
    {
        // The other clients give up after less than one flush, and write again. Their backlog would grow without end (seed 7000280).
        cluster.WorkloadEnded = true;

        // What they have left is replicated while the disks are still quick (seed 7003368).
        _ = cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (60 * Ns.Second), () => Backlog(present) <= MostBacklog);

        long election = cluster.Swarm.ElectionTimeout;
        long slowest = random.Between(election, 5 * election);
        bool areEqual = random.Chance(0.5);
        foreach (SimMember member in cluster.Members)
        {
            // A candidate with a quick disk cannot know from its own flushes how long the votes of the others take.
            member.SlowFlushBy = areEqual ? slowest : random.Pick([0, election, slowest, slowest]);
        }

        cluster.Trace.Add(-1, "makes flushes slow, by up to {0} ms", slowest / Ns.Millisecond);
        if (random.Chance(0.5))
        {
            // With it, the members know their disks before the election.
            DemandWrite(present, slowest);
        }

        if (cluster.Members.FirstOrDefault(member => member.IsLeader) is { } leader)
        {
            leader.End(MemberEnd.Killed);
            cluster.Scheduler.After(random.Between(0, 2 * election), leader.Start);
        }

        DemandWrite(present, slowest);
        foreach (SimMember member in cluster.Members)
        {
            member.SlowFlushBy = 0;
        }
    }

    /// <summary>The number of entries in the longest log that are not committed.</summary>
    private long Backlog(List<SimMember> present) =>
        present.Max(member => member.IsUp ? member.Process.Log.LastIndex : 0) - cluster.Checker.HighestCommit;

    /// <summary>Any voter will do: a member that is far behind needs a flush for each window of entries that it lacks.</summary>
    private void DemandWrite(List<SimMember> present, long flush)
    {
        Progress[] writes =
        [
            .. from member in present
            where member.MayVote
            select new Progress(cluster, member, 1500 + member.Number) { Timeout = 20 * flush },
        ];
        Array.ForEach(writes, write => write.Start());
        long began = cluster.Scheduler.Now;
        long commitBefore = cluster.Checker.HighestCommit;
        long flushes = MostFlushes;
        while (!cluster.Scheduler.RunUntil(began + (flushes * flush), () => writes.Any(one => one.IsDone)))
        {
            // Earlier writes may have waited in the members, where Backlog does not see them. Each that was committed
            // meanwhile gets one more flush (seed 7004483). Elections that never end commit nothing, so they get none.
            long committed = Math.Min(cluster.Checker.HighestCommit - commitBefore, MostWaitingWrites);
            if (MostFlushes + committed <= flushes)
            {
                throw new SimulationFailure("no-liveness", $"no write was acknowledged within {flushes} slow flushes");
            }

            flushes = MostFlushes + committed;
        }
    }
}
