using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Admin.Protos;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.Scenarios.Workload;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// An earlier version and today's run side by side, each on the data of the other (0030). Two of three members are
/// upgraded and go back, and then all three are upgraded, while a client writes. No write fails, and the feature level
/// rises once the last member can follow.
/// </summary>
[NonParallelizable]
[Category(Tier.Full)]
public sealed class UpgradeTests
{
    private const int OldLevel = 5;
    private const int OldOperations = 128;
    private static readonly TimeSpan TokenTimeToLive = TimeSpan.FromSeconds(3);
    private static readonly string[] Options = ["--auth-token-ttl", $"{TokenTimeToLive.TotalSeconds}"];
    private string root = "";

    [SetUp]
    public void MakeRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-upgrade-").FullName;
    }

    [TearDown]
    public void RemoveRoot()
    {
        if (root.Length > 0)
        {
            Directory.Delete(root, recursive: true);
        }
    }

    /// <param name="commit">
    /// 5c90263 is the last one before members said their version, and a82417f did not know all of its commands.
    /// </param>
    [TestCase("5c90263")]
    [TestCase("a82417f")]
    public async Task Members_are_upgraded_one_by_one_and_back_without_a_failed_write(string commit)
    {
        using PreviousVersion before = new(commit);
        using ProcessCluster cluster = Clusters.NewThree(root, Options);
        cluster.Members.ToList().ForEach(member => member.Program = before.Program);
        await cluster.ServeAsync();
        UserTraffic user = await UserTraffic.StartAsync(cluster);

        await ReplaceAsync(cluster, user, cluster.Members[0], NodeProgram.Today);
        await ReplaceAsync(cluster, user, cluster.Members[1], NodeProgram.Today);
        Assert.That((await cluster.StatusAsync(cluster.Members[0]))!.FeatureLevel, Is.EqualTo(OldLevel));
        await RequireOldMemberNamedAsync(cluster);
        await RequireNothingNewInLogAsync(cluster, user);
        await ReplaceAsync(cluster, user, cluster.Members[0], before.Program);
        await ReplaceAsync(cluster, user, cluster.Members[1], before.Program);

        foreach (MemberProcess member in cluster.Members)
        {
            await ReplaceAsync(cluster, user, member, NodeProgram.Today);
        }

        await RequireRisenAsync(cluster);
        Assert.That((await user.CallAsync(ManyPuts(cluster))).Succeeded);
        await user.StopAsync();
        Assert.That(user.Failures, Is.Empty);
        Assert.That(user.Written, Is.GreaterThan(10));
        await RequireSameStateAsync(cluster, user);
    }

    /// <summary>The member that is not upgraded gets no message that it does not know, whether it leads or not.</summary>
    private static async Task RequireOldMemberNamedAsync(ProcessCluster cluster)
    {
        MemberProcess member = cluster.Members[0];
        MemberAddRequest add = new() { PeerURLs = { "http://127.0.0.1:1" } };
        Metadata root = await cluster.RootAsync(member);
        await RequireRefusedAsync(
            async () => await member.Cluster().MemberAddAsync(add, root, DateTime.UtcNow.AddSeconds(60)),
            $"{cluster.Members[2].Name} speaks version {OldLevel}"
        );
    }

    /// <summary>An older member stops at a command that it does not know.</summary>
    private static async Task RequireNothingNewInLogAsync(ProcessCluster cluster, UserTraffic user)
    {
        await user.UseAsync(cluster.Members[1]);
        await user.WriteWithTokenOfAsync(2 * TokenTimeToLive);
        LeaseGrantRequest grant = new() { TTL = 600 };
        LeaseGrantResponse lease = await user.CallAsync(
            (member, headers, deadline) => member.Leases().LeaseGrantAsync(grant, headers, deadline)
        );
        await user.CallAsync(Put(new PutRequest { Key = UserTraffic.Key("leased"), Lease = lease.ID }));

        string why = $"{cluster.Members[2].Name} runs an older version";
        ByteString large = ByteString.CopyFrom(new byte[3 << 20]);
        await RequireRefusedAsync(() => user.CallAsync(ManyPuts(cluster)), why);
        await RequireRefusedAsync(
            () => user.CallAsync(Put(new PutRequest { Key = UserTraffic.Key("large"), Value = large })),
            why
        );
        await cluster.WaitUntilServingAsync();
    }

    private static async Task RequireRefusedAsync(Func<Task> call, string why)
    {
        try
        {
            await call();
        }
        catch (RpcException exception)
        {
            Assert.That(exception.Status.Detail, Does.Contain(why));
            return;
        }

        Assert.Fail($"a call succeeded that not all members understand: {why}");
    }

    private static Func<MemberProcess, Metadata, DateTime, AsyncUnaryCall<PutResponse>> Put(PutRequest put) =>
        (member, headers, deadline) => member.Kv().PutAsync(put, headers, deadline);

    private static Func<MemberProcess, Metadata, DateTime, AsyncUnaryCall<TxnResponse>> ManyPuts(ProcessCluster cluster)
    {
        TxnRequest puts = new();
        for (int i = 0; i <= OldOperations; i++)
        {
            puts.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = UserTraffic.Key($"many{i}") } });
        }

        return (member, headers, deadline) => member.Kv().TxnAsync(puts, headers, deadline);
    }

    private static Task RequireRisenAsync(ProcessCluster cluster) =>
        cluster.UntilAsync(async () => (await cluster.StatusAsync(cluster.Members[0]))?.FeatureLevel > OldLevel);

    /// <summary>All that was written is on all members, and whatever version decided it, it decided the same.</summary>
    private static async Task RequireSameStateAsync(ProcessCluster cluster, UserTraffic user)
    {
        RangeRequest count = new()
        {
            Key = UserTraffic.Key("w"),
            RangeEnd = UserTraffic.Key("x"),
            CountOnly = true,
        };
        // Root logs in again where its token has ended meanwhile.
        await cluster.WaitUntilServingAsync();
        foreach (MemberProcess member in cluster.Members)
        {
            RangeResponse all = await member.Kv().RangeAsync(count, await cluster.RootAsync(member));
            Assert.That(all.Count, Is.EqualTo(user.Written), member.Name);
        }

        ClusterStatusResponse?[] atRest = await Wait.UntilAsync(
            () => Task.WhenAll(cluster.Members.Select(cluster.StatusAsync)),
            all => all.All(status => status is not null && status.AppliedIndex == all[0]?.AppliedIndex),
            _ => "the members do not come to rest\n" + cluster.Outputs()
        );
        Assert.That(atRest.Select(status => status!.ApplyHash).Distinct().Count(), Is.EqualTo(1));
    }

    /// <summary>The client writes through another member meanwhile, as one that knows several does.</summary>
    private static async Task ReplaceAsync(
        ProcessCluster cluster,
        UserTraffic user,
        MemberProcess member,
        string program
    )
    {
        await user.UseAsync(cluster.Members.First(other => other != member));
        Assert.That(await member.TerminateAsync(), Is.Zero, member.Tail());
        member.Program = program;
        member.Options =
            program == NodeProgram.Today
                ? [.. Options, "--max-txn-ops", $"{2 * OldOperations}", "--max-request-bytes", $"{4 << 20}"]
                : Options;
        cluster.Start(member);
        await cluster.WaitUntilServingAsync();
    }
}
