using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.Scenarios.Workload;
using Loom.Server.Cli;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// E7 with real processes under load: a datacenter dies, and soon one more member may die. Once it is back, all is as
/// before. The waits are ten times shorter than usual. AutopilotTests of Loom.Raft shows the rule with members in one
/// process.
/// </summary>
public sealed class AutopilotTests
{
    [Test]
    [Category(Tier.Full)]
    public async Task A_cluster_that_lost_a_datacenter_can_lose_one_more_member()
    {
        using ProcessCluster cluster = await Clusters.SixAsync("--autopilot-failover-delay", "3s");
        using ScenarioWorkload workload = new(cluster, seed: 31);
        workload.Start();
        string before = await RolesAsync(cluster);
        MemberProcess leader = await cluster.LeaderAsync();
        foreach (MemberProcess node in cluster.In(leader.Datacenter))
        {
            node.Kill();
        }

        // While the votes change, the new voters count already, and the advice is still the one that led to it.
        await UntilAsync(cluster, "two standbys have votes", async () =>
            (await StatusAsync(cluster)).Contains("vote until all voters have been well", StringComparison.Ordinal)
        );
        Assert.That(await StatusAsync(cluster), Does.Contain("You can lose any one more voter"));

        MemberProcess another = cluster.Members.First(n => n.IsRunning && !n.IsStandby);
        another.Kill();
        long acknowledged = workload.Acknowledged;
        await UntilAsync(cluster, "writes go on", () => Task.FromResult(workload.Acknowledged > acknowledged + 20));
        foreach (MemberProcess node in cluster.Members.Where(n => !n.IsRunning).ToArray())
        {
            cluster.Start(node);
        }

        await UntilAsync(cluster, "all is as before", async () => await RolesAsync(cluster) == before);
        await workload.StopAsync();
        await ScenarioVerdict.CheckAsync(cluster, workload);
    }

    private static async Task UntilAsync(ProcessCluster cluster, string what, Func<Task<bool>> isSo)
    {
        Stopwatch watch = Stopwatch.StartNew();
        try
        {
            await cluster.UntilAsync(isSo, "not yet: " + what);
        }
        catch (AssertionException)
        {
            TestContext.Out.WriteLine(await StatusAsync(cluster));
            throw;
        }

        TestContext.Out.WriteLine($"{what} after {watch.Elapsed.TotalSeconds:F1} s");
    }

    /// <summary>As every member that answers has them; empty while they differ or voters change.</summary>
    private static async Task<string> RolesAsync(ProcessCluster cluster)
    {
        string[] all =
        [
            .. (await Task.WhenAll(cluster.Members.Select(cluster.StatusAsync))).Select(status =>
                status is null ? "" : string.Join(", ", status.Members.Select(Describe).Order(StringComparer.Ordinal))
            ),
        ];
        return all.Distinct().Count() == 1 ? all[0] : "";
    }

    private static string Describe(ClusterMember member) => $"{member.Name} {member.Role}";

    /// <summary>What <c>loom status</c> prints on a terminal. The plain form has no advice of the autopilot.</summary>
    private static async Task<string> StatusAsync(ProcessCluster cluster)
    {
        using StringWriter output = new();
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = output,
            Error = output,
            Environment = new Dictionary<string, string>(),
            IsInputRedirected = true,
        };
        _ = await LoomCommandLine.RunAsync(
            [
                "status",
                "--output",
                "table",
                "--endpoints",
                string.Join(',', cluster.Members.Where(n => n.IsRunning).Select(n => n.ClientUrl)),
            ],
            context,
            [],
            CancellationToken.None
        );
        return output.ToString();
    }
}
