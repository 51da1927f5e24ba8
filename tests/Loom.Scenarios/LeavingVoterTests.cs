using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// An operator's script stops a member as soon as any tool no longer lists it (E17). The voter c1 is down, so the change
/// needs the vote of a1, which leaves. Slow disks make each step of the change last long enough to be seen.
/// </summary>
[Category(Tier.Full)]
[NonParallelizable]
public sealed class LeavingVoterTests
{
    private static readonly string[] WithStandby = ["a1@a", "b1@b", "c1@c", "a2@a/standby"];
    private static readonly string[] FourVoters = ["a1@a", "b1@b", "c1@c", "d1@d"];

    [TestCase("replace a1 a2")]
    [TestCase("remove a1")]
    [TestCase("demote a1")]
    public async Task Writes_go_on_if_a_voter_is_stopped_as_soon_as_any_tool_stops_listing_it(string command)
    {
        using ProcessCluster cluster = await StartAsync(command.Contains("a2") ? WithStandby : FourVoters, flush: 150);
        await using LoomStore observer = await LoomStore.OpenAsync(
            new LoomOptions { Seeds = [cluster["b1"].PeerUrl], ClusterToken = ProcessCluster.Token }
        );
        await observer.ReadBarrierAsync();
        MemberProcess[] staying = [cluster["b1"], cluster.Members[^1]];
        Func<Task<bool>>[] lists =
        [
            () => Task.FromResult(observer.Cluster.Members.Any(one => one is { Name: "a1", Role: MemberRole.Voter })),
            .. staying.SelectMany(member =>
                ListsOf(member, isRemoved: !command.StartsWith("demote", StringComparison.Ordinal))
            ),
        ];

        Task<CommandRun> change = ChangeAsync(cluster, command);
        Task[] scripts = [.. lists.Select(hasVoter => Wait.UntilAsync(hasVoter, isListed => !isListed))];
        await await Task.WhenAny(scripts);
        cluster["a1"].Kill();

        CommandRun put = await RunAsync(cluster["b1"], "put", "a", "1");
        Assert.That(put.Code, Is.Zero, put.Error);
        await Task.WhenAll([change, .. scripts]);
    }

    [Test]
    public async Task A_repeated_command_waits_for_the_change_that_is_under_way()
    {
        using ProcessCluster cluster = await StartAsync(WithStandby, flush: 1000);
        Task<CommandRun> first = ChangeAsync(cluster, "replace a1 a2");
        await UntilLeavingAsync(cluster);

        CommandRun[] repeats = await Task.WhenAll(
            ChangeAsync(cluster, "replace a1 a2 --dry-run"),
            ChangeAsync(cluster, "replace a1 a2"),
            ChangeAsync(cluster, "remove a1"),
            ChangeAsync(cluster, SyncWithoutA1(cluster)),
            first
        );

        Assert.That(repeats.Select(run => run.Code), Is.All.Zero, string.Concat(repeats.Select(run => run.Error)));
        Assert.That(repeats.Select(run => run.Output), Has.None.Contain("\ta1\t").And.All.Contain("\ta2\t"));
    }

    [Test]
    public async Task Commands_wait_until_their_own_timeout_for_a_change_that_is_held_up()
    {
        using ProcessCluster cluster = await StartAsync(WithStandby, flush: 1000);
        Task<CommandRun> first = ChangeAsync(cluster, "replace a1 a2", "3m");
        await UntilLeavingAsync(cluster);
        cluster["a1"].Kill();
        string[] repeats = ["replace a1 a2", "remove a1", "promote a2", SyncWithoutA1(cluster)];
        Task<CommandRun>[] patient = [first, .. repeats.Select(command => ChangeAsync(cluster, command, "3m"))];

        // This timeout is longer than a member waits for one call.
        CommandRun hasty = await ChangeAsync(cluster, "replace a1 a2", "12s");
        Assert.That(hasty.Code, Is.AnyOf(5, 7), hasty.Error);
        Assert.That(patient.Where(run => run.IsCompleted).Select(run => run.Result.Error), Is.Empty);

        cluster.Members.ToList().ForEach(member => member.Disk!.Mend());
        cluster.Start("a1");
        CommandRun[] runs = await Task.WhenAll(patient);
        Assert.That(runs.Select(run => run.Code), Is.All.Zero, string.Concat(runs.Select(run => run.Error)));
        Assert.That(runs.Select(run => run.Output), Has.None.Contain("\ta1\t").And.All.Contain("\ta2\ta\tvoter"));

        CommandRun late = await ChangeAsync(cluster, "replace a1 a2");
        Assert.That(late.Code, Is.Zero, late.Error);
        Assert.That(late.Error, Does.Contain("a2 votes already and the cluster has no member 'a1'"));
        Assert.That((await ChangeAsync(cluster, SyncWithoutA1(cluster))).Code, Is.Zero);
    }

