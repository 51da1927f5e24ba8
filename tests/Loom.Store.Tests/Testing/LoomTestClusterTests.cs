using Loom.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Testing;

/// <summary>Goal: each fault of the cluster in memory does to an application what the real fault does.</summary>
internal sealed class LoomTestClusterTests
{
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(15);
    private static readonly string[] All = ["east", "west", "south"];

    [TestCaseSource(nameof(All))]
    public async Task A_datacenter_that_is_cut_off_is_stale_and_refuses_writes_until_it_is_healed(string cut)
    {
        await using LoomTestCluster cluster = new();
        DateTimeOffset start = cluster.Time.GetUtcNow();
        await cluster[Other(cut)].WriteAsync("a", "1");

        cluster.Cut(cut);

        Assert.That(cluster.Leader, Is.Not.Null.And.Not.EqualTo(cut));
        await cluster[Other(cut)].WriteAsync("a", "2");
        Assert.That(cluster[cut].Read("a"), Is.EqualTo("1"));
        Assert.That(
            await FaultAsync(cluster[cut].WriteAsync("a", "3")),
            Is.EqualTo((LoomErrorCode.NoQuorum, WriteOutcome.NotApplied))
        );
        Assert.That(
            (await FaultAsync(cluster[cut].ReadBarrierAsync().AsTask())).Code,
            Is.EqualTo(LoomErrorCode.NoQuorum)
        );
        Assert.That(cluster[cluster.Leader!].Status.Raft.MissingVoters, Has.Count.EqualTo(1));

        cluster.Heal(cut);

        Assert.That(cluster[cut].Read("a"), Is.EqualTo("2"));
        await cluster[cut].WriteAsync("a", "4");
        Assert.That(cluster.Time.GetUtcNow(), Is.EqualTo(start));
    }

    [TestCaseSource(nameof(All))]
    public async Task A_write_during_a_cut_has_an_unknown_outcome_and_is_applied_once(string cut)
    {
        await using LoomTestCluster cluster = new();
        cluster.CutDuringNextWrite(cut);

        Assert.That((await FaultAsync(cluster[cut].WriteAsync("a", "1"))).Outcome, Is.EqualTo(WriteOutcome.Unknown));

        Assert.That((cluster[cut].Read("a"), cluster[Other(cut)].Read("a")), Is.EqualTo(((string?)null, "1")));
        cluster.Heal();
        Assert.That(cluster[cut].Get("a"u8.ToArray())?.Version, Is.EqualTo(1));
    }

