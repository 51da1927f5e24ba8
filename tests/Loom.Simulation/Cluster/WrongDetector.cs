using Loom.Raft.Consensus;
using Loom.Raft.Replica;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>The failure detector of all members in a seed.</summary>
internal enum DetectorKind
{
    /// <summary>That of the product.</summary>
    Right,

    /// <summary>That of the product, and false suspicions besides.</summary>
    Eager,

    /// <summary>It suspects each live peer all the time, and never a dead one.</summary>
    Wrong,
}

/// <summary>
/// Brings one process false suspicions and wrong measurements (E2). It goes on after all other faults have ended, so the
/// cluster must make progress under it.
/// </summary>
internal sealed class WrongDetector(SimMember member, MemberProcess process, SimRandom random)
{
    private readonly SimCluster cluster = member.Cluster;

    private DetectorKind Kind => cluster.Swarm.Detector;

    /// <summary>What the pings of a process would measure. Wrong values make the members disagree on their successors.</summary>
    public static long RoundTrip(SimMember member, MemberId peer, SimRandom random)
    {
        SimCluster cluster = member.Cluster;
        int other = cluster.NumberOf(peer);
        if (cluster.Swarm.Detector == DetectorKind.Wrong)
        {
            return random.Between(0, cluster.Swarm.ElectionTimeout);
        }

        return !cluster.Members[other].IsUp || cluster.Network.IsCut(member.Number, other) ? QuorumRoundTrip.Unknown
            : cluster.Swarm.Places[other].Datacenter == cluster.Swarm.Places[member.Number].Datacenter ? Ns.Millisecond
            : cluster.Network.WideRoundTrip;
    }

    public void Start()
    {
        if (Kind != DetectorKind.Right)
        {
            process.After(random.Between(cluster.Swarm.Heartbeat / 4, cluster.Swarm.Heartbeat), Suspect);
        }
    }

    private void Suspect()
    {
        RaftCore core = process.Core;
        if (Kind == DetectorKind.Wrong)
        {
            core.Inputs.MeasuredTimeout = random.Between(0, cluster.Swarm.ElectionTimeout);
        }

        foreach (SimMember peer in cluster.Members)
        {
            bool matters = peer != member && peer.IsUp && (core.Role == RaftRole.Leader || core.Leader == peer.Id);
            if (matters && (Kind == DetectorKind.Wrong || random.Chance(0.2)))
            {
                cluster.Coverage.FalseSuspicions++;
                process.Post(new PeerSilent(peer.Id));
            }
        }

        Start();
    }
}
