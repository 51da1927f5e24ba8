using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>The values that an index takes and a key does not: lists, DateTime, decimal, and nulls in tuples.</summary>
[OnEachStore]
internal sealed class IndexValueTests
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    [Test]
    [Category(Tier.Slow)]
    public async Task Values_are_in_their_order()
    {
        decimal[] sizes = [1e-28m, 0.09m, 0.1m, 1m, 1.0000000000000000000000000001m, 9.99m, 10m, decimal.MaxValue];
        await RequireOrderAsync([.. sizes.Select(size => -size).Order(), 0m, .. sizes]);
        await RequireOrderAsync([DateTime.MinValue, Noon.AddTicks(-1), Noon, DateTime.MaxValue]);
        await RequireOrderAsync([
            .. from text in new[] { null, "", "\0", "\u0001", "a" }
            from number in new int?[] { null, -1, 0 }
            select (text, number),
        ]);
    }

    [Test]
    public async Task Equal_values_have_one_stored_entry()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, Lists> map = new(store, "m");
        DateTime unspecified = DateTime.SpecifyKind(Noon, DateTimeKind.Unspecified);
        map.AddListIndex("d", lists => lists.Sizes);
        map.AddListIndex("t", lists => lists.Times);
        await map.PutAsync(
            "k",
            new([1.5m, 1.50m, -1.5m, 0m, decimal.Negate(0.0m)], [(Noon, null), (unspecified, null)])
        );

        string[] expected =
        [
            "d=-99999999999999999999999999998.4999999999999999999999999999",
            "d=00000000000000000000000000000.0000000000000000000000000000",
            "d=00000000000000000000000000001.5000000000000000000000000000",
            "t=2026-01-01T12:00:00.0000000Z",
        ];
        Assert.That(store.Entries("m"), Is.EqualTo(expected));
        Assert.That(
            await map.Where(lists => lists.Times.Any(one => one.Item1 == Noon && one.Item2 == null))
                .KeysByIndexAsync("t"),
            Is.EqualTo(new[] { "k" })
        );
    }

    [Test]
    public async Task A_list_has_an_entry_for_each_value_and_a_unique_one_shares_none()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, string?[]> map = new(store, "m");
        await new LoomMap<int, string?[]>(store, "m").PutAsync(1, ["a", "b", null, "a"]);
        LoomIndex byTag = map.AddListIndex("tag", tags => tags, unique: true);
        Assert.That(await byTag.RebuildAsync(), Is.EqualTo(1));
        Assert.That(async () => await map.PutAsync(2, ["c", "b"]), Refused(LoomErrorCode.UniqueViolation));

        await store.CommitAsync(t =>
        {
            t.Put(map, 1, ["a", "d"]);
            t.Put(map, 2, ["c", "b"]);
        });
        Assert.That(store.Entries("m"), Is.EqualTo(["tag=a", "tag=b", "tag=c", "tag=d"]));
        Assert.That(await map.Where(tags => tags.Contains("b")).KeysByIndexAsync("tag"), Is.EqualTo([2]));
        Assert.That(await map.Where(tags => tags.Contains("d")).KeysByIndexAsync("tag"), Is.EqualTo([1]));
        await map.PutAsync(1, []);
        await map.DeleteAsync(2);
        Assert.That(store.Entries("m"), Is.Empty);
    }

    private static async Task RequireOrderAsync<TBy>(TBy[] ordered)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, TBy> map = new(store, "m");
        map.AddIndex("by", value => value);

        // The keys have the opposite order, so equal entries would show.
        for (int i = 0; i < ordered.Length; i++)
        {
            await map.PutAsync(-i, ordered[i]);
        }

        Assert.That(
            await map.OrderBy(value => value).KeysByIndexAsync("by"),
            Is.EqualTo(Enumerable.Range(0, ordered.Length).Select(i => -i))
        );
        for (int i = 0; i < ordered.Length; i++)
        {
            Assert.That(
                await map.WhereEqual((_, value) => value, ordered[i]).KeysByIndexAsync("by"),
                Is.EqualTo(new[] { -i })
            );
        }
    }

    private sealed record Lists(decimal[] Sizes, (DateTime, string?)[] Times);
}
