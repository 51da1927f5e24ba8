using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// The liveness check for E8. The cluster is healed, and callers write three times as much as a narrow link carries.
/// If only the leader's links are narrow, no write may wait long. If all links are, leadership must come to rest.
/// </summary>
internal sealed class NarrowLinks(SimCluster cluster, SimRandom random)
{
    /// <summary>One write is sent at each heartbeat, so they go on for 30 election timeouts.</summary>
    private const int Writes = 300;

    private long Election => cluster.Swarm.ElectionTimeout;

    public void Demand(List<SimMember> present)
    {
        cluster.WorkloadEnded = true;
        cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (20 * Election));
        if (present.Find(member => member.IsLeader) is not { } leader || !HasSuccessors(leader))
        {
            return;
        }

        bool areAllNarrow = random.Chance(0.4);
        long written = cluster.Swarm.MaxValueBytes / 2 * Ns.Second / cluster.Swarm.Heartbeat;
        foreach (SimMember member in areAllNarrow ? present : [leader])
        {
            cluster.Trace.Add(member.Number, "gets narrow links");
            cluster.Network.Narrow(member.Number, written / 3);
        }

        long termBefore = leader.Process.Core.Term;
        long longestWait = Write([.. present.Where(member => member != leader && member.MayVote)]);
        long terms = cluster.Checker.HighestTerm - termBefore;
        int voters = leader.Process.Core.Configuration.Voters.Count();
        cluster.Network.WidenAll();
        if (!areAllNarrow && longestWait > (6 * Election) + (500 * Ns.Millisecond))
        {
            throw new SimulationFailure(
                "slow-leader-stays",
                $"a write waited {longestWait / Ns.Millisecond} ms behind the narrow links of n{leader.Number} (E8)"
            );
        }

        // Each voter may try once, and some election may take a second term.
        if (terms > voters + 1)
        {
            throw new SimulationFailure(
                "leaders-flap",
                $"narrow links caused {terms} terms among {voters} voters (E8)"
            );
        }
    }

    /// <summary>Returns whether the other voters could commit without this leader.</summary>
    private static bool HasSuccessors(SimMember leader) =>
        Raft.FurtherLosses.CanCommit(leader.Process.Core.Configuration, [leader.Id]);

    /// <summary>Sends the writes, whatever has become of earlier ones. Returns the longest time that one has waited.</summary>
    private long Write(SimMember[] callers)
    {
        Queue<(Progress Write, long At)> waiting = [];
        long longestWait = 0;
        for (int i = 0; i < Writes; i++)
        {
            Progress write = new(cluster, random.Pick(callers), 3000 + i) { Timeout = 1000 * Election };
            write.Start();
            waiting.Enqueue((write, cluster.Scheduler.Now));
            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + cluster.Swarm.Heartbeat);
            while (waiting.TryPeek(out (Progress Write, long At) oldest))
            {
                longestWait = Math.Max(longestWait, cluster.Scheduler.Now - oldest.At);
                if (!oldest.Write.IsDone)
                {
                    break;
                }

                waiting.Dequeue();
            }
        }

        return longestWait;
    }
}
