using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>E13: <c>loom config</c> changes what real processes do, also after a crash of all, and on an emptied one.</summary>
[TestFixture]
[Category(Tier.Full)]
internal sealed class ConfigCommandTests
{
    [Test]
    public async Task A_new_goal_decides_whether_one_datacenter_acknowledges_a_write_alone()
    {
        using ProcessCluster cluster = new(["a1@a", "a2@a", "b1@b"]);
        await cluster.StartAsync();

        // A refusal depends on the members that are missing. So the test awaits it by dry runs, which it can repeat.
        await UntilAsync(cluster["a1"], "config set placement-goal two-datacenters --dry-run", "--accept-risk");
        await UntilAsync(
            cluster["a1"],
            "config set placement-goal two-datacenters --accept-risk=drill --dry-run",
            "lies in two datacenters"
        );
        await UntilAsync(cluster["a1"], "config get placement-goal", "majority");
        await UntilAsync(
            cluster["b1"],
            "config set placement-goal two-datacenters --accept-risk=drill",
            "-> 'two-datacenters'"
        );

        cluster.KillAll();
        await cluster.StartAsync();
        await UntilAsync(cluster["a1"], "put before 1");
        cluster["b1"].Pause();
        Assert.That((await RunAsync(cluster["a1"], "put alone 1 --timeout 3s")).Code, Is.Not.Zero);
        cluster["b1"].Resume();

        // The log that an emptied member gets begins with the first goal.
        cluster["a2"].Kill();
        Directory.Delete(cluster["a2"].DataDirectory, recursive: true);
        cluster.Start("a2");
        await UntilAsync(cluster["a1"], "member wait a2");
        await UntilAsync(cluster["a2"], "config get placement-goal", "two-datacenters");
        await Wait.UntilAsync(() => RunAsync(cluster["a2"], "status"), run => run.Code == 0, run => run.Output);

        await UntilAsync(
            cluster["a2"],
            "config set placement-goal majority --dry-run",
            "could acknowledge writes alone"
        );
        await UntilAsync(cluster["a2"], "config set placement-goal majority", "could acknowledge writes alone");
        await UntilAsync(cluster["a2"], "config set placement-goal majority --accept-risk=drill", "-> 'majority'");
        cluster["b1"].Kill();
        await UntilAsync(cluster["a1"], "put alone 2");
        const string Stricter = "config set placement-goal two-datacenters --accept-risk=drill";
        await UntilAsync(cluster["a1"], $"{Stricter} --dry-run", "start the missing members first");
        await UntilAsync(cluster["a1"], Stricter, "start the missing members first");
        await UntilAsync(cluster["a1"], "put alone 3");
    }

    [Test]
    public async Task The_autopilot_follows_the_setting_and_not_the_flags()
    {
        using ProcessCluster cluster = new(["a1@a", "b1@b", "c1@c", "c2@c/standby"]);
        await cluster.StartAsync("--autopilot-failover-delay", "0");
        await UntilAsync(cluster["a1"], "status -o table", "switched off");
        await UntilAsync(cluster["b1"], "config set autopilot-failover-delay 2s", "'off' -> '2s'");

        cluster["c1"].Kill();
        await UntilAsync(cluster["a1"], "member list", "c2\tc\tvoter");
        await UntilAsync(cluster["a1"], "events", "The setting autopilot-failover-delay is now '2s'");
        await UntilAsync(
            cluster["a1"],
            "config get -o json",
            """{"name":"autopilot-failover-delay","value":"2s","shared":true,"""
        );

        cluster.Start("c1", "--autopilot-failover-delay", "0");
        await Wait.UntilAsync(() =>
            cluster["c1"].Error.Contains("autopilot-failover-delay is '2s', not 'off'", StringComparison.Ordinal)
        );
    }

    private static Task<CommandRun> RunAsync(MemberProcess member, string line) =>
        CommandRun.OfAsync(["--endpoints", member.Endpoint, .. line.Split(' ')]);

    /// <summary>Until the command prints this text; without one, until it succeeds.</summary>
    private static Task<CommandRun> UntilAsync(MemberProcess member, string line, string? text = null) =>
        Wait.UntilAsync(
            () => RunAsync(member, line),
            run => text is null ? run.Code == 0 : (run.Output + run.Error).Contains(text, StringComparison.Ordinal),
            run => $"{line}: {run}"
        );
}
