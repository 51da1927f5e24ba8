using System.Collections.Concurrent;
using Loom.Jobs;
using Loom.Store.Commands;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: transactions with queries share an entry, and stay serializable (X4). Method: the first write is held up, so that
/// all later callers wait together. A group stops collecting after a time, so no test expects an exact number of entries.
/// </summary>
internal sealed class GroupQueryTests : HotKeyFixture
{
    private const int Calls = 60;

    private static IEnumerable<int> Seeds => Enumerable.Range(1, 4 * TestRun.Rounds);

    [Test]
    public async Task Orders_that_count_share_entries_and_keep_their_limit([Values(1, 6, Calls)] int customers)
    {
        People people = await People.FillAsync(Store);
        JobQueue shipping = new(Store, "shipping");
        long before = Hold();
        Task[] orders = [.. Enumerable.Range(100, Calls).Select(OrderAsync)];
        Held.SetResult();

        await Task.WhenAll(orders).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        int taken = Math.Min(Calls, 5 * customers);
        Assert.That(Store.Get<int>("sold"), Is.EqualTo(taken));
        Assert.That(orders.Count(one => one.Exception?.InnerException is OverflowException), Is.EqualTo(Calls - taken));
        Assert.That(Node.Proposals - before, Is.LessThan(Calls / 3));

        Task OrderAsync(int id) =>
            Store.CommitAsync(async t =>
            {
                int customer = 2 + (id % customers);
                int sold = await t.GetAsync<int>("sold");
                if (await t.Query(people.WithAge(customer)).CountAsync() >= 5)
                {
                    throw new OverflowException();
                }

                t.Put("sold", sold + 1);
                t.Insert(people.Map, id, new User(null, customer));
                t.Enqueue(shipping, "2 apples", new JobOptions { Kind = "ship", Id = $"order-{id}" });
            });
    }

    [Test]
    public async Task Look_ups_of_other_values_and_counts_after_a_put_share_entries([Values] bool usesIndex)
    {
        People people = await People.FillAsync(Store);
        long before = Hold();
        Task<int>[] calls = [.. Enumerable.Range(100, Calls).Select(RegisterAsync)];
        Held.SetResult();

        Assert.That(await Task.WhenAll(calls), Is.EquivalentTo(Enumerable.Range(6, Calls)));
        Assert.That(Node.Proposals - before, Is.LessThan(Calls / 3));

        Task<int> RegisterAsync(int id) =>
            Store.CommitAsync(async t =>
            {
                if (await people.WithEmail($"u{id}").FirstOrDefaultAsync() is null)
                {
                    t.Put(people.Map, id, new User($"u{id}", 1));
                }

                return await t.Query(usesIndex ? people.WithAge(1) : people.Map).CountAsync();
            });
    }

    [TestCase(10, 11, 7, Description = "The number stays, but the replaced record is no longer a part of it.")]
    [TestCase(20, 11, 6)]
    [TestCase(20, 30, 5)]
    [TestCase(99, 11, 7)]
    public async Task A_count_in_a_group_includes_what_a_rival_writes_before_the_commit(int deleted, int put, int count)
    {
        People people = await People.FillAsync(Store);
        bool hasRivalWritten = false;
        Hold();
        Task[] earlier = [AddAsync(1), AddAsync(2)];
        Task<int> counter = Store.CommitAsync(async t =>
        {
            int n = await t.UpdateAsync<int>("n", old => old + 1);
            t.Put(people.Map, 10, new User(null, 2));
            int seen = await t.Query(people.WithAge(1)).CountAsync();
            if (n == 4 && !hasRivalWritten)
            {
                hasRivalWritten = true;
                Outside(() => people.Map.DeleteAsync(deleted));
                Outside(() => people.Map.PutAsync(put, new User(null, 1)));
            }

            return seen;
        });
        Held.SetResult();

        await Task.WhenAll(earlier);
        Assert.That(await counter, Is.EqualTo(count));

        Task AddAsync(int key) =>
            Store.CommitAsync(async t =>
            {
                await t.UpdateAsync<int>("n", old => old + 1);
                t.Put(people.Map, key, new User(null, 1));
            });
    }

    [Test]
    public async Task No_run_counts_records_that_an_earlier_call_has_deleted_as_a_range([Values] bool usesIndex)
    {
        People people = await People.FillAsync(Store);
        LoomQuery<int, User> query = usesIndex ? people.Map.Where(user => user.Age >= 0) : people.Map;
        HashSet<(int Number, int Count)> seen = [];
        Hold();
        Task[] calls =
        [
            Increment(),
            Store.CommitAsync(async t =>
            {
                await t.UpdateAsync<int>("n", old => old + 1);
                await t.Query(people.Map.KeysFrom(10, 30)).ExecuteDeleteAsync();
            }),
            Store.CommitAsync(async t =>
                seen.Add((await t.UpdateAsync<int>("n", old => old + 1), await t.Query(query).CountAsync()))
            ),
        ];
        Held.SetResult();

        await Task.WhenAll(calls);
        Assert.That(seen, Is.EquivalentTo([(2, 5), (4, 3)]));
    }

    // Without a rival, no condition may have to reject what a function has seen: it never sees a state that did not exist.
    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public Task Each_run_in_a_group_sees_what_a_serial_run_would(int seed) =>
        CompareWithModelAsync(seed, hasRival: false);

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public Task Groups_beside_a_rival_equal_a_serial_run_in_the_order_of_revisions(int seed) =>
        CompareWithModelAsync(seed, hasRival: true);

    private async Task CompareWithModelAsync(int seed, bool hasRival)
    {
        Random random = new(seed);
        ModelMap map = await ModelMap.FillAsync(Store, keys: 12);
        ConcurrentBag<Done> done = [];
        Hold();
        Task[] calls = [.. Enumerable.Range(0, Calls).Select(CallAsync)];
        Held.SetResult();

        await Task.WhenAll(calls);
        foreach (Done one in done.OrderBy(one => one.Revision.Number))
        {
            Assert.That(one.Seen, Is.All.EqualTo(ModelMap.Replay(one.Steps)));
        }

        async Task CallAsync(int number)
        {
            ModelMap.Step[] steps = [.. Enumerable.Range(0, hasRival ? 2 : 4).Select(_ => map.Draw(random))];
            (ModelMap.Step Step, PutOperation Sent) rival = map.DrawPut(random);

            // If all rivals wrote during the first group, its first call would lose, and later groups would meet none.
            int runWithRival = hasRival ? random.Next(2, 20) : 0;
            List<(string? Order, string[] Seen)> runs = [];
            Revision revision = await Store.CommitAsync(async t =>
            {
                string? order = await t.UpdateAsync<string>("order", old => $"{old} {number}");
                runs.Add((order, await ModelMap.RunAsync(t, steps)));
                if (runs.Count == runWithRival)
                {
                    // It goes straight into the log, because the store would hold it back during the group's turn.
                    long written = (await Node.ProposeAsync(CommandWriter.Encode(new PutCommand(rival.Sent))))
                        .Outcome
                        .Revision;
                    done.Add(
                        new(
                            new Revision(written),
                            [rival.Step],
                            [
                                ["write"],
                            ]
                        )
                    );
                }
            });

            // A run behind the same calls as the last one must have seen the same, unless a rival has written between them.
            string[][] seen = hasRival
                ? [runs[^1].Seen]
                : [.. runs.Where(run => run.Order == runs[^1].Order).Select(run => run.Seen)];
            done.Add(new(revision, steps, seen));
        }
    }

    private sealed record Done(Revision Revision, ModelMap.Step[] Steps, string[][] Seen);
}
