using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>X1: another process writes after the function has read, and the commit must notice exactly that.</summary>
[OnEachStore]
internal sealed class CommitConflictTests
{
    private static readonly Dictionary<string, Func<People, Task<long>>> Reads = new()
    {
        ["key"] = async p => p.Store is ILoomLocalStore local ? local.Get<int>("n") : await p.Store.GetAsync<int>("n"),
        ["absent key"] = async p => await p.Store.GetAsync<int>("absent", ReadConsistency.Linearizable),
        ["record"] = async p => (p.Store is ILoomLocalStore ? p.Map.Get(20) : await p.Map.GetAsync(20))?.Age ?? -1,
        ["count"] = async p => await p.Map.KeysFrom(10, 40).CountAsync(),
        ["sum"] = async p => await p.Map.AtRevision(await p.Store.ReadBarrierAsync()).SumAsync(user => user.Age),
        ["first"] = async p => (await p.Map.WithKeys().FirstOrDefaultAsync())!.Key,
        ["last"] = async p => (await p.Map.Reverse().WithKeys().FirstOrDefaultAsync())!.Key,
        ["index"] = async p => (await p.WithAge(1).KeysAsync()).Sum(),
        ["jobs"] = async p => (await new JobQueue(p.Store, "q").IdsAsync()).Length,
    };

    private static readonly Dictionary<string, Func<People, Task>> Changes = new()
    {
        ["put n"] = async p => await p.Store.PutAsync("n", 2),
        ["delete n"] = async p => await p.Store.DeleteAsync("n"),
        ["put absent"] = async p => await p.Store.PutAsync("absent", 2),
        ["add 5"] = async p => await p.Map.PutAsync(5, new User(null, 1)),
        ["add 25"] = async p => await p.Map.PutAsync(25, new User(null, 1)),
        ["add 55"] = async p => await p.Map.PutAsync(55, new User(null, 2)),
        ["change 20"] = async p => await p.Map.PutAsync(20, new User(null, 2)),
        ["delete 10"] = async p => await p.Map.DeleteAsync(10),
        ["delete 20"] = async p => await p.Map.DeleteAsync(20),
        ["enqueue"] = async p => await new JobQueue(p.Store, "q").EnqueuePlainAsync("job"),
    };

    [TestCase("key", "put n", 2)]
    [TestCase("key", "delete n", 2)]
    [TestCase("key", "put absent", 1)]
    [TestCase("absent key", "put absent", 2)]
    [TestCase("record", "change 20", 2)]
    [TestCase("record", "delete 10", 1)]
    [TestCase("count", "add 25", 2)]
    [TestCase("count", "delete 20", 2)]
    [TestCase("count", "add 5", 1)]
    [TestCase("sum", "change 20", 2)]
    [TestCase("first", "add 5", 2)]
    [TestCase("first", "delete 10", 2)]
    [TestCase("first", "add 55", 1)]
    [TestCase("last", "add 55", 2)]
    [TestCase("last", "add 5", 1)]
    [TestCase("index", "add 25", 2)]
    [TestCase("index", "change 20", 2)]
    [TestCase("index", "add 55", 1)]
    [TestCase("jobs", "enqueue", 2)]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    [CountsRuns]
    public async Task The_function_runs_again_exactly_if_what_it_read_has_changed(string read, string change, int runs)
    {
        foreach (string way in (string[])["store", "fence", "complete", "heartbeat"])
        {
            await using SuiteStore test = new();
            People own = await People.FillAsync(test.Store);
            People other = new(test.StartProcess().Store);
            int ran = 0;
            await CommitAsync(way, test.Store, t =>
            {
                long seen = Reads[read](own).GetAwaiter().GetResult();
                if (++ran == 1)
                {
                    Outside(() => Changes[change](other));
                }

                Assert.That(Reads[read](own).GetAwaiter().GetResult(), Is.EqualTo(seen), "one revision");
                t.Put("seen", seen);
            });

            Assert.That((ran, test.Store.Local().Get<long>("seen")), Is.EqualTo((runs, await Reads[read](own))), way);
        }
    }

    [Test]
    public async Task Increments_by_ten_tasks_all_count()
    {
        await using SuiteStore test = new();
        LoomMap<string, int> map = new(test.Store, "m");
        await TenTasksAsync(async () =>
            await test.Store.CommitAsync(async t => t.Put(map, "n", await map.GetAsync("n") + 1))
        );
        Assert.That(await map.GetAsync("n"), Is.EqualTo(200));
    }

