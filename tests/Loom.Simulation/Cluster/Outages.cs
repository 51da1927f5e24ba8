using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Outages that last longer than the timeout of the autopilot: one member, one datacenter, or one member after
/// another is not heard.
/// </summary>
internal sealed class Outages(SimCluster cluster, SimRandom random)
{
    public void Begin()
    {
        SimMember chosen = random.Pick(cluster.Members);
        int kind = random.Below(3);
        long duration = cluster.Swarm.FailoverDelay * random.Between(10, 50) / 10;
        cluster.Coverage.Outages++;
        cluster.Trace.Add(chosen.Number, "is away for {0} ms, kind {1}", duration / Ns.Millisecond, kind);
        foreach (
            SimMember member in cluster.Members.Where(m =>
                m == chosen || (kind == 0 && m.Place.Datacenter == chosen.Place.Datacenter)
            )
        )
        {
            Isolate(member, duration);
        }

        if (
            random.Chance(0.5)
            && cluster.Members.FirstOrDefault(m => !m.IsVoter && m.Place.Datacenter == chosen.Place.Datacenter)
                is { } standby
            && standby != chosen
        )
        {
            // The one that would get the vote has no data (E7).
            standby.LosesState = true;
            standby.End(MemberEnd.Killed);
        }

        if (kind == 1)
        {
            // While the vote of the first one moves.
            Isolate(random.Pick(cluster.Members), duration);
        }
    }

    private void Isolate(SimMember member, long duration)
    {
        foreach (SimMember other in cluster.Members.Where(m => m != member))
        {
            cluster.Nemesis.CutFor(member.Number, other.Number, duration);
            cluster.Nemesis.CutFor(other.Number, member.Number, duration);
        }
    }
}