    [TestCaseSource(nameof(All))]
    public async Task The_lock_of_a_killed_datacenter_is_taken_over_when_its_lease_has_ended(string killed)
    {
        await using LoomTestCluster cluster = new();
        LoomStore dead = cluster[killed];
        await using LockHandle first = await new LoomLock(dead, "jobs").AcquireAsync();
        Task<LockHandle> waiter = new LoomLock(cluster[Other(killed)], "jobs").AcquireAsync();

        await cluster.KillAsync(killed);

        Assert.That(() => dead.Read("a"), Throws.InstanceOf<LoomException>());
        await cluster.AdvanceAsync(Life - TimeSpan.FromTicks(1));
        Assert.That(cluster[Other(killed)].Get(first.FencingToken.Key), Is.Not.Null, "a crash gives nothing back");
        await cluster.AdvanceAsync(TimeSpan.FromTicks(1));
        await using LockHandle second = await waiter.WaitAsync(Texts.Timeout);
        await second.Fenced.WriteAsync("a", "1");
        Assert.That(cluster.Restart(killed).Read("a"), Is.EqualTo("1"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_job_stays_with_its_live_worker_and_is_taken_over_after_its_datacenter_is_killed()
    {
        await using LoomTestCluster cluster = new();
        JobQueue jobs = new(cluster["west"], "mail");
        string id = await jobs.EnqueuePlainAsync("letter"u8.ToArray());
        await using ManualWorker east = new JobQueue(cluster["east"], "mail").OpenManualWorker();
        JobContext first = await east.NextAsync();
        await using ManualWorker west = jobs.OpenManualWorker();

        await cluster.AdvanceAsync(TimeSpan.FromMinutes(11));
        await first.HeartbeatAsync("half"u8.ToArray());
        await cluster.KillAsync("east");
        Assert.That((await jobs.GetAsync(id))?.Info.State, Is.EqualTo(JobState.Running));
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(20));

        JobContext second = await west.NextAsync();
        Assert.That(second.Progress.ToArray(), Is.EqualTo("half"u8.ToArray()));
    }

    [Test]
    public async Task A_holder_that_is_cut_off_knows_before_its_lease_ends_and_one_with_a_quorum_keeps_its_lock()
    {
        await using LoomTestCluster cluster = new();
        await using LockHandle east = await new LoomLock(cluster["east"], "one").AcquireAsync();
        await using LockHandle west = await new LoomLock(cluster["west"], "two").AcquireAsync();
        cluster.Cut("east");

        await cluster.AdvanceAsync(TimeSpan.FromSeconds(14));
        Assert.That((east.LostToken.IsCancellationRequested, cluster["west"].Claims("one")), Is.EqualTo((true, 1L)));
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(5));
        Assert.That((west.LostToken.IsCancellationRequested, cluster["west"].Claims("one")), Is.EqualTo((false, 0L)));
    }

    [Test]
    public async Task Without_a_quorum_nothing_is_written_and_the_time_of_renewed_leases_stands_still()
    {
        await using LoomTestCluster cluster = new();
        await cluster["east"].LeaseAsync("a", Life);
        await cluster["east"].Leases.KeepAliveAsync(cluster["east"].Get("a")!.Lease);
        await cluster.KillAsync("west");
        cluster.Cut("south");

        Assert.That(cluster.Leader, Is.Null);
        Assert.That((await FaultAsync(cluster["east"].WriteAsync("b", "1"))).Code, Is.EqualTo(LoomErrorCode.NoQuorum));
        await cluster.AdvanceAsync(TimeSpan.FromHours(1));
        cluster.Heal();
        await cluster.AdvanceAsync(Life / 2);
        Assert.That(cluster["south"].Read("a"), Is.EqualTo("here"));
        await cluster.AdvanceAsync(Life / 2);
        Assert.That(cluster["south"].Read("a"), Is.Null);
    }

    [Test]
    public async Task All_members_crash_and_come_back_from_their_logs_with_the_same_leases()
    {
        await using LoomTestCluster cluster = new();
        await cluster["east"].WriteAsync("large", new string('x', 1200 * 1024));
        await cluster["east"].LeaseAsync("a", Life);
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(10));

        await Task.WhenAll(All.Select(cluster.KillAsync));
        Array.ForEach(All, datacenter => cluster.Restart(datacenter));

        Assert.That(All.Select(datacenter => cluster[datacenter].Read("large")?.Length), Is.All.EqualTo(1200 * 1024));
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(4));
        Assert.That(All.Select(datacenter => cluster[datacenter].Read("a")), Is.All.EqualTo("here"));
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.That(All.Select(datacenter => cluster[datacenter].Read("a")), Is.All.Null);
    }

    [Test]
    public async Task Leadership_is_transferred_and_members_do_not_change()
    {
        await using LoomTestCluster cluster = new();
        string next = Other(cluster.Leader!);
        await cluster[cluster.Leader!].Cluster.TransferLeadershipAsync(cluster[next].Status.Raft.MemberId);
        Assert.That(cluster.Leader, Is.EqualTo(next));
        Assert.That(
            async () => await cluster[next].Cluster.RemoveMemberAsync(new MemberId(1)),
            Throws.InstanceOf<NotSupportedException>()
        );
    }

    [Test]
    public async Task A_fault_that_cannot_be_says_what_to_do()
    {
        await using LoomTestCluster cluster = new();
        Assert.That(() => cluster.Cut("north"), Throws.ArgumentException.With.Message.Contains("east, west, south"));
        Assert.That(() => cluster.Restart("east"), Throws.InvalidOperationException.With.Message.Contains("KillAsync"));
        await cluster.KillAsync("east");
        Assert.That(() => cluster["east"], Throws.InvalidOperationException.With.Message.Contains("Restart"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task After_any_order_of_faults_all_members_hold_what_was_acknowledged([Range(1, 4)] int seed)
    {
        await using LoomTestCluster cluster = new();
        Random random = new(seed);
        HashSet<string> dead = [];
        Dictionary<string, string?> expected = [];
        for (int step = 0; step < 60; step++)
        {
            string at = All[random.Next(All.Length)];
            if (dead.Remove(at))
            {
                cluster.Restart(at);
            }

            await CauseAsync(cluster, at, random.Next(10), dead);
            try
            {
                await cluster[All.Except(dead).FirstOrDefault(at)].WriteAsync($"k/{step}", "1");
                expected[$"k/{step}"] = "1";
            }
            catch (LoomException exception) when (exception.Outcome == WriteOutcome.NotApplied)
            {
                expected[$"k/{step}"] = null;
            }
            catch (LoomException) { }
        }

        cluster.Heal();
        dead.ToList().ForEach(datacenter => cluster.Restart(datacenter));
        Assert.That(expected.Values, Has.Some.Null.And.Some.EqualTo("1"));
        Assert.That(All.Select(at => cluster[at].Status.Raft.ApplyHash).Distinct().Count(), Is.EqualTo(1));
        foreach (string at in All)
        {
            Assert.That(expected.Keys.Select(cluster[at].Read), Is.EqualTo(expected.Values));
        }
    }

    private static async Task CauseAsync(LoomTestCluster cluster, string at, int exception, HashSet<string> dead)
    {
        switch (exception)
        {
            case 0 or 1:
                cluster.Cut(at);
                break;
            case 2:
                cluster.CutDuringNextWrite(at);
                break;
            case 3 or 4 when dead.Count < 2:
                dead.Add(at);
                await cluster.KillAsync(at);
                break;
            case 5:
                await cluster.AdvanceAsync(Life);
                break;
            default:
                cluster.Heal(at);
                break;
        }
    }

    private static string Other(string datacenter) => All.First(other => other != datacenter);

    private static async Task<(LoomErrorCode Code, WriteOutcome? Outcome)> FaultAsync(Task call)
    {
        LoomException exception = (await Assert.CatchAsync<LoomException>(() => call))!;
        return (exception.Code, exception.Outcome);
    }
}
