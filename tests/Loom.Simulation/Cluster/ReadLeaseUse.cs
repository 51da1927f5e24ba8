using Loom.Raft;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>The operator's setting for read leases, which changes under load, and the rule that each lease must keep.</summary>
internal sealed class ReadLeaseUse(SimCluster cluster)
{
    private long duration = cluster.Swarm.ReadLeaseDuration;

    /// <summary>Turns leases off, on, or gives them another duration.</summary>
    public void Switch(SimRandom random)
    {
        duration = duration > 0 && random.Chance(0.5) ? 0 : cluster.Swarm.ReadLeaseDuration * random.Between(1, 4) / 2;
        cluster.Trace.Add(-1, "wants read leases of {0} ms", duration / Ns.Millisecond);
    }

    /// <summary>What the leader appends for the operator, or null.</summary>
    public Configuration? Next(Configuration now)
    {
        TimeSpan wanted = TimeSpan.FromMilliseconds(duration / Ns.Millisecond);
        return !now.IsJoint && now.ReadLeaseDuration != wanted ? now with { ReadLeaseDuration = wanted } : null;
    }

    /// <summary>
    /// After each step of any member. A reader could come at this moment to any member, also to one whose loop is
    /// paused. So no lease that is valid by its holder's clock may end below a committed entry (G4).
    /// </summary>
    public void Check()
    {
        if (cluster.Swarm.ReadLeaseDuration == 0)
        {
            return;
        }

        foreach (SimMember member in cluster.Members)
        {
            if (
                member is { IsUp: true, Process.Lease.Published: { } lease }
                && member.Process.Clock.Now < lease.Until
                && lease.Index < cluster.Checker.HighestCommit
            )
            {
                throw new SimulationFailure(
                    "stale-lease",
                    $"the read lease of n{member.Number} from term {lease.Term} reaches {lease.Index} and lasts {lease.Until - member.Process.Clock.Now} ns more, but {cluster.Checker.HighestCommit} is committed"
                );
            }
        }
    }
}
