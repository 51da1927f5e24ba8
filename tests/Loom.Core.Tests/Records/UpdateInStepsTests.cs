using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: an update in steps changes each record of its query once, and loses no concurrent write.</summary>
[OnEachStore]
internal sealed class UpdateInStepsTests
{
    /// <summary>More than one step takes.</summary>
    private const int Count = 1100;

    [Test]
    public async Task A_record_that_the_update_moves_within_the_index_is_changed_once()
    {
        LoomMap<int, Item> items = SuiteStore.Open().Map<int, Item>("items");
        items.AddIndex("count", item => item.Count);
        await items.LoadAsync(Enumerable.Range(0, 1300).Select(i => new Item("", 1300 - i)), item => 1300 - item.Count);
        List<long> totals = [];

        long changed = await items
            .Where(item => item.Count > 50)
            .OrderBy(item => item.Count)
            .Where(item => item.Count != 77)
            .Reverse()
            .UpdateInStepsAsync(
                item => item with { Count = item.Count + 120 },
                LoomUpdate.Idempotent,
                progress: new Reports(totals.Add)
            );

        Assert.That(changed, Is.EqualTo(1249));
        Assert.That(totals, Is.Ordered.And.Count.GreaterThan(1).And.Contains(changed));
        Assert.That(
            await items.Select(one => one.Count).ToListAsync(),
            Is.EqualTo(Enumerable.Range(0, 1300).Select(i => 1300 - i).Select(n => n is > 50 and not 77 ? n + 120 : n))
        );
    }

    [Test]
    public async Task A_cancelled_update_says_that_its_earlier_steps_stay()
    {
        LoomMap<int, int> numbers = SuiteStore.Open().Map<int, int>("numbers");
        await numbers.LoadAsync(Enumerable.Range(0, 1200), number => number);
        using CancellationTokenSource stop = new();

        await Assert.ThatAsync(
            () => numbers.UpdateInStepsAsync(Raise, LoomUpdate.Idempotent, cancellationToken: stop.Token),
            Throws.InstanceOf<OperationCanceledException>().With.Message.Contains("It has changed 1,000 records")
        );

        int Raise(int number)
        {
            if (number == 1100)
            {
                stop.Cancel();
            }

            return number + 1;
        }
    }

    [Test]
    public Task A_record_with_several_entries_in_a_list_index_is_changed_once() => TagAsync(records: 150, tags: 3);

    [Test]
    [Category(Tier.Full)]
    [Needs(Need.Memory)]
    public Task An_index_with_too_many_entries_to_list_still_selects_its_records() => TagAsync(records: 1100, tags: 60);

    [Test]
    public async Task A_range_of_keys_is_changed_with_a_function_that_gets_the_key()
    {
        LoomMap<int, int> numbers = await NumbersAsync(SuiteStore.Open(), Count);

        Assert.That(
            await numbers.KeysFrom(5, 1095).UpdateInStepsAsync((key, old) => old + key, LoomUpdate.Idempotent),
            Is.EqualTo(1090)
        );
        Assert.That(await numbers.KeysFrom(9, 5).UpdateInStepsAsync(old => old + 1, LoomUpdate.Idempotent), Is.Zero);

        Assert.That(
            await ValuesAsync(numbers),
            Is.EqualTo(Enumerable.Range(0, Count).Select(n => n is >= 5 and < 1095 ? 2 * n : n))
        );
    }

    [Test]
    public async Task A_query_of_an_index_reads_only_the_records_that_it_names()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> items = store.Map<int, Item>("items");
        items.AddIndex("name", item => item.Name);
        await items.LoadAsync(Enumerable.Range(0, 50).Select(i => new Item(i % 25 == 3 ? "rare" : "", i)), item =>
            item.Count
        );

        await items
            .Where(item => item.Name == "rare")
            .UpdateInStepsAsync(item => item with { Count = -1 }, name: "rare");

