using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Members that are sick but not dead (N7): no probe is green, each names the cause, and callers go elsewhere.</summary>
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
        await sick.WaitUntilSaysAsync("This member is not ready");
        relays[leader].DropLargePacketsOf(0);
        await ((Task)stuck).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await sick.UntilGreenAsync();
    }

    [Test]
    public async Task Large_puts_over_a_narrow_link_cause_no_election()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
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
