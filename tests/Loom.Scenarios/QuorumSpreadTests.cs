using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: with a voter and a standby in each of three datacenters, no datacenter ever acknowledges a write alone (E10).
/// Method: six real processes. Only the delays of the autopilot are shorter than by default.
/// </summary>
[NonParallelizable]
[Category(Tier.Slow)]
public sealed class QuorumSpreadTests
{
    [Test]
    public async Task After_the_autopilot_has_acted_any_datacenter_may_be_lost()
    {
        using LoomCluster cluster = await LoomCluster.StartAsync("--autopilot-failover-delay", "4s");
        (LoomProcess east, LoomProcess west) = (cluster.In("east").First(), cluster.In("west").First());
        await WaitAsync(cluster, async () => (await cluster.StatusAsync(east))?.FeatureLevel > 5);
        Each(cluster, "south", node => node.Kill());
        await WaitAsync(cluster, async () => (await VotersAsync(cluster, east)).Any(name => name.EndsWith('2')));
        Each(cluster, "south", cluster.Start);
        await cluster.WaitUntilServingAsync();

        foreach (string alone in (string[])["east", "west"])
        {
            LoomProcess[] others = [.. cluster.Nodes.Except(cluster.In(alone))];
            Array.ForEach(others, node => node.Pause());
            bool isAcknowledged = await PutAsync(cluster, cluster.In(alone).First(), "alone");
            Array.ForEach(others, node => node.Resume());
            Assert.That(isAcknowledged, Is.False, $"{alone} has acknowledged a write alone");
            await WaitAsync(cluster, () => PutAsync(cluster, east, "before the loss"));
        }

        Each(cluster, "east", node => node.Kill());
        await WaitAsync(cluster, () => PutAsync(cluster, west, "after the loss"));
        RangeResponse found = await cluster.Kv(west).RangeAsync(new RangeRequest { Key = Bytes("before the loss") });
        Assert.That(found.Count, Is.EqualTo(1));
    }

    /// <summary>etcd's calls have no field for a reason. They accept that less may be lost, but not this.</summary>
    [Test]
    public async Task A_call_of_etcd_s_API_cannot_give_one_datacenter_a_majority()
    {
        using LoomCluster cluster = await LoomCluster.StartAsync();
        LoomProcess east = cluster.In("east").First();
        Cluster.ClusterClient members = cluster.Members(east);
        Dictionary<string, ulong> ids = (await cluster.StatusAsync(east))!.Members.ToDictionary(m => m.Name, m => m.Id);
        await WaitAsync(cluster, () => SucceedsAsync(members.MemberPromoteAsync(new() { ID = ids["east2"] })));

        RpcException? refusal = await Assert.ThrowsAsync<RpcException>(async () =>
            await members.MemberRemoveAsync(new() { ID = ids["west1"] })
        );
        Assert.That(refusal!.Status.Detail, Does.Contain("datacenter east").And.Contain("--accept-risk"));
        Assert.That(await VotersAsync(cluster, east), Is.EquivalentTo(["east1", "east2", "west1", "south1"]));
    }

    private static void Each(LoomCluster cluster, string datacenter, Action<LoomProcess> act) =>
        cluster.In(datacenter).ToList().ForEach(act);

    private static async Task<string[]> VotersAsync(LoomCluster cluster, LoomProcess asked) =>
        [.. (await cluster.StatusAsync(asked))?.Members.Where(m => m.Role == "voter").Select(m => m.Name) ?? []];

    private static Task<bool> PutAsync(LoomCluster cluster, LoomProcess node, string key) =>
        SucceedsAsync(
            cluster.Kv(node).PutAsync(new PutRequest { Key = Bytes(key) }, deadline: DateTime.UtcNow.AddSeconds(3))
        );

    private static async Task<bool> SucceedsAsync<T>(AsyncUnaryCall<T> call)
    {
        try
        {
            _ = await call;
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private static async Task WaitAsync(LoomCluster cluster, Func<Task<bool>> condition)
    {
        DateTime until = DateTime.UtcNow.AddSeconds(60);
        while (!await condition())
        {
            Assert.That(DateTime.UtcNow, Is.LessThan(until), cluster.Outputs);
            await Task.Delay(100);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