        Assert.That(await items.Where(item => item.Count < 0).KeysAsync(), Is.EqualTo([3, 28]));
        Assert.That(await store.GetAsync<string>("items/.updates/rare"), Does.Contain("\"Checked\":2,"));
    }

    [Test]
    public async Task Writes_between_the_read_and_the_commit_of_a_step_are_kept([Values] bool byIndex)
    {
        await using SuiteStore test = new();
        LoomMap<int, Item> items = test.Store.Map<int, Item>("items");
        if (byIndex)
        {
            items.AddIndex("name", item => item.Name);
        }

        await items.LoadAsync(Enumerable.Range(0, 4).Select(i => new Item("old", i)), item => item.Count);
        LoomMap<int, Item> other = test.OpenNeighbour().Map<int, Item>("items");
        int calls = 0;

        LoomQuery<int, Item> query = items.Where(item => item.Name == "old");
        await query.UpdateInStepsAsync(
            item =>
            {
                if (calls++ == 0)
                {
                    Outside(() => other.UpdateAsync(1, old => old! with { Count = old.Count + 5 }));
                    Outside(() => other.DeleteAsync(2));
                    Outside(() => other.UpdateAsync(3, old => old! with { Name = "new" }));
                }

                return item with
                {
                    Count = item.Count + 100,
                };
            },
            LoomUpdate.Idempotent
        );

        Assert.That(
            await items.ToListAsync(),
            Is.EqualTo([new Item("old", 100), new Item("old", 106), new Item("new", 3)])
        );
    }

    [Test]
    public async Task Busy_records_and_steady_inserts_do_not_keep_it_from_ending()
    {
        await using SuiteStore test = new();
        LoomMap<int, int> numbers = await NumbersAsync(test.Store, 40);
        LoomMap<int, int> other = test.OpenNeighbour().Map<int, int>("numbers");
        using CancellationTokenSource stop = new();
        Task<int>[] writers =
        [
            RepeatAsync(_ => numbers.UpdateAsync(7, old => old + 1)),
            RepeatAsync(_ => other.UpdateAsync(7, old => old + 1)),
            RepeatAsync(_ => other.UpdateAsync(30, old => old + 1)),
            RepeatAsync(i => other.PutAsync(100 + i, 0)),
        ];
        await Wait.UntilAsync(async () => await numbers.GetAsync(30) > 31 && await numbers.GetAsync(7) > 8);

        await numbers.UpdateInStepsAsync(old => old + 1_000_000, LoomUpdate.Idempotent);

        await stop.CancelAsync();
        int[] writes = await Task.WhenAll(writers);
        int[] expected = [.. Enumerable.Range(1_000_000, 40)];
        expected[7] += writes[0] + writes[1];
        expected[30] += writes[2];
        Assert.That((await ValuesAsync(numbers)).Take(40), Is.EqualTo(expected));

        async Task<int> RepeatAsync(Func<int, Task> write)
        {
            int count = 0;
            for (; !stop.IsCancellationRequested; count++)
            {
                await Task.Yield();
                await write(count);
            }

            return count;
        }
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_record_keeps_its_time_to_live_and_unknown_properties_and_is_written_only_if_it_changes()
    {
        await using SuiteStore test = new();
        LoomMap<int, User> users = test.Store.Map<int, User>("users");
        await users.PutAsync(1, new User("ann", 1, "kept"), TimeSpan.FromMinutes(1));
        Revision untouched = await users.PutAsync(2, new User("bob", 30));
        LoomMap<int, Aged> narrow = test.Store.Map<int, Aged>("users");

        Assert.That(
            await narrow.UpdateInStepsAsync(user => user.Age = Math.Max(user.Age, 18), LoomUpdate.Idempotent),
            Is.EqualTo(1)
        );

        Assert.That(await users.GetAsync(1), Is.EqualTo(new User("ann", 18, "kept")));
        Assert.That((await users.GetRecordAsync(2))!.Revision, Is.EqualTo(untouched));
        await test.AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.That(await users.KeysAsync(), Is.EqualTo([2]));
    }

    [Test]
    public async Task An_unchanged_value_stores_a_new_default_and_erases_a_removed_property()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, User>("users").PutAsync(1, new User("ann", 1, "secret"));
        LoomMap<int, WithoutNotes> next = store.Map<int, WithoutNotes>("users");

        Assert.That(await next.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent), Is.EqualTo(1));
        Assert.That(await next.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent), Is.Zero);

        Assert.That(
            await store.GetAsync<string>(RecordKey("users", 1)),
            Is.EqualTo("""{"Email":"ann","Age":1,"Language":"en"}""")
        );
    }

    [Test]
    public async Task An_unchanged_value_is_written_once_in_the_new_version()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> old = await NumbersAsync(store, 3);
        LoomMap<int, int> next = store.Map<int, int>("numbers");
        next.SetVersion(2);
        next.ReadVersion(1, LoomSerializer.Json<int>(), dozens => 12 * dozens);

        Assert.That(await next.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent), Is.EqualTo(3));
        Assert.That(await next.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent), Is.Zero);

        Assert.That(await ValuesAsync(next), Is.EqualTo([0, 12, 24]));
        Assert.That(() => old.PutAsync(1, 1), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(
            () => old.UpdateInStepsAsync(number => number + 1, LoomUpdate.Idempotent),
            Refused(LoomErrorCode.OutdatedMap)
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Steps_shrink_to_the_limit_of_a_request_and_a_record_that_exceeds_it_is_named()
    {
        await using SuiteStore test = new(new LoomOptions { MaxRequestBytes = 64 << 10 });
        LoomMap<int, string> texts = test.Store.Map<int, string>("texts");
        await texts.LoadAsync(Enumerable.Range(0, 40).Select(i => $"{i}"), int.Parse);

        await Assert.ThatAsync(
            () =>
                texts.UpdateInStepsAsync(
                    (key, text) => text + new string('x', key == 30 ? 100_000 : 10_000),
                    LoomUpdate.Idempotent
                ),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooLarge).And.Message.Contains(RecordKey("texts", 30))
        );

        Assert.That(
            await texts.Where(text => text.Length / 10 == 1000).KeysAsync(),
            Is.EqualTo(Enumerable.Range(0, 30))
        );
    }

    [Test]
    public async Task An_exception_names_its_record_and_the_advice_changes_the_rest_once()
    {
        LoomMap<int, int> numbers = await NumbersAsync(SuiteStore.Open(), Count);

        OutcomeUnknownException stopped = (
            await Assert.ThrowsAsync<OutcomeUnknownException>(() =>
                numbers.UpdateInStepsAsync(
                    old => old == 1050 ? throw new FormatException("No price.") : old + 1,
                    LoomUpdate.Idempotent
                )
            )
        )!;

        Assert.That(stopped.InnerException, Is.TypeOf<FormatException>());
        Assert.That(
            stopped.Message,
            Does.Contain(RecordKey("numbers", 1050))
                .And.Contain("No price")
                .And.Contain($"changed 1,000 records, and passed all keys through '{999:d20}'")
        );
        await numbers.UpdateInStepsAsync((key, old) => key <= 999 ? old : old + 1, LoomUpdate.Idempotent);
        Assert.That(await ValuesAsync(numbers), Is.EqualTo(Enumerable.Range(1, Count)));
    }

    [Test]
    public async Task Null_an_unreadable_record_and_a_taken_value_stop_it_and_name_the_record()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        string record = RecordKey("people", 30);

        Assert.That(
            () =>
                people.Map.UpdateInStepsAsync(
                    (key, user) => key == 30 ? null! : user with { Age = 2 },
                    LoomUpdate.Idempotent
                ),
            Refused(LoomErrorCode.InvalidRequest).And.Message.Contains(record).And.Message.Contains("returned null")
        );

        // An index that waits for this update must not hide the cause.
        LoomMap<int, User> next = store.Map<int, User>("people");
        next.AddIndex("notes", user => user.Notes);
        Assert.That(
            () =>
                next.Where((key, _) => key == 30)
                    .UpdateInStepsAsync(user => user with { Email = "u10" }, LoomUpdate.Idempotent),
            Throws.TypeOf<UniqueViolationException>().With.Message.Contains(record)
        );
        Assert.That(await people.WithAge(1).CountAsync(), Is.EqualTo(5));

        await next.DropIndexAsync("notes");
        await store.CorrectAsync("people", 30, """{"Email":"u30","Age":1,"Notes":7}""");
        Assert.That(
            () => people.Map.UpdateInStepsAsync(user => user, LoomUpdate.Idempotent),
            Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains(record)
        );
    }

    [Test]
    public async Task It_stops_when_its_fence_is_lost()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, Count);
        await using LockHandle hold = await new LoomLock(store, "lock").AcquireAsync();
        Reports release = new(_ => Outside(() => store.DeleteAsync(KeyRange.Single(hold.FencingToken.Key))));

        await Assert.ThatAsync(
            () =>
                numbers
                    .WithFence(hold.Fenced)
                    .UpdateInStepsAsync(old => old + 1, LoomUpdate.Idempotent, progress: release),
            Throws.TypeOf<OutcomeUnknownException>().With.InnerException.TypeOf<FenceLostException>()
        );

        Assert.That(await numbers.SumAsync(number => number), Is.EqualTo(Enumerable.Range(0, Count).Sum() + 1000));
    }

    [Test]
    public async Task Calls_that_could_not_work_are_refused()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = await NumbersAsync(store, 1);
        Revision now = await store.ReadBarrierAsync();

        Assert.That(
            () => numbers.AtRevision(now).UpdateInStepsAsync(old => old + 1, LoomUpdate.Idempotent),
            Throws.InvalidOperationException
        );
        Assert.That(() => numbers.UpdateInStepsAsync(old => old + 1, name: "a/b"), Throws.ArgumentException);
        Assert.That(
            () =>
                numbers.UpdateInStepsAsync(
                    old =>
                    {
                        old++;
                    },
                    LoomUpdate.Idempotent
                ),
            Throws.ArgumentException
        );
        Assert.That(
            () => store.CommitAsync(async _ => await numbers.UpdateInStepsAsync(old => old + 1, LoomUpdate.Idempotent)),
            Throws.InvalidOperationException
        );
        Assert.That(await numbers.GetAsync(0), Is.Zero);
    }

    [Test]
    [Category(Tier.Full)]
    [Needs(Need.Memory)]
    public async Task The_error_of_a_transaction_over_all_records_names_this_call()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> items = store.Map<int, Item>("items");
        await items.LoadAsync(Enumerable.Range(0, 10_000).Select(i => new Item(new string('x', 150), i)), item =>
            item.Count
        );

        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async t =>
                {
                    await foreach (LoomRecord<int, Item> item in t.Query(items).WithKeys())
                    {
                        t.Put(items, item.Key, item.Value with { Count = 299 });
                    }
                }),
            Refused(LoomErrorCode.RequestTooLarge).And.Message.Contains("UpdateInStepsAsync")
        );

        await items.UpdateInStepsAsync(item => item with { Count = 299 }, LoomUpdate.Idempotent);
        Assert.That(await items.SumAsync(item => item.Count), Is.EqualTo(299 * 10_000));
    }

    [Test]
    public async Task The_advice_for_a_refused_selector_makes_the_index_find_older_records()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Sale> before = store.Map<int, Sale>("sales");
        await before.PutAsync(1, new Sale(100, 5));
        await before.PutAsync(2, new Sale(100, 1));
        Assert.That(
            () => store.Map<int, Sale>("sales").AddIndex("total", sale => Math.Pow((double)sale.Price, sale.Count)),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("await map.UpdateInStepsAsync(record => ..., name: \"fill-total\")")
        );

        LoomMap<int, SaleWithTotal> map = store.Map<int, SaleWithTotal>("sales");
        LoomIndex byTotal = map.AddIndex("total", sale => sale.Total);
        await map.UpdateInStepsAsync(record => record with { Total = record.Price * record.Count }, name: "fill-total");
        await byTotal.RebuildAsync();

        Assert.That(
            await map.Where(sale => sale.Total > 200).OrderBy(sale => sale.Total).KeysByIndexAsync("total"),
            Is.EqualTo([1])
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task In_a_host_it_fills_the_property_of_a_new_unique_index()
    {
        await using SuiteStore test = new();
        await test
            .Store.Map<int, User>("users")
            .LoadAsync(Enumerable.Range(0, 300).Select(i => new User(null, i)), user => user.Age);
        await using Application application = await Application.StartAsync(test.StartProcess(), users =>
            users.AddIndex("email", user => user.Email, unique: true)
        );

        await application.Users.UpdateInStepsAsync(user => user with { Email = $"u{user.Age}" }, name: "fill-email");

        Assert.That(
            await application
                .Users.Where(user => user.Email != null)
                .OrderBy(user => user.Email)
                .KeysOnceIndexedAsync("email"),
            Has.Count.EqualTo(300)
        );
    }

    /// <summary>Returns a map in which each of the keys from 0 on has itself as its value.</summary>
    internal static async Task<LoomMap<int, int>> NumbersAsync(ILoomStore store, int count)
    {
        LoomMap<int, int> numbers = store.Map<int, int>("numbers");
        await numbers.LoadAsync(Enumerable.Range(0, count), number => number);
        return numbers;
    }

    internal static async Task<List<int>> ValuesAsync(LoomMap<int, int> map) => await map.ToListAsync();

    private static async Task TagAsync(int records, int tags)
    {
        LoomMap<int, Post> posts = SuiteStore.Open().Map<int, Post>("posts");
        posts.AddListIndex("tag", post => post.Tags);
        await posts.LoadAsync(
            Enumerable
                .Range(0, records)
                .Select(id => new Post(id, [.. Enumerable.Range(id % 10 == 0 ? -100 : 0, tags)], 0)),
            post => post.Id
        );

        await posts
            .Where(post => post.Tags.Any(tag => tag >= 0))
            .UpdateInStepsAsync(
                post => post with { Tags = [.. post.Tags, 500], Views = post.Views + 1 },
                LoomUpdate.Idempotent
            );

        Assert.That(
            await posts.Select(post => post.Views).ToListAsync(),
            Is.EqualTo(Enumerable.Range(0, records).Select(id => id % 10 == 0 ? 0 : 1))
        );
    }

    public sealed record Post(int Id, int[] Tags, int Views);

    public sealed record Sale(decimal Price, int Count);

    public sealed record SaleWithTotal(decimal Price, int Count, decimal Total = 0);

    [LoomRemoved("Notes", Erase = true)]
    public sealed record WithoutNotes(string? Email, int Age, string Language = "en");

    public sealed class Aged
    {
        public string? Email { get; set; }

        public int Age { get; set; }
    }
}
