using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: a query in a transaction costs about the same in a small and in a large setting. Method: the reads of this store
/// complete on the calling thread, so the bytes which that thread allocates measure the work.
/// </summary>
internal sealed class TransactionCostTests : HotKeyFixture
{
    [Test]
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
                costs[key] = BytesOf(() => people.ByAge.EqualTo(age).FirstOrDefaultAsync().AsTask());
            }
        });

        Assert.That(costs[^10..].Min(), Is.LessThan(2 * costs[100..110].Min()));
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
