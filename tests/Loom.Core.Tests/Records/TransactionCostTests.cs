using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: a query in a transaction costs about the same in a small and in a large setting. Method: the reads of this store
/// complete on the calling thread, so the bytes which that thread allocates measure the work.
/// </summary>
internal sealed class TransactionCostTests : HotKeyFixture
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_look_up_does_not_pay_for_all_earlier_puts([Values] bool shareOneValue)
    {
        People people = await People.FillAsync(Store);
        long[] costs = new long[800];
        await Store.CommitAsync(t =>
        {
            for (int key = 0; key < costs.Length; key++)
            {
                int age = shareOneValue ? 2 : key;
                t.Put(people.Map, key, new User(null, age));
                costs[key] = BytesOf(() => people.WithAge(age).FirstOrDefaultAsync());
            }
        });

        Assert.That(costs.TakeLast(10).Min(), Is.LessThan(2 * costs.Take(100..110).Min()));
    }

    [Test]
    public async Task A_count_after_a_put_pays_neither_for_its_range_nor_for_earlier_puts([Values] bool usesIndex)
    {
        People people = await People.FillAsync(Store);
        LoomQuery<int, User> query = usesIndex ? people.WithAge(1) : people.Map;
        long small = await LastCountsAsync(puts: 20);
        await Store.CommitAsync(t =>
            Array.ForEach([.. Enumerable.Range(100, 1000)], key => t.Put(people.Map, key, new User(null, 1)))
        );

        Assert.That(await LastCountsAsync(puts: 200), Is.LessThan(2 * small));

        async Task<long> LastCountsAsync(int puts)
        {
            long[] costs = new long[puts];
            await Store.CommitAsync(t =>
            {
                for (int key = 0; key < puts; key++)
                {
                    t.Put(people.Map, key, new User(null, 1));
                    costs[key] = BytesOf(() => query.CountAsync());
                }
            });
            return costs.TakeLast(10).Min();
        }
    }

    private static long BytesOf(Func<Task> read)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        Task done = read();
        long bytes = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.That(done.IsCompletedSuccessfully);
        return bytes;
    }
}
