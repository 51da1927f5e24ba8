using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Store.Rules;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: a query has the answer of LINQ to objects, with any indexes, on any store, and inside a transaction (rule X7).</summary>
/// <remarks>
/// Each round draws records, a set of indexes and queries. Some records are of an earlier class or version, some indexes are
/// not built. The store's steps are a few records long, and the memory for queries holds a few rows, so that a small map reaches
/// the code for a large one.
/// </remarks>
[OnEachStore]
internal sealed class DifferentialTests
{
    private const int QueriesInRound = 200;

    private static readonly (string Name, Func<LoomMap<ItemKey, Item>, string, LoomIndex> Add)[] Indexes =
    [
        ("tenant-at", (map, name) => map.AddIndex(name, o => o.Tenant, o => o.At)),
        ("tenant-status-at", (map, name) => map.AddIndex(name, o => o.Tenant, o => o.Status, o => o.At)),
        ("tenant-due", (map, name) => map.AddIndex(name, o => o.Tenant, o => o.Due)),
        ("at", (map, name) => map.AddIndex(name, o => o.At)),
        ("at-count", (map, name) => map.AddIndex(name, o => o.At, o => o.Count)),
        ("name", (map, name) => map.AddIndex(name, o => o.Name)),
        ("lower", (map, name) => map.AddIndex(name, o => o.Name!.ToLowerInvariant(), where: o => o.Name != null)),
        ("count", (map, name) => map.AddIndex(name, o => o.Count)),
        ("positive", (map, name) => map.AddIndex(name, o => o.At, where: o => o.Count > 1)),
        ("score", (map, name) => map.AddIndex(name, o => o.Score)),
        ("rank", (map, name) => map.AddIndex(name, o => o.Rank, o => o.Price)),
        ("price", (map, name) => map.AddIndex(name, o => o.Price)),
        ("total", (map, name) => map.AddIndex(name, o => o.Price * o.Count)),
        ("weight", (map, name) => map.AddIndex(name, o => o.Weight)),
        ("status", (map, name) => map.AddIndex(name, o => o.Status)),
        ("former", (map, name) => map.AddIndex(name, o => o.Former, o => o.Owner)),
        ("live", (map, name) => map.AddIndex(name, o => o.At, where: o => o.Status != Status.Cancelled)),
        ("active", (map, name) => map.AddIndex(name, o => o.IsActive, o => o.At)),
        ("idle", (map, name) => map.AddIndex(name, o => o.Count, where: o => !o.IsActive)),
        ("urgent", (map, name) => map.AddIndex(name, o => o.Marks.HasFlag(Marks.Urgent))),
        ("day", (map, name) => map.AddIndex(name, o => o.At.Date)),
        ("dog", (map, name) => map.AddIndex(name, o => o.Pet is Dog)),
        ("number", (map, name) => map.AddIndex(name, (key, _) => key.Number)),
        ("tag", (map, name) => map.AddListIndex(name, o => o.Tags)),
        ("tag-at", (map, name) => map.AddListIndex(name, o => o.Tags, o => o.At)),
        ("line-count", (map, name) => map.AddListIndex(name, o => o.Lines.Select(l => l.Count))),
        ("sold", (map, name) => map.AddListIndex(name, o => o.Lines.Where(l => l.Count > 0).Select(l => l.Sku))),
        ("stock", (map, name) => map.AddListIndex(name, o => o.Stock.Keys)),
    ];

