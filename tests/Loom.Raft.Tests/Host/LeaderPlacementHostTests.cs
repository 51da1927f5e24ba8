using Loom.Raft.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>E8 with real nodes: the leader goes where it is preferred, and no write fails by that.</summary>
[Parallelizable(ParallelScope.All)]
public sealed class LeaderPlacementHostTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task The_leader_moves_to_the_preferred_datacenter_and_no_write_fails()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Change = o => o.PreferredDatacenters = ["dc-south", "dc-west"];
        await cluster.StartAllAsync();
        CancellationToken limit = RaftCalls.Soon();
        for (int i = 0; await cluster.LeaderAsync() != "south"; i++)
        {
            limit.ThrowIfCancellationRequested();
            _ = await cluster["east"].ProposeAsync(BitConverter.GetBytes(i), limit);
        }

        await cluster.StopAsync("south");
        while (await cluster.LeaderAsync() != "west")
        {
            await Task.Delay(20, limit);
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_setting_of_the_cluster_overrules_the_option()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Change = o => o.PreferredDatacenters = ["dc-south"];
        await cluster.StartAllAsync();
        CancellationToken limit = RaftCalls.Soon();
        while (await cluster.LeaderAsync() != "south")
        {
            await Task.Delay(20, limit);
        }

        MembershipChange change = new([]) { Setting = (ClusterSettings.PreferredDatacenters, "dc-west") };
        _ = await cluster["east"].ChangeMembersAsync(change, limit);
        while (await cluster.LeaderAsync() != "west")
        {
            await Task.Delay(20, limit);
        }
    }
}
