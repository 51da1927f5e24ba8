using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Operators that start members under another address or with another version (0028, 0030): one, a whole datacenter,
/// all at once, or two that change places.
/// </summary>
internal sealed class Moves(SimCluster cluster, SimRandom random)
{
    private int ports = 2380;

    public void Begin()
    {
        SimMember chosen = random.Pick(cluster.Members);
        int kind = random.Below(4);
        SimMember other = random.Pick(cluster.Members);
        List<SimMember> movers =
        [
            .. cluster.Members.Where(m =>
                m == chosen
                || kind == 0
                || (kind == 1 && m.Place.Datacenter == chosen.Place.Datacenter)
                || (kind == 2 && m == other)
            ),
        ];
        cluster.Coverage.Moved += movers.Count;
        cluster.Trace.Add(chosen.Number, "moves, and {0} others with it", movers.Count - 1);
        foreach (SimMember member in movers)
        {
            member.End(MemberEnd.Killed);
        }

        if (kind == 2 && other != chosen)
        {
            (chosen.Setup, other.Setup) = (At(chosen, other.Setup.ListensAt), At(other, chosen.Setup.ListensAt));
            return;
        }

        foreach (SimMember member in movers)
        {
            member.Setup = At(
                member,
                random.Chance(0.7) ? $"http://{member.Place.Name}:{++ports}" : member.Setup.ListensAt
            );
        }
    }

    /// <summary>An operator asks any member for a level, whatever the members run. It may be the old one.</summary>
    public void AskForLevel(SimRandom own) =>
        Ask(own.Pick(cluster.Members), own.Chance(0.8) ? FeatureLevel.Newest : FeatureLevel.First);

    /// <summary>The operator ends the upgrade, and asks until the level has risen.</summary>
    public void FinishUpgrade()
    {
        if (cluster.Checker.Membership.Newest.Configuration.FeatureLevel < FeatureLevel.Newest)
        {
            Ask(random.Pick(cluster.Members), FeatureLevel.Newest);
            cluster.Scheduler.After(2 * cluster.Swarm.ElectionTimeout, FinishUpgrade);
        }
    }

    /// <summary>A leader raises the level, and a member comes back with the old version before it has heard of that.</summary>
    public void LevelRises()
    {
        SimMember member = random.Pick(cluster.Members);
        if (random.Chance(0.4))
        {
            cluster.Scheduler.After(random.Between(0, cluster.Swarm.Heartbeat / 5), () =>
            {
                if (!cluster.Network.Calm)
                {
                    member.End(MemberEnd.Killed);
                    member.Setup = member.Setup with { Speaks = Setup.OldVersion };
                }
            });
        }
    }

    /// <summary>The operators have found their mistakes, and installed the newest version everywhere.</summary>
    public void Mend()
    {
        foreach (SimMember member in cluster.Members.Where(m => m.Setup != m.Setup.Mended))
        {
            member.End(MemberEnd.Killed);
            member.Setup = member.Setup.Mended;
        }
    }

    /// <summary>Everyone is written down where it is, and the cluster uses the newest version.</summary>
    public bool AreWrittenDown(Configuration now) =>
        now.FeatureLevel == FeatureLevel.Newest
        && cluster.Members.All(m => now.Find(m.Id)?.PeerUrls.SequenceEqual([m.Setup.ListensAt]) == true);

    private void Ask(SimMember member, int level)
    {
        if (member is { IsUp: true, Setup.IsOld: false })
        {
            cluster.Trace.Add(member.Number, "is asked for the feature level {0}", level);
            SimMember.Ticket ticket = member.ChangeMembers(
                new MembershipChange([]) { Setting = (ClusterSettings.Level, ClusterSettings.Text(level)) },
                5 * cluster.Swarm.ElectionTimeout,
                _ => { }
            );
            ticket.OnProcessEnd = () => { };
        }
    }

    private Setup At(SimMember member, string url)
    {
        string mistake = random.Chance(0.5) ? "http://nowhere:2380" : random.Pick(cluster.Members).Setup.ListensAt;
        return new Setup(
            url,
            random.Chance(0.15) ? mistake : url,
            random.Chance(0.5) ? member.Setup.Speaks
                : random.Chance(0.3) ? Setup.OldVersion
                : ProtocolRange.Own
        );
    }
}
