using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: a transaction's function means the same on each kind of store, whether its reads wait or not.</summary>
/// <remarks>An attribute here hides those of the base class, so they are repeated.</remarks>
[OnEachStore(QuickOnClient = true, WithLosses = true)]
internal sealed class CommitContractTests : ContractFixture
{
    private int Callers => Store is ILoomReplica ? 100 : 8;

    [Test]
    public async Task Increments_at_the_same_time_all_count()
    {
        LoomMap<string, int> map = Store.Map<string, int>(Prefix + "counts");

        await Task.WhenAll(
            Enumerable
                .Range(0, Callers)
                .Select(_ => Store.CommitAsync(async t => t.Put(map, "n", await map.GetAsync("n") + 1)))
        );

        Assert.That(await map.GetAsync("n"), Is.EqualTo(Callers));
    }

    [Test]
    public async Task Transactions_that_meet_on_a_record_get_their_own_revisions_also_beside_another_process()
    {
        LoomMap<int, int> map = Store.Map<int, int>(Prefix + "counts");
        map.AddIndex("count", count => count);
        await map.PutAsync(0, 0);
        LoomMap<int, int> ofOther = Suite.OpenNeighbour().Map<int, int>(map.Name);

        Revision[] revisions = await Task.WhenAll(
            Enumerable.Range(1, 60).Select(id => CountAsync(id % 2 == 0 ? map : ofOther, id))
        );

        IReadOnlyList<LoomRecord<int, int>> stored = await map.Where((key, _) => key >= 1).WithKeys().ToListAsync();
        Assert.That(stored.Select(record => record.Revision), Is.EqualTo(revisions));
        Assert.That(
            stored.OrderBy(record => record.Revision).Select(record => record.Value),
            Is.EqualTo(Enumerable.Range(1, 60))
        );
        Assert.That(await map.Where(count => count == 60).ListThroughAsync("count"), Has.Count.EqualTo(2));

        static Task<Revision> CountAsync(LoomMap<int, int> own, int id) =>
            own.Store.CommitAsync(async t =>
            {
                int count = await t.GetAsync(own, 0) + 1;
                t.Put(own, 0, count);
                t.Put(own, id, count);
            });
    }

    [Test]
    public async Task Writes_that_read_first_keep_their_order_also_if_the_function_awaits_none()
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "names");
        map.AddIndex("name", name => name, unique: true);
        await map.PutAsync(1, "ann");

        await Store.CommitAsync(t =>
        {
            t.Put(map, 1, "bob");
            t.Put(map, 2, "ann");
            t.Delete(map, 1);
            t.Put(Prefix + "n", 1);
            _ = t.UpdateAsync<int>(Prefix + "n", n => n * 10);
            _ = t.UpdateAsync<int>(Prefix + "n", n => n + 2);
            _ = t.UpdateAsync<int>(Prefix + "m", m => m + 1);
            t.Delete(Prefix + "m");
        });

        Assert.That(
            (await map.OrderBy(name => name).WithKeys().ListThroughAsync("name")).Select(one =>
                $"{one.Key}={one.Value}"
            ),
            Is.EqualTo(new[] { "2=ann" })
        );
        Assert.That(await map.CountAsync(name => name != null), Is.EqualTo(1));
        Assert.That(await Store.GetAsync<int>(Prefix + "n"), Is.EqualTo(12));
        Assert.That(await Store.GetAsync<int?>(Prefix + "m"), Is.Null);
    }

    [Test]
    public async Task A_write_that_fails_fails_the_commit_also_if_the_function_has_returned()
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "names");
        map.AddIndex("name", name => name, unique: true);
        await map.PutAsync(1, "ann");

        await RefusedAsync(LoomErrorCode.UniqueViolation, async () => await Store.CommitAsync(t =>
            {
                t.Put(Prefix + "beside", 1);
                t.Put(map, 2, "ann");
            }));

        Assert.That(await Store.GetAsync(Prefix + "beside"), Is.Null);
    }

    [Test]
    public async Task A_conflict_under_a_condition_of_the_caller_runs_the_function_again()
    {
        int runs = 0;
        int sum = await Store.CommitAsync(async t =>
        {
            int[] read = await Task.WhenAll(
                Enumerable.Range(0, 20).Select(i => t.GetAsync<int>($"{Prefix}k/{i}").AsTask())
            );
            if (++runs == 1)
            {
                await OutsideAsync(() => Store.PutAsync(Prefix + "k/19", 5));
            }

            t.Put(Prefix + "sum", read.Sum());
            return read.Sum();
        });

        Assert.That((sum, runs, await Store.GetAsync<int>(Prefix + "sum")), Is.EqualTo((5, 2, 5)));
    }

    [Test]
    public async Task A_conflict_operation_refuses_the_whole_transaction_only_if_its_branch_is_taken()
    {
        Transaction once = new(
            [],
            [
                new PutOperation(Key("a"), Bytes("1")),
                new NestedOperation(new([Conditions.Missing(Key("a"))], [], [new ConflictOperation()])),
            ],
            []
        );

        await Store.TransactAsync(once);
        await RefusedAsync(LoomErrorCode.Conflict, async () => await Store.TransactAsync(once));

        Assert.That((await Store.GetAsync(Key("a")))!.Version, Is.EqualTo(1));
    }

    [Test]
    public async Task Text_is_its_bytes_also_in_quotes()
    {
        const string ETag = "\"33a64df5\"";
        await Store.PutAsync(Key("raw"), Bytes(ETag));
        await Store.PutAsync(Prefix + "text", ETag);

        Assert.That(await Store.GetAsync<string>(Prefix + "raw"), Is.EqualTo(ETag));
        Assert.That(Text((await Store.GetAsync(Key("text")))!.Value), Is.EqualTo(ETag));
        Assert.That(
            (await Store.TransactAsync(t => t.When(Conditions.Value(Prefix + "raw") == ETag))).Succeeded,
            Is.True
        );
    }

    [Test]
    public async Task The_store_leads_to_its_locks_and_queues_and_knows_its_revision()
    {
        await using LockHandle hold = await Store.LockAsync(Prefix + "lock");
        Revision written = await hold.Fenced.PutAsync(Prefix + "k", 1);
        JobQueue jobs = Store.Jobs(Prefix.TrimEnd('/'));
        string job = await jobs.EnqueueAsync("hello", new() { Kind = "greeting" });
        StoreInfo info = await Store.GetInfoAsync();

        Assert.That((await jobs.GetAsync(job))!.GetPayload<string>(), Is.EqualTo("hello"));
        Assert.That(info.Revision.Number, Is.GreaterThan(written.Number));
        Assert.That((info.Epoch, info.HasQuorum), Is.EqualTo((hold.FencingToken.Epoch, true)));
    }

    /// <summary>As another caller: a write inside the function would be refused.</summary>
    private static Task OutsideAsync(Func<Task> write)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(write);
        }
    }
}
