using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>
/// Goal: no acknowledged write of EF Core is lost or applied twice, no refused one is applied, and no orphan appears. Method:
/// members and an observer run the <see cref="Workload"/> while processes die or stop, and the <see cref="Audit"/> follows.
/// </summary>
[Category(Tier.Slow)]
[NonParallelizable]
internal sealed class FaultTests
{
    [Test]
    public Task Writes_survive_the_loss_of_the_leaders_datacenter_and_its_locked_rows_become_free() =>
        RunAsync(async cluster =>
        {
            WorkloadServer leader = await cluster.LeaderAsync();
            await leader.AskAsync("hold");
            List<WorkloadServer> lost = [.. cluster.Servers.Where(one => one.Datacenter == leader.Datacenter)];

            // Starts of processes are most of this test's cost, so only in a thorough run does the datacenter come back.
            await (TestRun.IsThorough ? KillAndRestartAsync(cluster, lost) : KillAsync(cluster, lost));
        });

    [Test]
    [Category(Tier.Full)]
    public Task Writes_survive_kill_9_of_the_leader() =>
        RunAsync(async cluster => await KillAndRestartAsync(cluster, [await cluster.LeaderAsync()]));

    [Test]
    [Category(Tier.Full)]
    public Task Writes_survive_kill_9_of_a_follower() =>
        RunAsync(async cluster =>
        {
            WorkloadServer leader = await cluster.LeaderAsync();
            await KillAndRestartAsync(cluster, [cluster.Servers.First(one => one != leader)]);
        });

    [Test]
    [Category(Tier.Full)]
    public Task The_rows_that_a_killed_observer_has_locked_become_free() =>
        RunAsync(async cluster =>
        {
            await cluster.Observer.AskAsync("hold");
            await KillAndRestartAsync(cluster, [cluster.Observer]);
        });

    [Test]
    [Category(Tier.Full)]
    public Task Writes_survive_kill_9_of_all_servers_at_once() =>
        RunAsync(cluster => KillAndRestartAsync(cluster, [.. cluster.Servers]));

    [TestCase(true)]
    [TestCase(false)]
    [Category(Tier.Full)]
    public Task A_server_that_was_paused_until_its_lock_ended_cannot_commit_its_invoice_number(bool isLeader) =>
        RunAsync(async cluster =>
        {
            WorkloadServer paused = isLeader ? await cluster.LeaderAsync() : cluster.Observer;
            await paused.AskAsync("hold");
            await cluster.RushAsync();
            paused.Pause();
            await cluster.ProgressAsync(except: paused);
            paused.Resume();

            // Right after the pause, the server may not learn the outcome. The audit then finds a repeated number.
            Assert.That(await paused.AskAsync("commit"), Is.Not.EqualTo(nameof(Outcome.Acknowledged)));
            await cluster.ProgressAsync();
        });

    [Test]
    [Category(Tier.Full)]
    public Task Writes_that_lose_their_quorum_have_an_unknown_outcome_and_are_applied_at_most_once() =>
        RunAsync(async cluster =>
        {
            // A leader that has already noticed the pause rejects the commit instead, so that takes another try.
            const int MaxTries = 10;
            string outcome = "";
            for (int tries = 0; tries < MaxTries && outcome != nameof(Outcome.Unknown); tries++)
            {
                WorkloadServer leader = await cluster.LeaderAsync();
                List<WorkloadServer> followers = [.. cluster.Servers.Except([leader, cluster.Observer])];
                await leader.AskAsync("hold");
                await cluster.RushAsync();
                followers.ForEach(follower => follower.Pause());
                outcome = await leader.AskAsync("commit");
                followers.ForEach(follower => follower.Resume());
                await cluster.ProgressAsync();
            }

            Assert.That(outcome, Is.EqualTo(nameof(Outcome.Unknown)));
        });

    /// <summary>The other servers must go on meanwhile. Their invoices need the row that a victim may have locked.</summary>
    private static async Task KillAsync(WorkloadCluster cluster, List<WorkloadServer> victims)
    {
        await cluster.RushAsync();
        victims.ForEach(victim => victim.Kill());

        // Their last calls may still be in the pipes, and a restart would close those.
        await Task.WhenAll(victims.Select(victim => victim.WaitForExitAsync()));
        await cluster.ProgressAsync();
    }

    private static async Task KillAndRestartAsync(WorkloadCluster cluster, List<WorkloadServer> victims)
    {
        await KillAsync(cluster, victims);
        await WorkloadCluster.RestartAsync(victims);
        await cluster.ProgressAsync();
    }

    private static async Task RunAsync(Func<WorkloadCluster, Task> fault)
    {
        using WorkloadCluster cluster = new();
        await cluster.StartAsync();
        for (int round = 0; round < TestRun.Rounds; round++)
        {
            await fault(cluster);
        }

        await cluster.AuditAsync();
    }
}
