using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using Permission = Loom.Etcd.Protos.Permission;

namespace Loom.Scenarios.Importing;

/// <summary>Goal: no write that etcd has acknowledged is missing after the switch (I3), whatever broke before it.</summary>
[Category(Tier.Slow)]
public sealed class LiveImportTests
{
    [TestCase(EtcdRelease.V34, Category = Tier.Full)]
    [TestCase(EtcdRelease.V35)]
    public async Task Writes_under_load_survive_a_lost_leader_and_the_switch(EtcdRelease release)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release);
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await etcd.Channel.FillAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        using WatchedProcess follower = await cluster.FollowAsync(etcd.Endpoint);
        ConcurrentDictionary<string, long> acknowledged = [];
        Task writers = Task.WhenAll(Enumerable.Range(0, 3).Select(i => WriteAsync(etcd, $"w{i}/", acknowledged)));
        await Assert.CatchAsync<RpcException>(() => leader.Channel.PutAsync("early"));

        leader.Kill();
        long compacted = await etcd.Channel.PutAsync("while a member is down");
        MemberProcess other = cluster.Members.First(member => member != leader);
        await cluster.UntilAsync(async () =>
            (await other.Maintenance().StatusAsync(new())).Header.Revision >= compacted
        );
        await etcd.Channel.CompactAsync(compacted);
        await cluster.UntilAsync(async () => (await ImportCalls.HashAsync(other.Channel, 0)).Compacted == compacted);
        cluster.Start(leader);
        await cluster.WaitUntilReadyAsync();
        await new Lease.LeaseClient(etcd.Channel).LeaseGrantAsync(new() { ID = 9, TTL = 500 });

        CommandRun run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(await follower.WaitForExitAsync(), Is.Zero, follower.Tail());
        await writers.WaitAsync(Wait.Timeout);
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.DeleteAsync("k/"));
        await cluster.AssertEqualAsync(etcd, compacted);
        RangeResponse all = await leader.Channel.AllAsync();
        Assert.That(
            acknowledged
                .Select(pair => (pair.Key, pair.Value))
                .Except(all.Kvs.Select(pair => (pair.Key.ToStringUtf8(), pair.ModRevision))),
            Is.Empty
        );
        Assert.That(await leader.Channel.PutAsync("new", lease: 9), Is.EqualTo(all.Header.Revision + 1));
    }

    [TestCase(EtcdRelease.V34, Category = Tier.Full)]
    [TestCase(EtcdRelease.V35)]
    public async Task An_import_goes_on_after_a_break_that_outlasts_etcd_s_history(EtcdRelease release)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release);

        // Small steps, so that one revision takes several.
        using ProcessCluster cluster = await Clusters.OneAsync(["--max-request-bytes", "4096"]);
        string padding = new('p', 1000);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => etcd.Channel.PutAsync($"k/{i:000}{padding}")));
        using (WatchedProcess killed = await cluster.FollowAsync(etcd.Endpoint))
        {
            killed.Kill();
        }

        await etcd.Channel.DeleteAsync("k/0");
        await etcd.Channel.PutAsync($"k/000{padding}", "created again");
        await etcd.Channel.PutAsync($"k/100{padding}", "changed");
        long compacted = await etcd.Channel.DeleteAsync("k/11");
        await etcd.Channel.PutAsync($"k/001{padding}", "created again above the compaction");
        await etcd.Channel.DeleteAsync("k/2");
        await etcd.Channel.CompactAsync(compacted);

        CommandRun run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(run.Error, Does.Contain("going on after revision 301"));
        await cluster.AssertEqualAsync(etcd, compacted);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_follower_reads_etcd_again_when_it_missed_a_compaction_and_refuses_another_etcd()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using EtcdProcess other = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k/gone");
        using WatchedProcess follower = await cluster.FollowAsync(etcd.Endpoint);
        follower.Pause();
        await etcd.Channel.DeleteAsync("k/");
        long compacted = await etcd.Channel.FillAsync();
        follower.Resume();
        (uint, long) wanted = await ImportCalls.HashAsync(etcd.Channel, 0);
        await cluster.UntilAsync(async () => await ImportCalls.HashAsync(cluster.Members[0].Channel, 0) == wanted);
        Assert.That(follower.Tail(), Does.Contain("reading it again"));

        CommandRun run = await cluster.SwitchAsync(other.Endpoint);
        Assert.That(run.Error, Does.Contain("another source"));
        await other.Channel.PutAsync("it was not stopped");

        run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Code, Is.Zero, run.Error);
        await cluster.AssertEqualAsync(etcd, compacted);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_import_into_another_cluster_does_not_lift_the_fence_of_a_switch()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster first = await Clusters.OneAsync([]),
            second = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k");
        Assert.That((await first.SwitchAsync(etcd.Endpoint)).Code, Is.Zero);

        CommandRun run = await second.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Error, Does.Contain("switched to another cluster"));
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.PutAsync("k"));
    }

    /// <summary>Method: the alarm is raised as a switch of this cluster leaves it when it is killed.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task The_next_run_lifts_the_fence_of_a_switch_that_was_killed()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k");
        ulong id = (await cluster.Members[0].Channel.AllAsync()).Header.ClusterId;
        await new Maintenance.MaintenanceClient(etcd.Channel).AlarmAsync(
            new AlarmRequest
            {
                Action = AlarmRequest.Types.AlarmAction.Activate,
                Alarm = AlarmType.Corrupt,
                MemberID = (id << 24) | 1,
            }
        );
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.PutAsync("k"));

        using WatchedProcess follower = await cluster.FollowAsync(etcd.Endpoint);
        Assert.That(await etcd.Channel.PutAsync("k"), Is.EqualTo(3));
        await Assert.CatchAsync<RpcException>(() => cluster.Members[0].Channel.PutAsync("k"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_doctor_names_an_unfinished_import_and_no_recovery_makes_a_cluster_of_it()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await etcd.Channel.PutAsync("k");
        using WatchedProcess follower = await cluster.FollowAsync(etcd.Endpoint);
        MemberProcess leader = await cluster.LeaderAsync();
        CommandRun run = await CommandRun.OfAsync("doctor", "--wait", "15s", "--endpoints", leader.Endpoint);
        Assert.That(run.Output, Does.Contain("import-unfinished"));

        cluster.Members.ToList().ForEach(member => member.Kill());
        string lost = string.Join(',', cluster.Members.Where(member => member != leader).Select(member => member.Name));
        run = await CommandRun.OfAsync(
            "recover",
            leader.DataDirectory,
            "--lost",
            lost,
            "--data-dir",
            Path.Combine(cluster.Root, "new"),
            "--backup",
            Path.Combine(cluster.Root, "backup")
        );
        Assert.That(run.Error, Does.Contain("part of an import"));
        Assert.That(Directory.Exists(Path.Combine(cluster.Root, "new")), Is.False);
    }

    /// <summary>Method: the roles of both are too many bytes together. Only the last step finds that out.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_switch_that_is_refused_gives_etcd_its_writes_back()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k");
        await AddLargeRoleAsync(etcd.Channel, "theirs", 2);
        await Assert.CatchAsync<RpcException>(() => AddLargeRoleAsync(cluster.Members[0].Channel, "ours", 200));

        CommandRun run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Error, Does.Contain("has lifted its alarm in etcd"));
        Assert.That(run.Code, Is.Not.Zero);
        Assert.That(await etcd.Channel.PutAsync("k"), Is.EqualTo(3));
        await Assert.CatchAsync<RpcException>(() => cluster.Members[0].Channel.PutAsync("k"));

        await new Auth.AuthClient(etcd.Channel).RoleDeleteAsync(new() { Role = "theirs" });
        run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(await cluster.Members[0].Channel.PutAsync("k"), Is.EqualTo(4));
    }

    /// <summary>The client takes a new connection to the same member, and closes the old one under the call.</summary>
    [Test]
    public async Task A_switch_succeeds_although_the_response_to_its_last_step_is_lost()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k");
        etcd.Ctl("role add only-in-the-last-step");
        using Relay relay = new(cluster.Members[0].Endpoint);
        relay.MuteBehind("only-in-the-last-step"u8.ToArray());

        string[] import = ["import", "--endpoints", relay.Endpoint, "--timeout", "60s"];
        CommandRun run = await CommandRun.OfAsync([.. import, "--from", etcd.Endpoint, "--switch", "--no-wait"]);

        Assert.That((run.Code, relay.HasMuted), Is.EqualTo((0, true)), run.Error);
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.PutAsync("k"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_etcd_without_space_is_not_switched()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35);
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("k");
        await new Maintenance.MaintenanceClient(etcd.Channel).AlarmAsync(
            new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace }
        );

        CommandRun run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Error, Does.Contain("etcd has the alarm NOSPACE. Nothing was switched"));
        Assert.That((await cluster.Members[0].Channel.AllAsync()).Kvs, Is.Empty);
    }

    [TestCase(EtcdRelease.V34, Category = Tier.Full)]
    [TestCase(EtcdRelease.V35)]
    public async Task The_fence_stands_when_etcd_runs_out_of_space(EtcdRelease release)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release, "--quota-backend-bytes", "4000000");
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        for (int i = 0; i < 28; i++)
        {
            await etcd.Channel.PutAsync($"k/{i}", new string('x', 100_000));
        }

        CommandRun run = await cluster.SwitchAsync(etcd.Endpoint);
        Assert.That(run.Code, Is.Zero, run.Error);
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.PutAsync("large", new string('x', 1_400_000)));
        Assert.That(etcd.Ctl("alarm list").Split("NOSPACE"), Has.Length.EqualTo(3), "the fence's, and etcd's own");
        await Assert.CatchAsync<RpcException>(() => etcd.Channel.DeleteAsync("k/"));
    }

    [TestCase(false)]
    [TestCase(true)]
    [Category(Tier.Full)]
    public async Task A_switch_raises_a_disarmed_fence_again_and_ends_with_etcd_or_its_first_write(bool isWritten)
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        using WatchedProcess import = new();
        using (EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35))
        {
            await etcd.Channel.PutAsync("k");
            string[] arguments = ImportCalls.Arguments(cluster, "--from", etcd.Endpoint, "--switch");
            import.Start(NodeProgram.StartInfo(NodeProgram.Command(NodeProgram.Today, arguments)));
            await import.WaitUntilSaysAsync("watching that etcd");
            import.Pause();
            etcd.Ctl("alarm disarm");
            await (isWritten ? etcd.Channel.PutAsync("forgotten") : Task.CompletedTask);
            import.Resume();
            await import.WaitUntilSaysAsync(isWritten ? "from revision 2 to 3" : "is raised again");
            await Assert.CatchAsync<RpcException>(() => etcd.Channel.DeleteAsync("k"));
        }

        Assert.That(await import.WaitForExitAsync(), Is.EqualTo(isWritten ? 1 : 0), import.Tail());
    }

    /// <summary>A user in the context must do no harm while etcd does not ask for one.</summary>
    [TestCase(EtcdRelease.V35, true)]
    [TestCase(EtcdRelease.V35, false, Category = Tier.Full)]
    [TestCase(EtcdRelease.V34, true, Category = Tier.Full)]
    public async Task An_import_logs_in_at_etcd(EtcdRelease release, bool asksForUser)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(release, "--bcrypt-cost", "4");
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await etcd.Channel.PutAsync("key");
        string[] lines = ["user add root:r", "user grant-role root root", asksForUser ? "auth enable" : "user list"];
        Array.ForEach(lines, line => etcd.Ctl(line));
        Dictionary<string, string> home = new() { ["XDG_CONFIG_HOME"] = cluster.Root };
        await CommandRun.OfAsync(home, ["context", "add", "old", "--endpoints", etcd.Endpoint, "--user", "root:r"]);

        CommandRun run = await CommandRun.OfAsync(
            home,
            ImportCalls.Arguments(cluster, "--from", "old", "--switch", "--no-wait")
        );

        Assert.That(run.Code, Is.Zero, run.Error);
        run = await CommandRun.OfAsync("get", "key", "--endpoints", cluster.Members[0].Endpoint, "--user", "root:r");
        Assert.That(run.Code, Is.Zero, run.Error);
    }

    /// <summary>The key of a dead holder must not live for ever.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Users_of_a_running_etcd_keep_their_passwords_and_leases_end_after_the_switch()
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync(EtcdRelease.V35, "--bcrypt-cost", "4");
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await new Lease.LeaseClient(etcd.Channel).LeaseGrantAsync(new() { ID = 9, TTL = 20 });
        await etcd.Channel.PutAsync("lock", lease: 9);
        Array.ForEach(["user add root:r", "user grant-role root root", "auth enable"], line => etcd.Ctl(line));
        Dictionary<string, string> home = new() { ["XDG_CONFIG_HOME"] = cluster.Root };
        string[] context = ["context", "add", "old", "--endpoints", etcd.Endpoint];
        _ = await CommandRun.OfAsync(home, [.. context, "--user", "root"]);
        CommandRun run = await CommandRun.OfAsync(home, ImportCalls.Arguments(cluster, "--from", "old"));
        Assert.That(run.Error, Does.Contain("again with: --force --user root:PASSWORD"));
        run = await CommandRun.OfAsync(home, [.. context, "--force", "--user", "root:r"]);
        Assert.That(run.Code, Is.Zero, run.Error);

        Assert.That((await cluster.ImportAsync("--from", etcd.Endpoint)).Error, Does.Contain("--user is for Loom"));

        using WatchedProcess follower = await cluster.FollowAsync("old", home);
        run = await CommandRun.OfAsync(home, ImportCalls.Arguments(cluster, "--from", "old", "--switch", "--no-wait"));
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(await follower.WaitForExitAsync(), Is.Zero, follower.Tail());
        await Assert.CatchAsync<RpcException>(() => cluster.Members[0].Channel.AllAsync());
        await cluster.UntilAsync(async () =>
            (
                await CommandRun.OfAsync("get", "lock", "--endpoints", cluster.Members[0].Endpoint, "--user", "root:r")
            ).Code == 3
        );
    }

    private static async Task AddLargeRoleAsync(GrpcChannel store, string name, int permissions)
    {
        Auth.AuthClient auth = new(store);
        await auth.RoleAddAsync(new() { Name = name });
        for (int i = 0; i < permissions; i++)
        {
            Permission one = new() { Key = ByteString.CopyFromUtf8($"{i}".PadRight(60_000, 'k')) };
            await auth.RoleGrantPermissionAsync(new() { Name = name, Perm = one });
        }
    }

    /// <summary>Until etcd refuses.</summary>
    private static async Task WriteAsync(
        EtcdProcess etcd,
        string prefix,
        ConcurrentDictionary<string, long> acknowledged
    )
    {
        for (int i = 0; ; i++)
        {
            try
            {
                acknowledged[prefix + (i % 200)] = await etcd.Channel.PutAsync(prefix + (i % 200));
                await Task.Delay(10);
            }
            catch (RpcException exception)
                when (exception.StatusCode is StatusCode.DataLoss or StatusCode.ResourceExhausted)
            {
                return;
            }
            catch (RpcException exception) when (exception.StatusCode == StatusCode.Unavailable)
            {
                // etcd timed out, and may have written the key.
                acknowledged.TryRemove(prefix + (i % 200), out _);
            }
        }
    }
}
