using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: a frozen holder of a read lease delays the writes of the leased keys, and no others (G9). Method: the leader's
/// report says whether that lease was still out when a put was acknowledged. So no check measures a time.
/// </summary>
[Category(Tier.Full)]
public sealed class LeasedPrefixesTests
{
    private const string Inside = "config/rate";
    private const string Outside = "orders/1";

    [Test]
    public async Task A_frozen_holder_delays_only_the_writes_of_its_prefix_and_wakes_up_to_fresh_reads()
    {
        // Slow heartbeats make a lease last some seconds.
        string[] flags = ["--heartbeat-interval", "1s", "--election-timeout", "6s", "--read-lease-prefixes", "config/"];
        using ProcessCluster cluster = Clusters.NewThree(null, flags);
        await cluster.ServeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess holder = cluster.Members.First(member => member != leader);

        // On a busy machine the lease may end before the put does. The attempt then shows nothing, and is repeated.
        await cluster.UntilAsync(
            async () =>
            {
                holder.Resume();
                _ = await GetAsync(holder, Inside);
                if (!await HoldsAsync())
                {
                    return false;
                }

                holder.Pause();
                await PutAsync(leader, Outside);
                return await HoldsAsync();
            },
            "no put outside of the prefix was acknowledged while the frozen member held its lease"
        );

        await PutAsync(leader, Inside);
        Assert.That(await HoldsAsync(), Is.False, "a put inside the prefix must wait for the end of the lease");

        holder.Resume();
        Assert.That(await GetAsync(holder, Inside), Is.EqualTo("new"));
        Assert.That(await GetAsync(holder, Outside), Is.EqualTo("new"));

        async Task<bool> HoldsAsync()
        {
            MemberReport? report = await cluster.StatusAsync(leader);
            return report?.Members.Single(member => member.Name == holder.Name).HoldsReadLease == true;
        }
    }

    private static async Task PutAsync(MemberProcess member, string key) =>
        await member
            .Kv()
            .PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("new") });

    private static async Task<string?> GetAsync(MemberProcess member, string key)
    {
        Metadata ownKeys = new() { { "loom-read-scope", "keys" } };
        RangeResponse response = await member
            .Kv()
            .RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) }, ownKeys);
        return response.Kvs.SingleOrDefault()?.Value.ToStringUtf8();
    }
}
