using System.Diagnostics;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>What applications do with maps all day, at the sizes that they reach in production.</summary>
[OnEachStore]
internal sealed class EverydayCallTests
{
    [Test]
    public async Task An_insert_never_replaces_a_record()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        await people.Map.InsertAsync(1, new User("ann", 1), TimeSpan.FromMinutes(1));

        Assert.That(() => people.Map.InsertAsync(1, new User("bob", 1)), Refused(LoomErrorCode.RecordExists));
        Assert.That(
            () =>
                store.CommitAsync(t =>
                {
                    t.Insert(people.Map, 2, new User("bob", 1));
                    t.Insert(people.Map, 10, new User("cid", 1));
                }),
            Refused(LoomErrorCode.RecordExists)
        );
        Assert.That(
            (await people.Map.GetManyAsync([10, 2, 1, 10])).Select(one => one.Value.Email),
            Is.EquivalentTo(new[] { "ann", "u10" })
        );
        Assert.That(store.Local().Get(RecordKey("people", 1))!.Lease, Is.Not.EqualTo(LeaseId.None));
    }

    [Test]
    public async Task Uniqueness_is_checked_at_the_end_and_a_violation_names_its_index()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        await store.CommitAsync(t =>
        {
            t.Put(people.Map, 10, new User("u20", 1));
            t.Put(people.Map, 20, new User("u10", 1));
        });
        Assert.That(await people.InEmailOrder.Take(2).KeysByIndexAsync("email"), Is.EqualTo([20, 10]));

        UniqueViolationException error = (
            await Assert.ThrowsAsync<UniqueViolationException>(() =>
                store.CommitAsync(t =>
                {
                    t.Put(people.Map, 1, new User("new", 1));
                    t.Put(people.Map, 2, new User("new", 1));
                })
            )
        )!;
        Assert.That((error.MapName, error.IndexName), Is.EqualTo(("people", "email")));
        Assert.That(error.Duplicates, Is.EqualTo(new[] { new[] { 1, 2 } }));
    }

    [Test]
    public async Task Of_updates_that_wait_together_only_the_one_with_a_taken_value_fails()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        Task[] queued = [];
        await people.Map.UpdateAsync(10, old =>
        {
            Outside(() =>
            {
                queued = queued.Length > 0 ? queued : [Update("a"), Update("u20"), Update("b")];
                return Task.CompletedTask;
            });
            return old;
        });

        await Task.WhenAll(queued[0], queued[2]);
        Assert.That(() => queued[1], Refused(LoomErrorCode.UniqueViolation));
        Assert.That((await people.Map.GetAsync(10))!.Email, Is.EqualTo("b"));

        Task Update(string email) => people.Map.UpdateAsync(10, old => old! with { Email = email });
    }

    [Test]
    public async Task Tuples_with_a_null_do_not_collide_and_an_index_can_have_a_part_of_the_key()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<(string Tenant, int Id), User> map = new(store, "m");
        LoomIndex byCode = map.AddIndex("code", (key, user) => ValueTuple.Create(key.Tenant, user.Email), unique: true);
        await map.PutAsync(("acme", 1), new User(null, 1));
        await map.PutAsync(("acme", 2), new User(null, 1));
        await map.PutAsync(("acme", 3), new User("x", 1));
        await map.PutAsync(("zeta", 3), new User("x", 1));

        Assert.That(() => map.PutAsync(("acme", 4), new User("x", 1)), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(await byCode.RebuildAsync(), Is.Zero);
    }

    [Test]
    public async Task A_filter_comes_before_the_page_is_cut([Values] bool byIndex)
    {
        ILoomStore store = SuiteStore.Open();
        (LoomMap<int, int> map, LoomQuery<int, int> byValue) = await NumbersAsync(store, 700);
        LoomQuery<int, int> query = (byIndex ? byValue : map).Reverse().Where(n => n % 100 == 50).Where(n => n > 100);

        Page<LoomRecord<int, int>> first = await query.WithKeys().ToPageAsync(3);
        Page<LoomRecord<int, int>> last = await query.WithKeys().ToPageAsync(3, first.NextCursor);
        Assert.That(
            first.Items.Concat(last.Items).Select(one => one.Key),
            Is.EqualTo(new[] { 650, 550, 450, 350, 250, 150 })
        );
        Assert.That(last.NextCursor, Is.Null);
        Assert.That((await query.ExplainAsync()).IndexName, Is.EqualTo(byIndex ? "value" : null));
        Assert.That(await query.CountAsync(), Is.EqualTo(6));
        Assert.That(await query.ExecuteDeleteAsync(), Is.EqualTo(6));
        Assert.That(store.Entries("numbers"), Has.Length.EqualTo(694));
    }

    [Test]
    public async Task An_article_goes_with_all_its_comments_or_not_at_all()
    {
        ILoomStore store = SuiteStore.Open();
        (LoomMap<int, int> comments, LoomQuery<int, int> byValue) = await NumbersAsync(store, 300);
        Task DeleteAsync(bool fails) =>
            store.CommitAsync(async t =>
            {
                t.Put(comments, 1000, 5);
                Assert.That(await t.Query(comments.Where(n => n < 130)).ExecuteDeleteAsync(), Is.EqualTo(131));
                Assert.That(
                    await t.Query(comments.Where((key, _) => key >= 200)).ExecuteDeleteAsync(),
                    Is.EqualTo(100)
                );
                t.Put(comments, 250, 7);
                Assert.That(await byValue.CountAsync(n => n >= 0), Is.EqualTo(71));
                t.Insert(comments, fails ? 150 : 2000, 0);
            });

        Assert.That(() => DeleteAsync(fails: true), Refused(LoomErrorCode.RecordExists));
        Assert.That(await byValue.CountAsync(n => n >= 0), Is.EqualTo(300));
        await DeleteAsync(fails: false);
        Assert.That(await byValue.Where(n => n < 131).KeysByIndexAsync("value"), Is.EqualTo(new[] { 2000, 250, 130 }));
        Assert.That(store.Entries("numbers"), Has.Length.EqualTo(72));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task One_transaction_takes_a_thousand_records_with_two_indexes_and_a_record_a_thousand_tags()
    {
        ILoomStore store = SuiteStore.Open();
        People people = new(store);
        await store.CommitAsync(t =>
            Enumerable.Range(0, 1000).ToList().ForEach(key => t.Insert(people.Map, key, new User($"u{key}", key)))
        );
        Assert.That(store.Entries("people"), Has.Length.EqualTo(2000));

        LoomMap<int, int[]> articles = new(store, "articles");
        articles.AddListIndex("tag", tags => tags);
        await articles.PutAsync(1, [.. Enumerable.Range(0, 1000)]);
        Assert.That(store.Entries("articles"), Has.Length.EqualTo(1000));
        Assert.That(
            () => articles.PutAsync(1, [.. Enumerable.Range(0, 10_000)]),
            Refused(LoomErrorCode.RequestTooLarge).And.Message.Contains("65,535")
        );
    }

    [Test]
    public async Task A_loop_in_a_transaction_does_not_meet_its_own_writes(
        [Values("query", "ambient", "keys", "list")] string way
    )
    {
        ILoomStore store = SuiteStore.Open();
        (LoomMap<int, int> map, LoomQuery<int, int> byValue) = await NumbersAsync(store, 300);
        int seen = await store.CommitAsync(async t =>
        {
            IAsyncEnumerable<int> values = way switch
            {
                "query" => t.Query(byValue).AsAsyncEnumerable(),
                "ambient" => byValue.AsAsyncEnumerable(),
                "keys" => map.AsAsyncEnumerable(),
                _ => store.ListAsync<int>("numbers/r/").Select(record => record.Value),
            };
            int count = 0;
            await foreach (int value in values)
            {
                if (count++ == 0)
                {
                    t.Put(map, 1000, value + 1000);
                }
            }

            return count;
        });
        Assert.That(seen, Is.EqualTo(300));
    }

    [Test]
    [Category(Tier.Full)]
    [CountsRuns]
    public async Task A_count_and_a_sum_protect_any_number_of_records(
        [Values("insert", "delete", "update", "none")] string change
    )
    {
        ILoomStore store = SuiteStore.Open();
        (LoomMap<int, int> map, LoomQuery<int, int> byValue) = await NumbersAsync(store, 12_000);
        Task ChangeAsync(int key) =>
            change switch
            {
                "insert" => map.PutAsync(-key, key),
                "delete" => map.DeleteAsync(key),
                "update" => map.PutAsync(key, key),
                _ => store.PutAsync("elsewhere", key),
            };

        Assert.That(
            await RunsAsync(async () => await byValue.CountAsync(n => n >= 0), 11_000),
            Is.EqualTo(change is "insert" or "delete" ? 2 : 1)
        );
        Assert.That(
            await RunsAsync(async () => await byValue.SumAsync(n => (long)n), 11_500),
            Is.EqualTo(change == "none" ? 1 : 2)
        );

        async Task<int> RunsAsync(Func<Task<long>> read, int key)
        {
            int runs = 0;
            await store.CommitAsync(async t =>
            {
                t.Put("result", await read());
                Outside(() => runs++ == 0 ? ChangeAsync(key) : Task.CompletedTask);
            });
            return runs;
        }
    }

    [Test]
    public async Task A_long_transaction_wins_against_a_steady_writer()
    {
        ILoomStore store = SuiteStore.Open();
        (LoomMap<int, int> map, LoomQuery<int, int> byValue) = await NumbersAsync(store, 100);
        Task write = Task.CompletedTask;
        int runs = 0;
        await store.CommitAsync(async t =>
        {
            t.Put("sum", await byValue.SumAsync(n => n));

            // This store applies a write at once, unless it holds it back. So without that, every run loses.
            Outside(() =>
            {
                write = write.IsCompleted ? map.PutAsync(1000 + runs++, 1) : write;
                return Task.WhenAny(write.WaitAsync(TimeSpan.FromMilliseconds(100)));
            });
        });

        await write;
        Assert.That(runs, Is.InRange(2, 12));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_update_keeps_the_time_to_live_unless_it_names_another(
        [Values("conditional", "record", "typed", "text", "bytes")] string way,
        [Values] bool removes
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<int, int> map = new(store, "m");
        string key = RecordKey("m", 1);
        Revision at = await map.PutAsync(1, 1, TimeSpan.FromMinutes(1));
        TimeSpan never = TimeSpan.MaxValue;
        if (way == "conditional")
        {
            await (removes ? map.PutIfUnchangedAsync(1, 2, at, never) : map.PutIfUnchangedAsync(1, 2, at));
        }
        else
        {
            await store.CommitAsync(async t =>
            {
                KeyValue old = (await t.GetAsync(key))!;
                Action put = (way, removes) switch
                {
                    ("record", false) => () => t.Put(map, 1, 2),
                    ("record", true) => () => t.Put(map, 1, 2, never),
                    (_, true) => () => t.Put(key, 2, never),
                    ("typed", _) => () => t.Put(key, 2),
                    ("text", _) => () => t.Put(key, "2"),
                    _ => () => t.Put(old.Key, "2"u8.ToArray()),
                };
                put();
            });
        }

        Assert.That(map.Get(1), Is.EqualTo(2));
        await store.PassAsync(node, TimeSpan.FromMinutes(2));
        Assert.That(await map.ContainsKeyAsync(1), Is.EqualTo(removes));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_put_with_an_infinite_time_to_live_never_expires()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<int, int> map = new(store, "m");
        await map.PutAsync(1, 1, TimeSpan.FromMinutes(1));
        await store.PutAsync("plain", 1, TimeSpan.FromMinutes(1));

        await map.PutAsync(1, 2, TimeSpan.MaxValue);
        await store.PutAsync("plain", 2, TimeSpan.MaxValue);

        await store.PassAsync(node, TimeSpan.FromMinutes(2));
        Assert.That(map.Get(1), Is.EqualTo(2));
        Assert.That(await store.GetAsync<int>("plain"), Is.EqualTo(2));
    }

    [Test]
    [CountsRuns]
    public async Task Traces_show_queries_and_reruns_with_their_map()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        using Activity root = new Activity("test").Start();
        System.Collections.Concurrent.ConcurrentQueue<Activity> spans = [];
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Loom.Store",
            Sample = (ref options) =>
                options.TraceId == root.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        int runs = 0;
        await store.CommitAsync(async t =>
        {
            t.Put("sum", await people.WithAge(1).SumAsync(user => user.Age));
            Outside(() => runs++ == 0 ? people.Map.DeleteAsync(10) : Task.CompletedTask);
        });

        Activity commit = spans.Single(span => span.TraceId == root.TraceId && span.OperationName == "loom.commit");
        Activity query = spans.Last(span => span.ParentId == commit.Id && span.OperationName == "loom.query");
        Assert.That(
            (commit.GetTagItem("loom.map"), commit.GetTagItem("loom.runs"), commit.Events.Count()),
            Is.EqualTo(("people", 2, 1))
        );
        Assert.That(
            (query.GetTagItem("loom.map"), query.GetTagItem("loom.map_index"), query.GetTagItem("loom.records_read")),
            Is.EqualTo(("people", "age", 4L))
        );
    }

    /// <summary>Each key from 0 on has itself as its value.</summary>
    private static async Task<(LoomMap<int, int> Map, LoomQuery<int, int> ByValue)> NumbersAsync(
        ILoomStore store,
        int count
    )
    {
        LoomMap<int, int> map = new(store, "numbers");
        map.AddIndex("value", n => n);
        await store.CommitAsync(t => Enumerable.Range(0, count).ToList().ForEach(key => t.Put(map, key, key)));
        return (map, map.OrderBy(n => n));
    }
}
