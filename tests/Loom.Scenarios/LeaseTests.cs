using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Leases of three real processes whose leader dies, or which all stop (T5): none ends before its time has passed, and
/// none gets its whole time again.
/// The tests read the time that the lease has left, so a slow machine does not fail them.
/// </summary>
[Category(Tier.Slow)]
public sealed class LeaseTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("leased");

    /// <summary>
    /// etcd would begin the twenty seconds again at the new leader, and the key would live for thirty-six.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_leader_that_is_killed_neither_ends_a_lease_nor_begins_its_time_again()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess other = cluster.Members.First(node => node != leader);
        Stopwatch time = await GrantAsync(other, seconds: 20);
        await cluster.UntilAsync(async () => await SecondsLeftAsync(other) < 5);
        leader.Kill();
        long mostLeft = await UntilEndAsync(cluster, other);
        TimeSpan lived = time.Elapsed;
        TestContext.Out.WriteLine($"the key lived for {lived.TotalSeconds:F2} s");
        Assert.That(lived, Is.GreaterThanOrEqualTo(TimeSpan.FromSeconds(20)), "ended early");
        Assert.That(mostLeft, Is.LessThan(10), "its time began again");
    }

    /// <summary>Renewals go to whoever leads, from any member; while they come nothing ends.</summary>
    [Test]
    public async Task A_lease_that_is_renewed_lives_through_two_changes_of_leader()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess other = (await FollowerAsync(cluster))!;
        Stopwatch time = await GrantAsync(other, seconds: 8);
        using CancellationTokenSource stop = new();
        Task<List<long>> renewing = RenewAsync(other, stop.Token);
        for (int round = 0; round < 2; round++)
        {
            await Task.Delay(TimeSpan.FromSeconds(3));
            MemberProcess leader = await cluster.LeaderAsync();
            if (leader == other)
            {
                continue;
            }

            leader.Kill();
            await Task.Delay(TimeSpan.FromSeconds(3));
            cluster.Start(leader);
            await cluster.WaitUntilServingAsync();
        }

        await stop.CancelAsync();
        List<long> responses = await renewing;
        Assert.That(time.Elapsed, Is.GreaterThan(TimeSpan.FromSeconds(8)));
        Assert.That(responses, Has.Count.GreaterThan(5).And.All.EqualTo(8), cluster.Outputs());
        Assert.That((await other.Kv().RangeAsync(new RangeRequest { Key = Key })).Count, Is.EqualTo(1));
    }

    /// <summary>Time that nobody leads does not count: who wakes up finds its lease, and can renew it.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task All_members_that_stop_for_longer_than_the_lease_do_not_end_it()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess node = cluster.Members[0];
        Stopwatch time = await GrantAsync(node, seconds: 6);
        await Task.Delay(500);
        foreach (MemberProcess member in cluster.Members)
        {
            member.Pause();
        }

        TimeSpan paused = time.Elapsed;
        await Task.Delay(TimeSpan.FromSeconds(10));
        TimeSpan resumed = time.Elapsed;
        foreach (MemberProcess member in cluster.Members)
        {
            member.Resume();
        }

        await cluster.LeaderAsync();
        await Task.Delay(1000);
        Assert.That(
            (await node.Kv().RangeAsync(new RangeRequest { Key = Key })).Count,
            Is.EqualTo(1),
            "the pause counted as time"
        );
        long mostLeft = await UntilEndAsync(cluster, node);
        TimeSpan lived = time.Elapsed - (resumed - paused);
        TestContext.Out.WriteLine($"the key lived for {lived.TotalSeconds:F2} s beside the pause");

        // At most one election timeout of the pause counts.
        Assert.That(lived, Is.GreaterThanOrEqualTo(TimeSpan.FromSeconds(5)));
        Assert.That(mostLeft, Is.LessThan(6), "the pause gave it more time");
    }

    /// <summary>A key with a lease. The time begins before the lease can have.</summary>
    private static async Task<Stopwatch> GrantAsync(MemberProcess node, long seconds)
    {
        Stopwatch time = Stopwatch.StartNew();
        await node.Leases().LeaseGrantAsync(new LeaseGrantRequest { ID = 1, TTL = seconds });
        await node.Kv()
            .PutAsync(
                new PutRequest
                {
                    Key = Key,
                    Value = Key,
                    Lease = 1,
                }
            );
        return time;
    }

    private static async Task<MemberProcess?> FollowerAsync(ProcessCluster cluster)
    {
        MemberProcess leader = await cluster.LeaderAsync();
        return cluster.Members.FirstOrDefault(node => node != leader);
    }

    /// <summary>
    /// Twice a second, as a client with more timeout than sense; the times to live that were answered. A call that
    /// fails says nothing, and is made again.
    /// </summary>
    private static async Task<List<long>> RenewAsync(MemberProcess node, CancellationToken stop)
    {
        List<long> responses = [];
        while (!stop.IsCancellationRequested)
        {
            try
            {
                using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call = node.Leases()
                    .LeaseKeepAlive(deadline: DateTime.UtcNow.AddSeconds(2), cancellationToken: CancellationToken.None);
                await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 }, CancellationToken.None);
                if (await call.ResponseStream.MoveNext(CancellationToken.None))
                {
                    responses.Add(call.ResponseStream.Current.TTL);
                }
            }
            catch (RpcException) { }

            await Task.Delay(500, CancellationToken.None);
        }

        return responses;
    }

    private static async Task<long> SecondsLeftAsync(MemberProcess node) =>
        (
            await node.Leases()
                .LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 1 }, deadline: DateTime.UtcNow.AddSeconds(30))
        ).TTL;

    /// <summary>Waits until a linearizable read misses the key. Returns the most seconds that its lease had left meanwhile.</summary>
    private static async Task<long> UntilEndAsync(ProcessCluster cluster, MemberProcess node)
    {
        long most = -1;
        await cluster.UntilAsync(
            async () =>
            {
                try
                {
                    most = Math.Max(most, await SecondsLeftAsync(node));
                    RangeResponse range = await node.Kv()
                        .RangeAsync(new RangeRequest { Key = Key }, deadline: DateTime.UtcNow.AddSeconds(5));
                    return range.Count == 0;
                }
                catch (RpcException)
                {
                    return false;
                }
            },
            "the lease does not end"
        );
        return most;
    }
}
