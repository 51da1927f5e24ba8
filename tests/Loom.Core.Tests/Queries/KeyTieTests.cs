using Loom.Core.Model;
using Loom.Store.Rules;
using Loom.TestNodes;
using NUnit.Framework;
using Key = (int Shop, int Day, int Slot, string Name);

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: a sort by the parts of a key has the answer of LINQ in any mix of directions, and stops early in its ties.</summary>
[OnEachStore]
internal sealed class KeyTieTests
{
    [Test]
    public async Task Each_mix_of_directions_has_the_pages_of_LINQ([Values] bool isInTransaction)
    {
        ScanStep.RecordsInStep.Value = 7;
        QueryScan.FewTiesInTests.Value = 0;
        string[] names = ["a", "ab", "b"];
        Key[] keys =
        [
            .. from shop in Enumerable.Range(0, 3)
            from day in Enumerable.Range(-1, 3)
            from slot in Enumerable.Range(0, 4)
            from name in names
            where (shop + day + slot + name.Length) % 5 != 0
            select (shop, day, slot, name),
        ];
        LoomMap<Key, int> map = await FillAsync(keys);
        Random random = new(1);
        for (int round = 0; round < 40; round++)
        {
            int[] shops = [.. Enumerable.Range(0, 3).OrderBy(_ => random.Next()).Take(round % 3)];
            (int Part, bool Descends)[] order =
            [
                .. Enumerable
                    .Range(shops is [] ? 0 : random.Next(2), random.Next(1, 4))
                    .Select(part => (part, random.Next(2) == 0)),
            ];
            IOrderedEnumerable<Key> expected = keys.Where(key => shops is [] || shops.Contains(key.Shop))
                .OrderBy(_ => 0);
            foreach ((int part, bool descends) in order)
            {
                Func<Key, object> of = key => new object[] { key.Shop, key.Day, key.Slot, key.Name }[part];
                expected = expected.CreateOrderedEnumerable(of, null, descends);
            }

            int size = random.Next(2, 9);
            string? cursor = null;
            foreach (Key[] rows in expected.Chunk(size))
            {
                Page<Key> page = isInTransaction
                    ? await map.Store.CommitAsync(t => Sorted(t.Query(map)).ToPageAsync(size, cursor))
                    : await Sorted(map).ToPageAsync(size, cursor);
                Assert.That(page.Items, Is.EqualTo(rows), $"round {round}");
                cursor = page.NextCursor;
            }

            LoomQuery<Key> Sorted(LoomQuery<Key, int> all) =>
                order
                    .Reverse()
                    .Aggregate(shops is [] ? all : all.Where((key, _) => shops.Contains(key.Shop)), SortedFirstBy)
                    .Select((key, _) => key);
        }
    }

    [Test]
    public async Task The_last_day_is_not_read_to_its_end()
    {
        Key[] keys = [.. Enumerable.Range(0, 900).Select(i => (7, i / 300, i % 300, ""))];
        LoomMap<Key, int> map = await FillAsync(keys);

        using QueryTraces traces = new();
        string? cursor = null;
        foreach (Key[] rows in keys.OrderByDescending(key => key.Day).Chunk(20).Take(8))
        {
            Page<Key> page = await map.Where((key, _) => key.Shop == 7)
                .OrderByDescending((key, _) => key.Day)
                .Select((key, _) => key)
                .ToPageAsync(20, cursor);
            Assert.That(page.Items, Is.EqualTo(rows));
            cursor = page.NextCursor;
        }

        Assert.That(traces.RecordsRead, Is.All.LessThan(50));
    }

    private static LoomQuery<Key, int> SortedFirstBy(LoomQuery<Key, int> query, (int Part, bool Descends) key) =>
        key switch
        {
            (0, false) => query.OrderBy((one, _) => one.Shop),
            (0, true) => query.OrderByDescending((one, _) => one.Shop),
            (1, false) => query.OrderBy((one, _) => one.Day),
            (1, true) => query.OrderByDescending((one, _) => one.Day),
            (2, false) => query.OrderBy((one, _) => one.Slot),
            (2, true) => query.OrderByDescending((one, _) => one.Slot),
            (_, false) => query.OrderBy((one, _) => one.Name),
            (_, true) => query.OrderByDescending((one, _) => one.Name),
        };

    private static async Task<LoomMap<Key, int>> FillAsync(Key[] keys)
    {
        LoomMap<Key, int> map = SuiteStore.Open().Map<Key, int>("visits");
        await map.PutAllAsync(keys.Select(key => KeyValuePair.Create(key, 0)));
        return map;
    }
}
