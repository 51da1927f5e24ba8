using Loom.Raft.Log;
using Loom.Simulation.Disk;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// E10, S8: a datacenter is lost with its disks, and the other ones lose their power. The recovery takes the log that
/// holds most, as <c>loom recover</c> does, and must find every committed entry in it.
/// It works on copies of the disks. So a seed goes on afterwards, and can lose a datacenter at many moments.
/// </summary>
internal sealed class DatacenterLoss(SimCluster cluster)
{
    public void Happen(SimRandom random)
    {
        int lost = random.Pick(cluster.Members).Place.Datacenter;
        SimMember[] survivors = [.. cluster.Members.Where(m => m.Place.Datacenter != lost)];

        // A survivor with a damaged or emptied disk is a second fault.
        if (
            !cluster.Checker.Datacenters.IsPromised
            || cluster.Swarm.DamageEntriesEvery > 0
            || survivors.Any(m => m.IsSpoiled || m.IsSeeking)
        )
        {
            return;
        }

        cluster.Coverage.DatacentersLost++;
        RecoveredLog[] logs = [.. survivors.Select(member => Open(member, random))];
        DurableLog best = logs.Select(one => one.Log).MaxBy(log => (log.TermAt(log.LastIndex), log.LastIndex))!;

        // Logs that agree on an entry agree on all before it. What has left a log is in its member's checkpoint.
        long needed = cluster.Checker.HighestCommit;
        if (
            needed > best.LastIndex
            || (needed > best.BaseIndex && best.TermAt(needed) != cluster.Checker.CommittedTerm(needed))
        )
        {
            throw new SimulationFailure(
                "lost-with-datacenter",
                $"datacenter {lost} is lost, and the best log of the others lacks the committed entry {needed}: it ends at {best.LastIndex} (E10)"
            );
        }

        foreach (RecoveredLog recovered in logs)
        {
            recovered.Log.Dispose();
        }
    }

    private RecoveredLog Open(SimMember member, SimRandom random)
    {
        SimulatedDisk copy = member.Disk.Clone(random.Next());
        copy.CapacityBytes = long.MaxValue;
        copy.PowerCut();
        return LogDirectory.Open(
            copy,
            SimCluster.LogDirectory,
            new LogIdentity(SimCluster.ClusterId, member.Id),
            random.Next(),
            cluster.LogOptions
        );
    }
}
