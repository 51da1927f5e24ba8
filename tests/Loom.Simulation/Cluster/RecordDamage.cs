using Loom.Simulation.Engine;
using Loom.Store.Mvcc;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Damages records on all members at once (S9). Each record has one member that keeps its good copy, and may be down or
/// cut off. So no value may be lost.
/// </summary>
internal sealed class RecordDamage(SimCluster cluster)
{
    private const long RepairBound = 10 * Ns.Second;

    public void Happen(SimRandom random)
    {
        foreach (SimMember keeper in cluster.Members)
        {
            // The newest first: the next writes compare their values.
            RecordKey[] kept =
            [
                .. keeper.Records.Durable.Where(at => at.Main % cluster.Members.Count == keeper.Number).Reverse(),
            ];
            foreach (RecordKey at in kept.Where((_, place) => random.Chance(place < 8 ? 0.5 : 0.02)))
            {
                foreach (SimMember victim in cluster.Members.Where(other => other != keeper && random.Chance(0.8)))
                {
                    cluster.Coverage.RecordsDamaged += victim.DamagedRecords.Add(at) ? 1 : 0;
                }
            }
        }

        cluster.Trace.Add(-1, "damages records: {0} so far", cluster.Coverage.RecordsDamaged);
    }

    /// <summary>All members are up and connected. One scrub of each must leave no damage.</summary>
    public void DemandRepaired()
    {
        long until = cluster.Scheduler.Now + RepairBound;
        while (
            cluster.Members.Where(member => ((SimRecords)member.Process.Machine.Records).Scrub() > 0).ToArray()
                is [var damaged, ..]
        )
        {
            if (cluster.Scheduler.Now > until)
            {
                throw new SimulationFailure(
                    "not-repaired",
                    $"n{damaged.Number} has records without a good copy, though one member kept each"
                );
            }

            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (100 * Ns.Millisecond));
        }
    }
}