    [Test]
    public Task Random_queries_have_the_answers_of_LINQ() => RunAsync(firstSeed: 0, rounds: 3);

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.TestStore)]
    public Task A_server_that_knows_only_the_steps_of_the_first_release_gives_the_same_answers() =>
        RunAsync(firstSeed: 50, rounds: 6, new FirstReleaseServer((ILoomReplica)SuiteStore.Open()));

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.TestStore)]
    public async Task Each_index_serves_random_queries_and_changes_no_answer()
    {
        HashSet<string?> used = await RunAsync(firstSeed: 100, rounds: 70);

        Assert.That(used, Has.Count.GreaterThan(Indexes.Length * 2 / 3), "The indexes must take part.");
    }

    /// <summary>With <c>LOOM_ROUNDS=50</c> these are a million queries.</summary>
    [Test]
    [Category(Tier.Full)]
    [Needs(Need.TestStore)]
    public Task Many_more_random_queries_have_the_answers_of_LINQ() =>
        RunAsync(firstSeed: 1000, rounds: 100 * TestRun.Rounds);

    private static async Task<HashSet<string?>> RunAsync(int firstSeed, int rounds, ILoomStore? store = null)
    {
        store ??= SuiteStore.Open();
        HashSet<string?> used = [];
        for (int seed = firstSeed; seed < firstSeed + rounds; seed++)
        {
            try
            {
                await RunRoundAsync(store, seed, used);
            }
            catch (Exception error)
            {
                Assert.Fail($"Seed {seed}: {(error is AssertionException ? error.Message : error)}");
            }
        }

        return used;
    }

    private static async Task RunRoundAsync(ILoomStore store, int seed, HashSet<string?> used)
    {
        Draws draw = new(seed);
        QueryMemory memory = DrawLimits(draw);
        (LoomMap<ItemKey, Item> map, LoomMap<ItemKey, Item> writer, HashSet<ItemKey> keys) = await FillAsync(
            store,
            draw,
            $"items{seed}",
            isUpgraded: seed % 4 == 1
        );
        Answers answers = new(draw, map, InKeyOrder(await map.GetManyAsync(keys)));
        for (int i = 0; i < QueriesInRound * 3 / 4; i++)
        {
            used.Add(await answers.CheckAsync());
        }

        IReadOnlyDictionary<ItemKey, Item> stored = await map.GetManyAsync(keys);
        Dictionary<ItemKey, Item> written = [];
        await store.CommitAsync(async t =>
        {
            Draws again = new(seed);
            written = new(stored);
            await WriteAsync(t, map, writer, again, written);
            Answers inside = new(again, t.Query(map), InKeyOrder(written));
            for (int i = 0; i < QueriesInRound / 4; i++)
            {
                await inside.CheckAsync();
            }
        });

        await ConflictAsync(map, writer, draw, written);
        await ChangeInStepsAsync(map, draw, written);
        Assert.That(memory.UsedBytes, Is.Zero, "Each query must give its memory back.");
        await store.DeleteAsync(KeyRange.Prefix($"items{seed}/"));
        foreach (string index in map.Layout.Indexes.Added.Select(one => one.Name))
        {
            await map.DropIndexAsync(index);
        }
    }

    private static QueryMemory DrawLimits(Draws draw)
    {
        // Little memory takes many passes, which would take too long if each took many steps.
        int memory = draw.OneOf(24 << 10, 128 << 10, 1 << 20, 1 << 30);
        ScanStep.RecordsInStep.Value = memory < 1 << 20 ? draw.OneOf(10, 1000) : draw.OneOf(1, 3, 10, 1000);
        Sweep.LargestInTests.Value = new(draw.OneOf(0, 7, 20, 1000), draw.OneOf(2 << 10, 20 << 10, 8 << 20));
        QueryScan.FewTiesInTests.Value = draw.OneOf(0, 0, 16);
        return QueryMemory.InTests.Value = new(memory) { IdleTime = TimeSpan.Zero };
    }

    private static List<(ItemKey Key, Item Value)> InKeyOrder(IReadOnlyDictionary<ItemKey, Item> records) =>
        [
            .. records
                .OrderBy(one => one.Key.Shop, StringComparer.Ordinal)
                .ThenBy(one => one.Key.Number)
                .Select(one => (one.Key, one.Value)),
        ];

    /// <summary>Stores records and indexes. An earlier release has written a part of the records.</summary>
    /// <returns>A map that declares the indexes, of which the store lacks some, and a map without any for the writes.</returns>
    private static async Task<(LoomMap<ItemKey, Item>, LoomMap<ItemKey, Item>, HashSet<ItemKey>)> FillAsync(
        ILoomStore store,
        Draws draw,
        string name,
        bool isUpgraded
    )
    {
        Dictionary<ItemKey, OldItem> old = draw.Some(draw.Key, max: 15)
            .Distinct()
            .ToDictionary(key => key, _ => draw.OldItem());
        Dictionary<ItemKey, Item> present = draw.Some(draw.Key, max: 70)
            .Append(draw.Key())
            .Distinct()
            .ToDictionary(key => key, _ => draw.Item());
        LoomMap<ItemKey, Item> map = Open();
        foreach (
            (string index, Func<LoomMap<ItemKey, Item>, string, LoomIndex> add) in draw.Some(
                    () => draw.OneOf(Indexes),
                    max: 14
                )
                .Distinct()
        )
        {
            add(map, index);
            if (!draw.Chance(8))
            {
                await store.ApplyAsync(IndexOperation.Define(new(name), map.Layout.Indexes.Added[^1].Definition));
            }
        }

        await store.Map<ItemKey, OldItem>(name).PutAllAsync(old);
        LoomMap<ItemKey, Item> writer = Open();
        await writer.PutAllAsync(present);
        return (map, writer, [.. old.Keys, .. present.Keys]);

        LoomMap<ItemKey, Item> Open()
        {
            LoomMap<ItemKey, Item> opened = store.Map<ItemKey, Item>(name);
            if (isUpgraded)
            {
                // The upgrade supplies values that no index can see, so each index on them must be passed over.
                opened.SetVersion(2);
                opened.ReadVersion(1, LoomSerializer.Json<OldItem>(), one => new Item
                {
                    Tenant = one.Tenant,
                    Name = one.Name,
                    Count = one.Count,
                    At = one.At,
                    Price = one.Count,
                    Tags = ["red"],
                });
            }

            return opened;
        }
    }

    private static async Task WriteAsync(
        LoomTransaction t,
        LoomMap<ItemKey, Item> map,
        LoomMap<ItemKey, Item> writer,
        Draws draw,
        Dictionary<ItemKey, Item> records
    )
    {
        foreach (ItemKey key in draw.Some(draw.Key, max: 8).Distinct())
        {
            records[key] = draw.Item();
            t.Put(writer, key, records[key]);
        }

        DrawnQuery doomed = new(draw, t.Query(map), InKeyOrder(records), maySlice: true);
        ItemKey[] deleted = [.. doomed.Linq.Take(3).Select(one => one.Key)];
        Assert.That(await doomed.Loom.Take(3).ExecuteDeleteAsync(), Is.EqualTo(deleted.Length), doomed.ToString());
        Array.ForEach(deleted, key => records.Remove(key));
    }

    /// <summary>Another writer changes a record after each query. The commit must have seen the result that holds afterwards.</summary>
    private static async Task ConflictAsync(
        LoomMap<ItemKey, Item> map,
        LoomMap<ItemKey, Item> writer,
        Draws draw,
        Dictionary<ItemKey, Item> records
    )
    {
        for (int i = 0; i < QueriesInRound / 10; i++)
        {
            (int seed, ItemKey key, Item? value) = (draw.Next(), draw.Key(), draw.Chance(3) ? null : draw.Item());
            records.Remove(key);
            if (value is not null)
            {
                records.Add(key, value);
            }

            bool hasChanged = false;
            bool isCounted = draw.Chance(3);
            object seen = await map.Store.CommitAsync(async t =>
            {
                LoomQuery<ItemKey, Item> query = new DrawnQuery(new(seed), t.Query(map), [], maySlice: true).Loom;
                object found = isCounted ? await query.CountAsync() : await query.KeysAsync();
                t.Put("last-query", seed);
                if (!hasChanged && !t.Reads.IsRehearsal)
                {
                    hasChanged = true;
                    Records.Shop.Outside(() =>
                        value is null ? writer.DeleteAsync(key) : (Task)writer.PutAsync(key, value)
                    );
                }

                return found;
            });

            DrawnQuery after = new(new(seed), map, InKeyOrder(records), maySlice: true);
            Assert.That(
                seen,
                Is.EqualTo<object>(isCounted ? after.Linq.Count() : after.Linq.Select(one => one.Key)),
                $"{after} before a change of {key}"
            );
        }
    }

    private static async Task ChangeInStepsAsync(
        LoomMap<ItemKey, Item> map,
        Draws draw,
        Dictionary<ItemKey, Item> records
    )
    {
        DrawnQuery updated = new(draw, map, InKeyOrder(records), maySlice: false);
        await updated.Loom.UpdateInStepsAsync(item => item with { Count = item.Count + 1 }, LoomUpdate.Idempotent);
        updated.Linq.ToList().ForEach(one => records[one.Key] = one.Value with { Count = one.Value.Count + 1 });

        DrawnQuery deleted = new(draw, map, InKeyOrder(records), maySlice: false);
        await (draw.Chance(2) ? deleted.Loom.DeleteInStepsAsync() : (Task)deleted.Loom.ExecuteDeleteAsync());
        deleted.Linq.ToList().ForEach(one => records.Remove(one.Key));

        Assert.That(
            await map.Select((key, item) => ValueTuple.Create(key, item.Count)).ToListAsync(),
            Is.EqualTo(InKeyOrder(records).Select(one => (one.Key, one.Value.Count))),
            $"{updated}, then {deleted}"
        );
    }

    /// <summary>Ignores the members of a step that version 0.9 lacks, as its server does.</summary>
    private sealed class FirstReleaseServer(ILoomReplica inner) : ForwardingStore(inner)
    {
        public override ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            ScanRequest? known = query.Scan is { } step
                ? step with
                {
                    Columns = null,
                    EndsInTies = false,
                    Except = null,
                    From = step.From with { SweptKeys = 0 },
                }
                : null;
            return base.RangeAsync(query with { Scan = known }, consistency, cancellationToken);
        }
    }
}
