using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: the store keeps indexes right, and takes large transactions, on each kind of store.</summary>
[OnEachStore(QuickOnClient = true)]
internal sealed class IndexContractTests : ContractFixture
{
    [Test]
    public async Task Entries_follow_each_writer_and_a_violation_names_its_index()
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "m");
        map.AddIndex("text", text => text, unique: true);
        await Store.CommitAsync(t =>
        {
            t.Put(Prefix + "plain", 1);
            t.Insert(map, 1, "a");
            t.Insert(map, 2, "b");
        });
        await Store.DeleteAsync($"{map.Name}/r/{1:d20}");
        await Store.PutAsync(new PutOperation(Bytes($"{map.Name}/r/{2:d20}"), Bytes("\"c\"")));

        Assert.That(await map.Where(text => text == "c").KeysThroughAsync("text"), Is.EqualTo([2]));
        Assert.That(await map.OrderBy(text => text).KeysThroughAsync("text"), Is.EqualTo([2]));
        await Assert.ThatAsync(
            () => map.PutAsync(3, "c"),
            Throws
                .TypeOf<UniqueViolationException>()
                .With.Property(nameof(UniqueViolationException.IndexName))
                .EqualTo("text")
        );
        await RefusedAsync(LoomErrorCode.OutdatedMap, async () => await Store.PutAsync($"{map.Name}/r/x", "raw"));
        await map.PutAsync(3, "a");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_transaction_writes_twenty_thousand_keys()
    {
        await Store.CommitAsync(t => Enumerable.Range(0, 20_000).ToList().ForEach(i => t.Put($"{Prefix}{i}", i)));

        Assert.That((await Store.DeleteAsync(KeyRange.Prefix(Prefix))).DeletedCount, Is.EqualTo(20_000));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_transaction_reads_and_writes_a_thousand_records_with_two_indexes()
    {
        LoomMap<int, int> map = Store.Map<int, int>(Prefix + "m");
        map.AddIndex("value", value => value, unique: true);
        map.AddIndex("half", value => value < 500);
        int[] keys = [.. Enumerable.Range(0, 1000)];
        await Store.CommitAsync(t => Array.ForEach(keys, key => t.Put(map, key, key)));
        await Store.CommitAsync(async t =>
        {
            foreach ((int key, int value) in await map.GetManyAsync(keys))
            {
                t.Put(map, key, value + 1);
            }
        });

        Assert.That(await map.Where(value => value > 500).ExecuteDeleteAsync(), Is.EqualTo(500));
        Assert.That((await map.OrderBy(value => value).ListThroughAsync("value")).Sum(), Is.EqualTo(500 * 501 / 2));
    }
}
