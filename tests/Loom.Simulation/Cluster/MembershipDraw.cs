using Loom.Raft;
using Loom.Raft.Model;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>Draws changes of the members: one to three steps, each for another machine. Or the other goal.</summary>
internal sealed class MembershipDraw(SimCluster cluster, SimRandom random)
{
    public MembershipChange Next(Configuration now)
    {
        if (cluster.Swarm.ChangesGoal && random.Chance(0.4))
        {
            return OtherGoal(now);
        }

        List<SimMember> machines = [.. cluster.Members];
        random.Shuffle(machines);
        if (random.Chance(0.2) && machines.Find(m => m.IsLeader) is { } leader)
        {
            _ = machines.Remove(leader);
            machines.Insert(0, leader);
        }

        int count = random.Pick([1, 1, 1, 2, 2, 3]);
        return new MembershipChange([.. machines.Take(count).SelectMany(m => StepsFor(now, m))])
        {
            AcceptRisk = random.Chance(0.9) ? "the simulator wants it" : null,
        };
    }

    private MembershipChange OtherGoal(Configuration now) =>
        new([])
        {
            Setting = (
                ClusterSettings.Goal,
                now.Goal == PlacementGoal.Majority ? ClusterSettings.TwoDatacenters : ClusterSettings.Majority
            ),
            AcceptRisk = random.Chance(0.7) ? "the simulator wants it" : null,
        };

    private IEnumerable<MemberStep> StepsFor(Configuration now, SimMember machine)
    {
        if (now.Members.FirstOrDefault(m => cluster.NumberOf(m.Id) == machine.Number) is not { } member)
        {
            return [Add(machine)];
        }

        return random.Below(10) switch
        {
            < 3 => [MemberStep.Remove(member.Id)],
            < 5 => [MemberStep.Remove(member.Id), Add(machine)],
            // A place without a name is known by its address alone.
            5 when member.Name.Length > 0 => [MemberStep.Update(member.Id, [Url(machine, random.Below(3))])],
            _ => [member.Role == MemberRole.Voter ? MemberStep.Demote(member.Id) : MemberStep.Promote(member.Id)],
        };
    }

    private MemberStep Add(SimMember machine)
    {
        MemberId id = new(random.Next() | 1);
        cluster.HasPlace(id, machine);

        // As etcd's call does it: the member says its name when it comes.
        bool nameless = random.Chance(0.2);
        return MemberStep.Add(
            id,
            nameless ? "" : machine.Place.Name,
            nameless ? "" : SimCluster.DatacenterOf(machine.Place),
            random.Pick([MemberRole.Joining, MemberRole.Joining, MemberRole.Standby, MemberRole.Learner]),
            [Url(machine, 0)]
        );
    }

    private static string Url(SimMember machine, int port) => $"http://{machine.Place.Name}:{2380 + port}";
}
