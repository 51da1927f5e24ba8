using System.Text.Json.Serialization;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: a query or an index that is written from habit is right, or is refused with advice that works.</summary>
[OnEachStore]
internal sealed class QueryHabitTests
{
    [Test]
    public async Task Pages_in_a_transaction_do_not_meet_a_record_again_that_the_loop_has_moved()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> prices = store.Map<int, int>("prices");
        prices.AddIndex("price", price => price);
        await store.CommitAsync(t => Enumerable.Range(0, 25).ToList().ForEach(key => t.Put(prices, key, key)));

        await store.CommitAsync(async t =>
        {
            t.Put(prices, 25, 25);
            string? cursor = null;
            do
            {
                Page<LoomRecord<int, int>> page = await t.Query(prices.OrderBy(price => price))
                    .WithKeys()
                    .ToPageAsync(10, cursor);
                foreach (LoomRecord<int, int> record in page.Items.Where(one => one.Key % 5 == 0))
                {
                    await t.UpdateAsync(prices, record.Key, _ => record.Value + 1000);
                }

                cursor = page.NextCursor;
            } while (cursor is not null);
        });

        Assert.That(await prices.SumAsync(price => price), Is.EqualTo((25 * 26 / 2) + (6 * 1000)));
    }

    [Test]
    public async Task An_old_cursor_in_a_transaction_neither_loses_an_update_nor_brings_a_record_back(
        [Values] bool usesIndex
    )
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> prices = store.Map<int, int>("prices");
        prices.AddIndex("price", price => price);
        LoomQuery<int, int> query = usesIndex ? prices.OrderBy(price => price) : prices;
        await prices.LoadAsync([1, 2, 3], price => price);
        string? cursor = (await query.ToPageAsync(1)).NextCursor;
        await prices.DeleteAsync(2);
        await prices.PutAsync(3, 30);

        await store.CommitAsync(async t =>
        {
            foreach (LoomRecord<int, int> record in (await query.WithKeys().ToPageAsync(5, cursor)).Items)
            {
                t.Put(prices, record.Key, record.Value + 100);
            }
        });

        Assert.That((await prices.ToPageAsync(5)).Items, Is.EqualTo([1, 130]));
    }

    [Test]
    public async Task A_cursor_is_only_a_place_and_shows_no_deleted_or_hidden_record([Values] bool byIndex)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, string> posts = store.Map<int, string>("posts");
        if (byIndex)
        {
            posts.AddIndex("state", state => state);
        }

        await Task.WhenAll(Enumerable.Range(1, 4).Select(id => posts.PutAsync(id, "public")));
        LoomQuery<int, string> shown = posts.Where(state => state == "public");
        Assert.That((await shown.ExplainAsync()).IndexName, Is.EqualTo(byIndex ? "state" : null));
        Page<string> first = await shown.ToPageAsync(1);

        await posts.DeleteAsync(2);
        await posts.PutAsync(3, "private");

        Assert.That(await NextKeysAsync(shown), Is.EqualTo([4]));
        Assert.That(await NextKeysAsync(shown.AtRevision(first.Revision)), Is.EqualTo([2, 3, 4]));

        async Task<int[]> NextKeysAsync(LoomQuery<int, string> query) =>
            [.. (await query.WithKeys().ToPageAsync(5, first.NextCursor)).Items.Select(post => post.Key)];
    }

    [Test]
    public async Task A_cursor_of_the_other_direction_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = store.Map<int, int>("m");
        await map.PutAsync(1, 1);
        await map.PutAsync(2, 2);
        string? cursor = (await map.Reverse().ToPageAsync(1)).NextCursor;

        await Assert.ThatAsync(async () => await map.ToPageAsync(1, cursor), Throws.ArgumentException);
        Assert.That((await map.Reverse().ToPageAsync(1, cursor)).Items[0], Is.EqualTo(1));
        Assert.That((await map.ToPageAsync(1, cursor: "")).Items[0], Is.EqualTo(1), "empty is no cursor");
    }

    [Test]
    public async Task A_selector_of_a_member_that_is_not_stored_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Loan> loans = store.Map<int, Loan>("loans");
        Assert.That(
            () => loans.AddIndex("hint", loan => loan.Hint),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("Hint is no stored property")
        );
        Assert.That(await loans.CountAsync(), Is.Zero);
    }

    [Test]
    public async Task An_index_finds_null_and_the_advice_for_an_anonymous_type_works()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Loan> loans = store.Map<int, Loan>("loans");
        loans.AddIndex("returned", loan => loan.Returned!);

        Assert.That(
            () => loans.AddIndex("both", loan => new { loan.Title, loan.Returned }),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("one selector for each part")
        );

        loans.AddIndex("both", loan => loan.Title, loan => loan.Returned);
        await loans.PutAsync(1, new Loan());
        LoomQuery<int, Loan> open = loans.Where(loan => loan.Returned == null);
        Assert.That(await open.KeysByIndexAsync("returned"), Is.EqualTo([1]));
        Assert.That(await open.Where(loan => loan.Title == "t").KeysByIndexAsync("both"), Is.EqualTo([1]));
    }

    [Test]
    public async Task A_transaction_writes_a_fenced_map_only_under_its_fence()
    {
        ILoomStore store = SuiteStore.Open();
        FencedStore fence = new(store, new FencingToken(0, await store.PutAsync("lock", 1), "lock"u8.ToArray()));
        LoomMap<int, int> map = store.Map<int, int>("m").WithFence(fence);
        Func<LoomTransaction, Task>[] writes =
        [
            t => Task.Run(() => t.Insert(map, 1, 1)),
            t => Task.Run(() => t.Put(map, 1, 2)),
            t => Task.Run(() => t.Put(map, 1, 2, TimeSpan.FromDays(1))),
            t => t.UpdateAsync(map, 1, old => old + 1),
            t => t.Query(map).ExecuteDeleteAsync(),
            t => Task.Run(() => t.Delete(map, 1)),
        ];
        foreach (Func<LoomTransaction, Task> write in writes)
        {
            await Assert.ThatAsync(
                () => store.CommitAsync(write),
                Throws.InvalidOperationException.With.Message.Contains("Call CommitAsync on the fence")
            );
            await fence.CommitAsync(write);
        }
    }

    internal sealed class Loan
    {
        public string Title { get; set; } = "t";

        public string? Returned { get; set; }

        [JsonIgnore]
        public string Hint { get; set; } = "";
    }
}