    /// <summary>Both commands list the members before the first has added one, so the leader refuses the second.</summary>
    [Test]
    public async Task A_member_that_two_commands_add_at_once_is_added_once_and_both_say_how_to_start_it()
    {
        using ProcessCluster cluster = await StartAsync(WithStandby, flush: 1000);
        const string Add = "add b2 --standby --datacenter b --peer-urls http://127.0.0.1:1";

        CommandRun[] runs = await Task.WhenAll(ChangeAsync(cluster, Add, "1m"), ChangeAsync(cluster, Add, "1m"));

        Assert.That(
            runs.Select(run => run.Error),
            Has.All.Contain($"--initial-cluster-token '{ProcessCluster.Token}'")
        );
        Assert.That(runs.Select(run => run.Output.Split("\tb2\t").Length - 1), Is.All.EqualTo(1));
    }

    [Test]
    public async Task The_status_and_the_doctor_name_a_voter_that_was_stopped_too_early_and_their_advice_helps()
    {
        using ProcessCluster cluster = await StartAsync(WithStandby, flush: 1000);
        Task<CommandRun> change = ChangeAsync(cluster, "replace a1 a2");
        await UntilLeavingAsync(cluster);
        cluster["a1"].Kill();

        foreach (string tool in (string[])["status", "doctor"])
        {
            await Wait.UntilAsync(
                async () =>
                    string.Join(
                        ' ',
                        (await RunAsync(cluster["b1"], tool)).Output.Split(
                            (char[])[' ', '\n'],
                            StringSplitOptions.RemoveEmptyEntries
                        )
                    ),
                output => output.Contains("hears a1, c1") && output.Contains("a1 is leaving, but it counts until")
            );
        }

        cluster.Members.ToList().ForEach(member => member.Disk!.Mend());
        cluster.Start("a1");
        await Wait.UntilAsync(() => RunAsync(cluster["b1"], "put", "a", "1"), put => put.Code == 0);
        await change;
    }

    /// <summary>Returns for each tool whether it shows a1 as before. etcd's list has no role for a demoted voter.</summary>
    private static IEnumerable<Func<Task<bool>>> ListsOf(MemberProcess asked, bool isRemoved)
    {
        yield return async () => (await RunAsync(asked, "member", "list")).Output.Contains("\ta1\ta\tvoter");
        if (isRemoved)
        {
            yield return async () =>
                (await asked.Cluster().MemberListAsync(new())).Members.Any(one => one.Name == "a1");
        }
    }

    private static async Task<ProcessCluster> StartAsync(string[] members, int flush)
    {
        ProcessCluster cluster = new(members) { HasAllFlags = true };
        foreach (MemberProcess member in cluster.Members)
        {
            member.Disk = new(Path.Combine(cluster.Root, member.Name + ".rules"));
            member.Options = ["--autopilot-failover-delay", "1h"];
        }

        await cluster.ServeAsync();
        cluster["c1"].Kill();
        await Wait.UntilAsync(() => RunAsync(cluster["b1"], "put", "a", "0"), put => put.Code == 0);
        cluster.Members.ToList().ForEach(member => member.Disk!.Delay(TimeSpan.FromMilliseconds(flush)));
        return cluster;
    }

    private static Task<CommandRun> UntilLeavingAsync(ProcessCluster cluster) =>
        Wait.UntilAsync(() => RunAsync(cluster["b1"], "member", "list"), list => list.Error.Contains("a1 is leaving"));

    private static string SyncWithoutA1(ProcessCluster cluster) =>
        "sync " + string.Join(',', cluster.Members.Skip(1).Select(member => member.ClusterEntry));

    private static Task<CommandRun> ChangeAsync(ProcessCluster cluster, string command, string timeout = "20s") =>
        CommandRun.OfAsync([
            "member",
            .. command.Split(' '),
            "--accept-risk",
            "a test",
            "--endpoints",
            cluster["b1"].Endpoint,
            "--timeout",
            timeout,
        ]);

    private static Task<CommandRun> RunAsync(MemberProcess asked, params string[] arguments) =>
        CommandRun.OfAsync([.. arguments, "--endpoints", asked.Endpoint, "--timeout", "20s"]);
}
