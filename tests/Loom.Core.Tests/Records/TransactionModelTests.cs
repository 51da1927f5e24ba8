using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: the queries of a transaction see exactly its earlier writes (X2, X7). Method: random writes and queries in long
/// transactions are replayed on a dictionary.
/// </summary>
[OnEachStore]
internal sealed class TransactionModelTests
{
    private static IEnumerable<int> Seeds => Enumerable.Range(1, 2 * TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    public async Task Queries_between_writes_equal_a_model(int seed)
    {
        ILoomStore store = SuiteStore.Open();
        Random random = new(seed);
        ModelMap map = await ModelMap.FillAsync(store, keys: 30);
        for (int round = 0; round < 4; round++)
        {
            ModelMap.Step[] steps = [.. Enumerable.Range(0, 80).Select(_ => map.Draw(random))];
            string[] seen = await store.CommitAsync(t => ModelMap.RunAsync(t, steps));
            Assert.That(seen, Is.EqualTo(ModelMap.Replay(steps)));
        }
    }

    [TestCaseSource(nameof(Seeds))]
    public async Task Concurrent_transactions_equal_a_model_in_the_order_of_their_revisions(int seed)
    {
        ILoomStore store = SuiteStore.Open();
        Random random = new(seed);
        ModelMap map = await ModelMap.FillAsync(store, keys: 12);
        ModelMap.Step[][] calls =
        [
            .. Enumerable
                .Range(0, 20)
                .Select(_ => new[] { map.Draw(random), map.DrawPut(random).Step, map.Draw(random) }),
        ];
        string[][] seen = new string[calls.Length][];

        Revision[] revisions = await Task.WhenAll(
            calls.Select(
                (steps, call) =>
                    store.CommitAsync(async t =>
                    {
                        seen[call] = await ModelMap.RunAsync(t, steps);
                        t.Put("last", call);
                    })
            )
        );

        foreach (int call in Enumerable.Range(0, calls.Length).OrderBy(call => revisions[call].Number))
        {
            Assert.That(seen[call], Is.EqualTo(ModelMap.Replay(calls[call])));
        }
    }

    /// <summary>Other tests of transactions rely on this, and cannot ask for it, because that would be a further read.</summary>
    [Test]
    public async Task The_queries_of_people_use_their_indexes_in_a_transaction()
    {
        People people = await People.FillAsync(SuiteStore.Open());
        await people.Store.CommitAsync(async t =>
        {
            t.Put(people.Map, 5, new User("z", 2));
            Assert.That(await people.WithAge(2).KeysByIndexAsync("age"), Is.EqualTo([5]));
            Assert.That(await people.WithEmail("z").KeysByIndexAsync("email"), Is.EqualTo([5]));
            Assert.That(await people.InAgeOrder.KeysByIndexAsync("age"), Is.EqualTo([10, 20, 30, 40, 50, 5]));
            Assert.That(await people.InEmailOrder.KeysByIndexAsync("email"), Is.EqualTo([10, 20, 30, 40, 50, 5]));
        });
    }

    [Test]
    public async Task Later_pages_miss_the_writes_that_other_queries_have_seen_since()
    {
        People people = await People.FillAsync(SuiteStore.Open());
        List<int> paged = [];
        await people.Store.CommitAsync(async t =>
        {
            paged.Clear();
            Array.ForEach([.. Enumerable.Range(100, 150)], key => t.Put(people.Map, key, new User(null, 1)));
            string? cursor = null;
            do
            {
                Page<LoomRecord<int, User>> page = await people.InAgeOrder.WithKeys().ToPageAsync(120, cursor);
                paged.AddRange(page.Items.Select(record => record.Key));
                await t.UpdateAsync(people.Map, page.Items[0].Key, _ => new User(null, 2));
                Assert.That(await people.WithAge(2).KeysAsync(), Does.Contain(page.Items[0].Key));
                cursor = page.NextCursor;
            } while (cursor is not null);
        });

        Assert.That(paged, Is.EqualTo([10, 20, 30, 40, 50, .. Enumerable.Range(100, 150)]));
    }

    [Test]
    public async Task A_count_after_a_put_runs_again_if_another_record_takes_the_place_of_the_replaced_one()
    {
        People people = await People.FillAsync(SuiteStore.Open());
        List<long> counts = [];
        await people.Store.CommitAsync(async t =>
        {
            t.Put(people.Map, 10, new User(null, 2));
            counts.Add(await people.WithAge(1).CountAsync());
            if (counts.Count == 1)
            {
                Shop.Outside(() => people.Map.DeleteAsync(10));
                Shop.Outside(() => people.Map.PutAsync(11, new User(null, 1)));
            }
        });

        Assert.That(counts, Is.EqualTo([4, 5]));
    }

    [Test]
    public async Task A_count_works_after_a_put_over_a_record_that_cannot_be_read()
    {
        People people = await People.FillAsync(SuiteStore.Open());
        string id = people.Map.Layout.IdOf(10);
        PutOperation put = (PutOperation)
            people.Map.Layout.WriteOf(id, people.Map.Layout.Prepare(id, new User(null, 1)), null);
        await people.Store.PutAsync(put with { Value = """{"Email":null,"Age":1,"Notes":[]}"""u8.ToArray() });

        long count = await people.Store.CommitAsync(async t =>
        {
            t.Put(people.Map, 10, new User(null, 2));
            return await people.WithAge(1).CountAsync();
        });

        Assert.That(count, Is.EqualTo(4));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_query_inside_an_update_does_not_hide_that_update_from_later_queries()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        People people = await People.FillAsync(store);
        List<int> found = await store.CommitAsync(async t =>
        {
            Task inside = Task.CompletedTask;
            await t.UpdateAsync(people.Map, 10, user =>
            {
                inside = people.WithAge(2).KeysAsync();
                return user! with { Age = 2 };
            });
            await inside;
            return await people.WithAge(2).KeysAsync();
        });

        Assert.That(found, Is.EqualTo([10]));
    }
}
