using Loom.Core.Model;
using Loom.Jobs;
using Loom.Store.State;
using Loom.Store.Tests.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: the number of leases follows the live keys, no key expires early, and locks and workers have a reserve.</summary>
[OnEachStore]
internal sealed class SharedLeaseTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    [Category(Tier.Full)]
    public async Task Six_thousand_processes_that_overwrite_one_key_leave_one_lease()
    {
        ILoomStore store = SuiteStore.Open();
        for (int i = 0; i < 6000; i++)
        {
            await OtherProcess.Of(store).PutAsync("heartbeat", i, Day);
        }

        Assert.That(await CountAsync(store), Is.EqualTo(1));
    }

    [Test]
    public async Task A_lease_ends_however_its_last_key_leaves([Range(0, 3)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("k/1", 1, Day);
        await store.PutAsync("k/2", 1, Day);
        await store.DeleteAsync("k/1");
        Assert.That(await CountAsync(store), Is.EqualTo(1), "it still has a key");

        await (
            way switch
            {
                0 => store.PutAsync("k/2", 2),
                1 => store.DeleteAsync(KeyRange.Prefix("k/")),
                2 => store.CommitAsync(t => t.Delete("k/2")),
                _ => (Task)store.UpdateAsync<int?>("k/2", _ => null),
            }
        );

        Assert.That(await CountAsync(store), Is.Zero);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_lease_stays_if_one_transaction_takes_its_last_key_and_gives_it_another()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await store.PutAsync("old", 1, Day);

        await store.CommitAsync(t =>
        {
            t.Delete("old");
            t.Put("new", 1, Day);
        });

        await store.PassAsync(node, Day);
        Assert.That(store.RawKeys(), Is.EqualTo(new[] { "new" }));
        await store.PassAsync(node, Day);
        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_lease_whose_put_never_came_ends_after_a_minute_and_one_of_etcds_kind_stays()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LeaseId own = (await store.Leases.GrantAsync(Day)).Id;
        await store.PutAsync("k", "1", own);
        await store.DeleteAsync("k");
        LockHandle lost = await new LoomLock(store, "lock").AcquireAsync();
        await lost.DisposeAsync();
        await Assert.ThatAsync(() => lost.Fenced.PutAsync("k", 1, Day), Throws.InstanceOf<FenceLostException>());
        Assert.That(await CountAsync(store), Is.EqualTo(2));

        await store.PassAsync(node, TimeSpan.FromSeconds(61));

        Assert.That((await store.Leases.ListAsync()).Ids, Is.EqualTo(new[] { own }));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_first_key_that_comes_late_neither_shortens_nor_lengthens_the_lease()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        TimeSpan asked = TimeSpan.FromSeconds(100);
        LeaseId lease = (await store.Leases.GrantAsync(asked, default, LeaseTraits.EndsWithKeys, default)).Id;
        await store.PassAsync(node, TimeSpan.FromSeconds(50));
        await store.PutAsync("k", "1", lease);

        await store.PassAsync(node, TimeSpan.FromSeconds(49));
        Assert.That(store.RawKeys(), Is.Not.Empty);
        await store.PassAsync(node, TimeSpan.FromSeconds(2));
        Assert.That(store.RawKeys(), Is.Empty);
    }

    /// <summary>Method: before each try of the write, another call of the process puts and deletes a key with the same time.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_put_succeeds_although_other_calls_end_each_lease_that_it_shares([Values] bool inTransaction)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        ILoomReplica process = null!;
        bool isInside = false;
        int tries = 0;
        process = OtherProcess.Of(store, call =>
        {
            if (!isInside && call is nameof(ILoomReplica.PutAsync) or nameof(ILoomReplica.TransactAsync))
            {
                tries++;
                isInside = true;
                Outside(async () =>
                {
                    await process.PutAsync("brief", 1, Day);
                    await store.DeleteAsync("brief");
                });
                isInside = false;
            }
        });

        await (inTransaction ? process.CommitAsync(t => t.Put("k", 1, Day)) : process.PutAsync("k", 1, Day));

        await store.PassAsync(node, Day);
        Assert.That((tries, store.Get<int>("k")), Is.EqualTo((3, 1)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_update_runs_again_if_the_lease_that_it_has_read_ends_meanwhile()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await new People(store).Map.PutAsync(1, new User("a", 1), Day);
        ILoomReplica process = BeforeFirstTransaction(store, () =>
        {
            Outside(() => new People(store).Map.PutAsync(1, new User("a", 10), 3 * Day));
            return Task.CompletedTask;
        });

        await new People(process).Map.UpdateAsync(1, old => old! with { Age = old.Age + 1 });

        await store.PassAsync(node, 3 * Day);
        Assert.That((new People(store).Map.Get(1)?.Age, await CountAsync(store)), Is.EqualTo((11, 1)));
    }

    [Test]
    public async Task A_job_completes_with_a_put_whose_known_lease_has_ended()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("brief", 1, Day);
        await store.DeleteAsync("brief");

        await RunOneJobAsync(store, (job, ct) => job.CompleteAsync(t => t.Put("receipt", 1, Day), ct));

        Assert.That(store.Local().Get("receipt")?.Lease, Is.Not.Null.And.Not.EqualTo(LeaseId.None));
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task At_the_limit_puts_are_refused_and_locks_and_workers_go_on()
    {
        WarningLines log = new();
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { LoggerFactory = log });
        await store.PutAsync("early", 1, Day);
        Fill(LeaseTable.MaxForTimeToLive);

        await Assert.ThatAsync(() => store.PutAsync("k", 1, 2 * Day), Refused(LoomErrorCode.TooManyLeases));
        await Wait.UntilAsync(() => log.Text.Contains("450000 leases, and 100 %", StringComparison.Ordinal));

        // The advice of the error.
        await store.DeleteAsync("early");
        await store.PutAsync("k", 1, 2 * Day);

        await store.Leases.GrantAsync(Day);
        Fill(LeaseTable.MaxLeases);
        await Assert.ThatAsync(() => store.Leases.GrantAsync(Day), Refused(LoomErrorCode.TooManyLeases));
        await using LockHandle held = await new LoomLock(store, "lock").AcquireAsync();
        await RunOneJobAsync(store, (job, ct) => job.CompleteAsync(ct));

        // Half a million grants would take too long, so the leases go straight into the table.
        void Fill(int count) =>
            store.Replica.Machine.ReadLeases(
                (leases, _) =>
                {
                    while (leases.Count < count)
                    {
                        leases.Set(Lease.From(leases.Count + 1, 1_000_000, 0));
                    }

                    return 0;
                }
            );
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_cluster_that_is_short_of_leases_lets_more_puts_share_one()
    {
        const int Others = (LeaseTable.MaxForTimeToLive / 2) + 1;
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        store.Replica.Machine.ReadLeases(
            (leases, _) =>
            {
                while (leases.Count < Others)
                {
                    leases.Set(Lease.From(leases.Count + 1, 100_000_000, 0));
                }

                return 0;
            }
        );
        await store.Leases.GrantAsync(Day);

        // Falling times are the worst case: each is a little too short for the lease before it.
        for (int i = 0; i < 500; i++)
        {
            await store.PutAsync($"falling/{i}", i, Day * (20 - (i / 50.0)));
        }

        Assert.That(store.Replica.Machine.Current.Leases - Others, Is.AtMost(1 + 75));
    }

    private static async Task<int> CountAsync(ILoomStore store) => (await store.Leases.ListAsync()).Ids.Count;

    private static async Task RunOneJobAsync(ILoomStore store, Func<JobContext, CancellationToken, Task> handler)
    {
        JobQueue queue = new(store, "q");
        await queue.EnqueueAsync("", new JobOptions { Kind = "k", MaxAttempts = 1 });
        await using RunningWorker worker = new(queue, handler);
        JobQueueStatus status = await Wait.UntilAsync(() => queue.GetStatusAsync(), now => now.Done + now.Dead > 0);
        Assert.That(status.Done, Is.EqualTo(1));
    }
}