    [Test]
    [Needs(Need.Memory | Need.Replica)]
    public async Task The_test_store_loses_increments_that_no_transaction_protects()
    {
        await using SuiteStore test = new();
        async Task IncrementAsync() => await test.Store.PutAsync("n", test.Store.Local().Get<int>("n") + 1);

        // One thread starts both calls. They race only if the first write is still under way when its call returns.
        for (int round = 0; round < 100; round++)
        {
            await Task.WhenAll(IncrementAsync(), IncrementAsync());
        }

        TestContext.Out.WriteLine($"{200 - test.Store.Local().Get<int>("n")} of 100 rounds lost an increment");
        Assert.That(test.Store.Local().Get<int>("n"), Is.LessThan(200));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task The_last_of_the_steps_that_read_their_siblings_ends_its_flow()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "steps");
        LoomMap<int, bool> done = new(test.Store, "done");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueuePlainAsync(0);
        await jobs.EnqueuePlainAsync(1);
        JobContext first = await worker.NextAsync();
        JobContext second = await worker.NextAsync();
        void Step(LoomTransaction t, int step)
        {
            t.Put(done, step, true);
            t.Put($"last/{step}", done.Get(1 - step));
        }

        await first.CompleteAsync(t =>
        {
            Step(t, 0);
            if (!second.Held.HasEnded)
            {
                Outside(async () => await second.CompleteAsync(inner => Step(inner, 1)));
            }
        });

        Assert.That(
            (test.Store.Local().Get<bool>("last/0"), test.Store.Local().Get<bool>("last/1")),
            Is.EqualTo((true, false))
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Thousands_of_keys_are_protected_beside_ninety_writes([Values(0, 4321, 8999)] int deleted)
    {
        ILoomStore store = SuiteStore.Open();
        foreach (int[] some in Enumerable.Range(0, 9000).Chunk(100))
        {
            await store.CommitAsync(t => Array.ForEach(some, i => t.Put($"k/{i}", i)));
        }

        await store.CommitAsync(async t =>
        {
            long count = (
                await store.RangeAsync(new RangeQuery(KeyRange.Prefix("k/")) { CountOnly = true })
            ).TotalCount;
            Outside(async () => await store.DeleteAsync($"k/{deleted}"));
            Array.ForEach([.. Enumerable.Range(0, 90)], i => t.Put($"count/{i}", count));
        });

        Assert.That((store.Local().Get<int>("count/0"), store.Local().Get<int>("count/89")), Is.EqualTo((8999, 8999)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_record_whose_time_ends_before_the_commit_is_a_conflict([Values(0, 40)] int moreReads)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<int, int> map = new(store, "m");
        await store.PutAsync("n", 5, TimeSpan.FromMinutes(1));
        await map.PutAsync(1, 5, TimeSpan.FromMinutes(1));

        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("n", n => n + 1);
            await t.UpdateAsync(map, 1, n => n + 1);
            Array.ForEach([.. Enumerable.Range(0, moreReads)], i => store.Get<int>($"k/{i}"));
            Outside(() => store.PassAsync(node, TimeSpan.FromMinutes(2)));
        });

        Assert.That((store.Get<int>("n"), map.Get(1)), Is.EqualTo((1, 1)));
    }

    [Test]
    public async Task A_compaction_under_the_function_makes_it_run_again_also_if_it_catches_the_error()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("b", 7);
        int runs = 0;
        await store.CommitAsync(async t =>
        {
            _ = await store.GetAsync<int>("a");
            if (++runs == 1)
            {
                Outside(async () => await store.Local().Maintenance.CompactAsync(await store.PutAsync("c", 1)));
            }

            try
            {
                t.Put("copy", await store.GetAsync<int>("b"));
            }
            catch (LoomException)
            {
                t.Put("copy", -1);
            }
        });

        Assert.That((runs, store.Local().Get<int>("copy")), Is.EqualTo((2, 7)));
    }

    [Test]
    public async Task A_condition_after_otherwise_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        Assert.That(
            async () => await store.TransactAsync(t => t.Put("a", "1").Otherwise().When(Conditions.Exists("b"))),
            Throws.InvalidOperationException.With.Message.Contains("Nested")
        );
    }

    private static Task TenTasksAsync(Func<Task> increment) =>
        Task.WhenAll(
            Enumerable
                .Range(0, 10)
                .Select(async _ =>
                {
                    for (int i = 0; i < 20; i++)
                    {
                        await increment().ConfigureAwait(false);
                    }
                })
        );

    private static async Task CommitAsync(string way, ILoomStore store, Action<LoomTransaction> function)
    {
        JobQueue jobs = new(store, "own");
        await jobs.EnqueuePlainAsync("job");
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        Func<Task> commit = way switch
        {
            "store" => async () => await store.CommitAsync(function),
            "fence" => async () => await job.Fenced.CommitAsync(function),
            "complete" => () => job.CompleteAsync(function),
            "heartbeat" => () => job.HeartbeatAsync(1, function),
            _ => throw new ArgumentOutOfRangeException(nameof(way)),
        };
        await commit();
    }
}
