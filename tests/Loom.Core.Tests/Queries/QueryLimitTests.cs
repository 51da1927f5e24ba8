using Loom.Core.Runtime;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: a query stays within its bounds, whatever its records, its constants or a visitor's cursor are (rule X9).</summary>
[OnEachStore]
internal sealed class QueryLimitTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_sort_of_more_than_fits_into_memory_returns_all_and_such_groups_are_refused()
    {
        const int Records = 140;
        QueryMemory.InTests.Value = new(64 << 20);
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.LoadAsync(
            Enumerable
                .Range(0, Records)
                .Select(i => new Item
                {
                    Count = i,
                    Rank = i * 37 % Records,
                    Name = i + new string('x', 260_000),
                }),
            item => item.Count
        );

        Assert.That(
            await map.OrderByDescending(o => o.Rank).Skip(3).Select(o => o.Rank).ToListAsync(),
            Is.EqualTo(Enumerable.Range(0, Records - 3).Reverse())
        );
        Assert.That(
            await map.OrderBy(o => o.Rank).Skip(Records - 1).Select(o => o.Rank).ToListAsync(),
            Is.EqualTo(new[] { Records - 1 })
        );
        Assert.That(await map.ToPageAsync(Records), Has.Property("NextCursor").Not.Null);
        await Assert.ThatAsync(
            () => map.OrderBy(o => o.Name).FirstAsync(),
            Throws.Exception.With.Message.Contains("Substring(0, 100)")
        );
        Assert.That((await map.OrderBy(o => o.Name!.Substring(0, 100)).FirstAsync()).Count, Is.Zero);
        await Assert.ThatAsync(
            () => map.Select(o => o.Name!.Substring(0, 130_000)).Distinct().CountAsync(),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive)
        );
    }

    [Test]
    public async Task A_stream_goes_on_behind_its_first_pass_at_one_revision([Values] bool descends)
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        map.AddIndex("count", o => o.Count);
        await map.FillAsync(Enumerable.Range(0, 300).Select(i => new Item { Count = i % 2 }));
        List<int> keys = [];

        await foreach (
            int key in (descends ? map.OrderByDescending(o => o.Count) : map.OrderBy(o => o.Count)).Select(
                (key, _) => key
            )
        )
        {
            keys.Add(key);
            if (keys.Count == 1)
            {
                await map.DeleteAsync(descends ? 298 : 299);
                await map.DropIndexAsync("count");
            }
        }

        Assert.That(keys, Is.EqualTo(Enumerable.Range(0, 300).OrderBy(key => descends ? -(key % 2) : key % 2)));
    }

    [Test]
    public async Task Long_constants_and_long_lists_have_the_same_answer_with_an_index()
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        map.AddIndex("name", o => o.Name);
        await map.FillAsync(new Item { Name = "a" }, new Item { Name = "b" });
        string huge = new('a', 100_000);
        int[] many = [.. Enumerable.Range(1, 10_000)];
        int[] tooMany = [0, .. many];

        Assert.That(await map.CountAsync(o => o.Name == huge || o.Name == "a"), Is.EqualTo(1));
        Assert.That(await map.CountAsync(o => o.Name!.StartsWith(huge)), Is.Zero);
        Assert.That(await map.Where((key, _) => many.Contains(key)).CountAsync(), Is.EqualTo(1));
        await Assert.ThatAsync(
            () => map.Where((key, _) => tooMany.Contains(key)).CountAsync(),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("10,000")
        );
    }

    [Test]
    public async Task A_page_whose_records_are_gone_still_leads_back()
    {
        LoomMap<int, int> map = SuiteStore.Open().Map<int, int>("numbers");
        await map.FillAsync(0, 1, 2);
        Page<int> first = await map.ToPageAsync(2);
        await map.DeleteAsync(2);

        Page<int> empty = await map.ToPageAsync(2, first.NextCursor);

        Assert.That((empty.Items.Count, empty.NextCursor), Is.EqualTo((0, (string?)null)));
        Assert.That((await map.ToPageAsync(2, empty.PreviousCursor)).Items, Is.EqualTo(new[] { 0, 1 }));
    }
}
