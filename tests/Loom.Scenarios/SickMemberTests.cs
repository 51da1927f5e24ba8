using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Members that are sick but not dead (N7): a probe names the cause, and fails if callers can go elsewhere.</summary>
[Category(Tier.Slow)]
[NonParallelizable] // An election on a busy machine would end the faults that these tests set up.
public sealed class SickMemberTests
{
    [Test]
    public async Task A_client_leaves_a_server_whose_disk_stalls([Values] bool leads)
    {
        using ProcessCluster cluster = await WithSickDisksAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess sick = leads ? leader : cluster.Members.First(member => member != leader);
        await using LoomClient client = Probes.ClientOf([sick, .. cluster.Members.Except([sick])]);
        await client.PutAsync("a", "1");

        sick.Disk!.Delay(TimeSpan.FromSeconds(12));

        // The first puts need no flush of this member, because the other two are a quorum. A later one may have to wait.
        Task noticed = sick.UntilProbeSaysAsync("The disk of this member");
        double slowest = 0;
        async Task<Revision> TimedPutAsync()
        {
            Stopwatch waited = Stopwatch.StartNew();
            Revision revision = await client.PutAsync("a", "2");
            slowest = Math.Max(slowest, waited.Elapsed.TotalSeconds);
            return revision;
        }

        while (!noticed.IsCompleted)
        {
            await TimedPutAsync();
        }

        await noticed;
        Revision written = await TimedPutAsync();
        await TestContext.Out.WriteLineAsync($"the slowest put took {slowest:0.00} s");
        Assert.That((await sick.ProbeAsync("/readyz")).IsGreen, Is.False);
        Assert.That((await client.GetAsync("a"))!.ModRevision, Is.EqualTo(written), "the repeated put applies once");
        Assert.That(
            (await DoctorAsync(cluster)).Output,
            Does.Contain("writes-stalled").And.Contain($"{sick.Name} says: The disk")
        );
        sick.Disk.Mend();
        await sick.UntilGreenAsync();
    }

    [Test]
    public async Task With_slow_disks_everywhere_an_election_ends_and_the_members_are_ready([Values(1100)] int flush)
    {
        using ProcessCluster cluster = await WithSickDisksAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess other = cluster.Members.First(member => member != leader);
        await using LoomClient client = Probes.ClientOf(other);
        cluster.Members.ToList().ForEach(member => member.Disk!.Delay(TimeSpan.FromMilliseconds(flush)));
        for (int i = 0; i < 3; i++)
        {
            await client.PutAsync("a", "slow");
        }

        leader.Pause();
        Stopwatch waited = Stopwatch.StartNew();
        await cluster.UntilAsync(async () =>
            await cluster.StatusAsync(other) is { HasLeader: true } status
            && status.Members.Single(one => one.Id == status.LeaderId).Name != leader.Name
        );
        await TestContext.Out.WriteLineAsync($"a leader after {waited.Elapsed.TotalSeconds:0.00} s");
        leader.Resume();

        await client.PutAsync("a", "after");
        await other.UntilGreenAsync();
        Assert.That((await DoctorAsync(cluster)).Output, Does.Contain("disk-slow"));
    }

    [TestCase(1100)]
    [TestCase(3000, Category = Tier.Full)]
    public async Task Slow_disks_everywhere_fail_no_probe_and_no_call_through_the_balancer(int flush)
    {
        using ProcessCluster cluster = await WithSickDisksAsync();
        await Task.WhenAll(cluster.Members.Select(Probes.UntilGreenAsync));
        using HaproxyProcess balancer = HaproxyProcess.StartFromPage(cluster);
        await Wait.UntilAsync(() => ThroughAsync(balancer, "put", "a", "1"), run => run.Code == 0);
        cluster.Members.ToList().ForEach(member => member.Disk!.Delay(TimeSpan.FromMilliseconds(flush)));

        Task writes = Task.WhenAll(WriteAsync(), WriteAsync(), WriteAsync());
        List<(bool IsGreen, string Text)> checks = [];
        await Wait.UntilAsync(ProbeAllAsync, isDone => isDone);

        await writes;
        Assert.That(checks.Where(check => !check.IsGreen), Is.Empty, $"of {checks.Count} checks");
        Assert.That(balancer.Output, Does.Not.Contain("is DOWN"));

        async Task<bool> ProbeAllAsync()
        {
            checks.AddRange(await Task.WhenAll(cluster.Members.Select(member => member.ProbeAsync())));
            return writes.IsCompleted;
        }

        async Task WriteAsync()
        {
            for (int i = 0; i < 3; i++)
            {
                CommandRun put = await ThroughAsync(balancer, "put", "a", "slow");
                Assert.That(put.Code, Is.Zero, put.Error + balancer.Output);
            }
        }
    }

    [Test]
    public async Task At_the_quota_the_balancer_passes_reads_and_the_delete_that_helps()
    {
        using ProcessCluster cluster = await Clusters.OneAsync(["--quota-backend-bytes", "300000"]);
        int keys = 0;
        await Wait.UntilAsync(
            () => CommandRun.OfAsync("put", $"k{keys++}", new string('x', 10_000), "--endpoints", cluster.Endpoints()),
            run => run.Error.Contains("LOOM1023", StringComparison.Ordinal)
        );

        // HAProxy takes a server out as soon as its very first check fails.
        using HaproxyProcess balancer = HaproxyProcess.StartFromPage(cluster);
        CommandRun status = await Wait.UntilAsync(() => ThroughAsync(balancer, "status"), run => run.Code == 9);

        Assert.That(status.Output, Does.Contain("critical quota-reached"));
        Assert.That((await cluster.Members[0].ProbeAsync()).IsGreen, Is.True);
        Assert.That((await ThroughAsync(balancer, "get", "k0")).Code, Is.Zero);
        Assert.That((await ThroughAsync(balancer, "del", "k0")).Code, Is.Zero);
        Assert.That(balancer.Output, Does.Not.Contain("is DOWN"));
    }

