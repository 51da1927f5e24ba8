using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: with a voter and a standby in each of three datacenters, no datacenter ever acknowledges a write alone (E10).
/// Method: six real processes. Only the delays of the autopilot are shorter than by default.
/// </summary>
[Category(Tier.Slow)]
public sealed class QuorumSpreadTests
{
    [Test]
    public async Task After_the_autopilot_has_acted_any_datacenter_may_be_lost()
    {
        using ProcessCluster cluster = await Clusters.SixAsync("--autopilot-failover-delay", "4s");
        (MemberProcess east, MemberProcess west) = (cluster.In("east").First(), cluster.In("west").First());
        Each(cluster, "south", node => node.Kill());
        await cluster.UntilAsync(async () => (await VotersAsync(cluster, east)).Any(name => name.EndsWith('2')));
        Each(cluster, "south", node => cluster.Start(node));
        await cluster.WaitUntilServingAsync();

        foreach (string alone in (string[])["east", "west"])
        {
            MemberProcess[] others = [.. cluster.Members.Except(cluster.In(alone))];
            Array.ForEach(others, node => node.Pause());
            bool isAcknowledged = await PutAsync(cluster.In(alone).First(), "alone");
            Array.ForEach(others, node => node.Resume());
            Assert.That(isAcknowledged, Is.False, $"{alone} has acknowledged a write alone");
            await cluster.UntilAsync(() => PutAsync(east, "before the loss"));
        }

        Each(cluster, "east", node => node.Kill());
        await cluster.UntilAsync(() => PutAsync(west, "after the loss"));
        RangeResponse found = await west.Kv().RangeAsync(new RangeRequest { Key = Bytes("before the loss") });
        Assert.That(found.Count, Is.EqualTo(1));
    }

    /// <summary>etcd's calls have no field for a reason. They accept that less may be lost, but not this.</summary>
    [Test]
    public async Task A_call_of_etcd_s_API_cannot_give_one_datacenter_a_majority()
    {
        using ProcessCluster cluster = await Clusters.SixAsync();
        MemberProcess east = cluster.In("east").First();
        Cluster.ClusterClient members = east.Cluster();
        Dictionary<string, ulong> ids = (await cluster.StatusAsync(east))!.Members.ToDictionary(m => m.Name, m => m.Id);
        await cluster.UntilAsync(() => SucceedsAsync(members.MemberPromoteAsync(new() { ID = ids["east2"] })));

        RpcException? refusal = await Assert.ThrowsAsync<RpcException>(async () =>
            await members.MemberRemoveAsync(new() { ID = ids["west1"] })
        );
        Assert.That(refusal!.Status.Detail, Does.Contain("datacenter east").And.Contain("--accept-risk"));
        Assert.That(await VotersAsync(cluster, east), Is.EquivalentTo(["east1", "east2", "west1", "south1"]));
    }

    private static void Each(ProcessCluster cluster, string datacenter, Action<MemberProcess> act) =>
        cluster.In(datacenter).ToList().ForEach(act);

    private static async Task<string[]> VotersAsync(ProcessCluster cluster, MemberProcess asked) =>
        [.. (await cluster.StatusAsync(asked))?.Members.Where(m => m.Role == "voter").Select(m => m.Name) ?? []];

    private static Task<bool> PutAsync(MemberProcess node, string key) =>
        SucceedsAsync(node.Kv().PutAsync(new PutRequest { Key = Bytes(key) }, deadline: DateTime.UtcNow.AddSeconds(3)));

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

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
