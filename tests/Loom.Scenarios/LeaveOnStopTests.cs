using Loom.Scenarios.Processes;
using Loom.Scenarios.Workload;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// E14 with real processes under load: all three voters get SIGTERM at once, twice, and no write is lost. The autopilot is
/// off, so only the members that stop can have moved the votes.
/// </summary>
[Category(Tier.Full)]
public sealed class LeaveOnStopTests
{
    [Test]
    public async Task Two_deployments_replace_all_voters_and_keep_the_quorum()
    {
        using ProcessCluster cluster = await Clusters.SixAsync(
            "--leave-on-stop",
            "--autopilot-failover-delay=0",
            "--election-timeout=4s"
        );
        using ScenarioWorkload workload = new(cluster, seed: 70);
        workload.Start();
        foreach (char generation in "12")
        {
            MemberProcess[] old = [.. cluster.Members.Where(member => member.Name.EndsWith(generation))];
            Assert.That(await Task.WhenAll(old.Select(member => member.TerminateAsync())), Is.All.Zero);
            Assert.That(old.Select(member => member.Error), Is.All.Contains("has given its vote to a standby"));

            long acknowledged = workload.Acknowledged;
            await cluster.UntilAsync(() => Task.FromResult(workload.Acknowledged > acknowledged + 20));
            await cluster.UntilAsync(async () =>
                await cluster.StatusAsync(cluster.Members.Except(old).First()) is MemberReport status
                && status.Members.All(m => m.Role == (m.Name.EndsWith(generation) ? "standby" : "voter"))
            );
            Array.ForEach(old, member => cluster.Start(member));
            await cluster.WaitUntilServingAsync();
        }

        await workload.StopAsync();
        await ScenarioVerdict.CheckAsync(cluster, workload);
    }
}
