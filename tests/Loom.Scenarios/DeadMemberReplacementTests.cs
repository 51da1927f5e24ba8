using Loom.Scenarios.Processes;
using Loom.Store.Inspection;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// An operator replaces dead members with the steps of change-members.md and lost-datacenter.md. The operator is slow,
/// so the autopilot has already lent the dead voter's vote to the new member.
/// </summary>
[Category(Tier.Full)]
public sealed class DeadMemberReplacementTests
{
    private static readonly string[] Voters = ["east1@east", "west1@west", "south1@south"];
    private static readonly string[] ShortDelay = ["--autopilot-failover-delay", "2s"];

    [Test]
    public async Task A_dead_voter_is_replaced_by_the_standby_that_already_has_its_vote()
    {
        using ProcessCluster cluster = new([.. Voters, "west2@west/standby"]);
        await StartAsync(cluster, cluster.Members.Take(3));
        cluster["west1"].Kill();

        await AddStandbyAsync(cluster, cluster["west2"]);
        await UntilRolesAsync(cluster, "east1 voter, south1 voter, west1 suspended, west2 stand-in");
        await ChangeAsync(cluster, "replace", "west1", "west2");

        await UntilRolesAsync(cluster, "east1 voter, south1 voter, west2 voter");
    }

    [Test]
    public async Task A_lost_datacenter_is_replaced_by_a_new_one()
    {
        using ProcessCluster cluster = new([
            .. Voters,
            "east2@east/standby",
            "west2@west/standby",
            "south2@south/standby",
            "north1@north/standby",
            "north2@north/standby",
        ]);
        await StartAsync(cluster, cluster.Members.Take(6));
        cluster["south1"].Kill();
        cluster["south2"].Kill();
        await UntilRolesAsync(
            cluster,
            "east1 voter, east2 stand-in, south1 voter, south2 standby, west1 voter, west2 stand-in"
        );

        await AddStandbyAsync(cluster, cluster["north1"]);
        await cluster.UntilAsync(async () =>
            (await RolesAsync(cluster)).Contains("north1 stand-in", StringComparison.Ordinal)
        );
        await ChangeAsync(cluster, "replace", "south1", "north1");
        await AddStandbyAsync(cluster, cluster["north2"]);
        await ChangeAsync(cluster, "remove", "south2");

        await UntilRolesAsync(
            cluster,
            "east1 voter, east2 standby, north1 voter, north2 standby, west1 voter, west2 standby"
        );
    }

    private static async Task StartAsync(ProcessCluster cluster, IEnumerable<MemberProcess> members)
    {
        MemberProcess[] founders = [.. members];
        string list = string.Join(',', founders.Select(member => member.ClusterEntry));
        foreach (MemberProcess member in founders)
        {
            cluster.Start(member, ["--initial-cluster", list, .. ShortDelay]);
        }

        await cluster.WaitUntilReadyAsync();
    }

    private static async Task AddStandbyAsync(ProcessCluster cluster, MemberProcess member)
    {
        CommandRun added = await ChangeAsync(
            cluster,
            "add",
            member.Name,
            "--standby",
            "--datacenter",
            member.Datacenter,
            "--peer-urls",
            member.PeerUrl
        );
        string list = added.Error.Split("--initial-cluster '")[1].Split('\'')[0];
        cluster.Start(member, "--initial-cluster", list, "--initial-cluster-state", "existing");
        CommandRun waited = await RunAsync(cluster, "wait", member.Name, "--for", "2m");
        Assert.That(waited.Code, Is.Zero, waited.Error);
    }

    /// <summary>Waits for a dry run first, which fails while a member has not caught up.</summary>
    private static async Task<CommandRun> ChangeAsync(ProcessCluster cluster, params string[] arguments)
    {
        await Wait.UntilAsync(() => RunAsync(cluster, [.. arguments, "--dry-run"]), run => run.Code == 0);
        CommandRun changed = await RunAsync(cluster, arguments);
        Assert.That(changed.Code, Is.Zero, changed.Error);
        return changed;
    }

    private static async Task UntilRolesAsync(ProcessCluster cluster, string expected) =>
        await Wait.UntilAsync(() => RolesAsync(cluster), roles => roles == expected);

    private static async Task<string> RolesAsync(ProcessCluster cluster)
    {
        MemberReport? status = await cluster.StatusAsync(cluster["east1"]);
        IEnumerable<string> roles = (status?.Members ?? []).Select(member =>
            $"{member.Name} {(member.IsStandIn ? "stand-in" : member.Role)}"
        );
        return string.Join(", ", roles.Order(StringComparer.Ordinal));
    }

    private static Task<CommandRun> RunAsync(ProcessCluster cluster, params string[] arguments) =>
        CommandRun.OfAsync(["member", .. arguments, "--endpoints", cluster["east1"].Endpoint, "--timeout", "60s"]);
}