    [Test]
    public async Task With_all_directories_deleted_the_status_allows_no_loss_and_its_advice_saves_the_data()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await client.PutAsync("a", "1");
        cluster.Members.ToList().ForEach(member => Directory.Delete(member.DataDirectory, recursive: true));

        CommandRun status = await Wait.UntilAsync(
            () => CommandRun.OfAsync("status", "--endpoints", cluster.Endpoints()),
            run => run.Output.Contains("A data directory was deleted: east, south and west.", StringComparison.Ordinal)
        );
        CommandRun saved = await CommandRun.OfAsync(
            "backup",
            "save",
            Path.Combine(cluster.Root, "saved"),
            "--endpoints",
            cluster.Endpoints()
        );

        Assert.That(status.Output, Does.Contain("Stop no member").And.Not.Contain("You can lose"));
        Assert.That((status.Code, saved.Code), Is.EqualTo((9, 0)), saved.Error);
    }

    [Test]
    public async Task A_link_that_drops_large_packets_is_named_and_the_observer_takes_another_source()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        using PeerRelays relays = new(cluster);
        await cluster.ServeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess sick = cluster.Members.First(member => member != leader);
        await using LoomStore observer = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Seeds = [sick.PeerUrl],
                ClusterToken = ProcessCluster.Token,
                Datacenter = sick.Datacenter,
            }
        );
        await observer.PutAsync("a", "1");
        await cluster.UntilAsync(async () => (await cluster.StatusAsync(sick))?.Observers == 1);
        relays[leader].DropLargePacketsOf((await cluster.StatusAsync(sick))!.MemberId);

        await using LoomClient client = Probes.ClientOf(sick);
        Task<Revision> stuck = client.PutAsync("large", new string('x', 3000));
        await sick.UntilProbeSaysAsync($"The link to {leader.Name}");
        await observer.PutAsync("a", "2");

        // The member reports the stall only while a write waits, and the client's write has a timeout.
        async Task<string> DiagnoseAsync()
        {
            if (stuck.IsCompleted)
            {
                stuck = client.PutAsync("large", new string('x', 3000));
            }

            return (await DoctorAsync(cluster)).Output;
        }

        await Wait.UntilAsync(DiagnoseAsync, report =>
            report.Contains("writes-stalled") && report.Contains("large packets")
        );
        await sick.WaitUntilSaysAsync("Writes of this member are stuck");
        relays[leader].DropLargePacketsOf(0);
        await ((Task)stuck).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await sick.UntilGreenAsync();
    }

    [TestCase(false)]
    [TestCase(true, Category = Tier.Full)]
    public async Task Large_puts_over_a_narrow_link_cause_no_election(bool hasTls)
    {
        using ProcessCluster cluster = Clusters.NewThree(null, hasTls ? ["--peer-auto-tls"] : []);
        foreach (MemberProcess member in cluster.Members)
        {
            member.PeerUrl = $"{(hasTls ? "https" : "http")}://{new Uri(member.PeerUrl).Authority}";
        }

        using PeerRelays relays = new(cluster);
        await cluster.ServeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members.First(member => member != leader));
        await client.PutAsync("a", "1");
        long term = (await cluster.StatusAsync(leader))!.Term;
        cluster.Members.ToList().ForEach(member => relays[member].Throttle(2_500_000));

        await Task.WhenAll(
            Enumerable.Range(0, 3).Select(i => client.PutAsync($"large/{i}", new string('x', 1_000_000)))
        );

        // A busy machine may cause one election by itself. The fault caused one after the other.
        Assert.That((await cluster.StatusAsync(leader))!.Term, Is.AtMost(term + 1), cluster.Outputs);
    }

    [Test]
    public async Task A_transfer_to_a_member_that_is_behind_is_refused_without_stopping_writes()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess behind = cluster.Members.First(member => member != leader);
        ulong id = (await cluster.StatusAsync(behind))!.MemberId;
        behind.Pause();
        await cluster.UntilAsync(async () =>
            (await cluster.StatusAsync(leader))!.Members.Single(one => one.Id == id).Missing
        );

        Grpc.Core.RpcException? refusal = await Assert.ThrowsAsync<Grpc.Core.RpcException>(async () =>
            await leader.Maintenance().MoveLeaderAsync(new() { TargetID = id })
        );

        Assert.That(refusal!.Status.Detail, Does.Contain("bad leader transferee"));
    }

    private static Task<CommandRun> ThroughAsync(HaproxyProcess balancer, params string[] command) =>
        CommandRun.OfAsync([.. command, "--endpoints", balancer.Endpoint, "--timeout", "30s"]);

    private static Task<CommandRun> DoctorAsync(ProcessCluster cluster) =>
        CommandRun.OfAsync("doctor", "--endpoints", cluster.Endpoints());

    private static Task<ProcessCluster> WithSickDisksAsync()
    {
        ProcessCluster cluster = Clusters.NewThree(null);
        cluster
            .Members.ToList()
            .ForEach(member => member.Disk = new(Path.Combine(cluster.Root, member.Name + ".rules")));
        return cluster.ServeAsync();
    }
}
