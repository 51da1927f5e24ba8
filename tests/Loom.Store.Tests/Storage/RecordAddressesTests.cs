using Loom.Store.Mvcc;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

[Category(Tier.Slow)]
public sealed class RecordAddressesTests
{
    [TestCase(1, 0)]
    [TestCase(2, 5000)]
    public void It_responds_as_a_dictionary_that_forgets_what_lies_below_the_begin(int seed, int expected)
    {
        Random random = new(seed);
        RecordAddresses addresses = new(4 << 20, expected);
        Dictionary<RecordKey, long> model = [];
        List<RecordKey> keys = [];
        long tail = 64;
        for (long main = 1; keys.Count < 150_000; main += random.Next(50) == 0 ? random.NextInt64(1L << 36) : 1)
        {
            // Single writes, transactions, the end of a large delete, and pieces; and old records that move.
            int first = random.Next(8) switch
            {
                0 => 65_500 * random.Next(1, 4),
                1 => -20,
                _ => 0,
            };
            for (int sub = first, last = first + (random.Next(4) == 0 ? random.Next(100) : 0); sub <= last; sub++)
            {
                keys.Add(new(main, sub));
                addresses.Set(keys[^1], model[keys[^1]] = tail += 8);
                RecordKey moved = keys[random.Next(keys.Count)];
                addresses.Set(moved, model[moved] = tail += 8);
            }

            addresses.Begin = Math.Max(addresses.Begin, tail - 300_000);
        }

        Assert.That(
            keys.Where(key => addresses.Find(key) != (model[key] >= addresses.Begin ? model[key] : 0)),
            Is.Empty
        );
        Assert.That(keys.Count(key => addresses.Find(key) != 0), Is.InRange(20_000, 40_000));
        Assert.That(keys.Where(key => addresses.Find(new(key.Main, key.Sub + (1 << 20))) != 0), Is.Empty);
    }

    [Test]
    public void A_record_is_found_at_every_moment_while_it_moves_and_the_table_grows()
    {
        const int Kept = 1000;
        RecordAddresses addresses = new(4 << 20);
        long tail = 64;
        MoveAll();
        using CancellationTokenSource stop = new();
        Task<int> missed = Task.Factory.StartNew(
            () =>
            {
                int count = 0;
                for (int i = 0; !stop.IsCancellationRequested; i++)
                {
                    count += addresses.Find(new(1 + (i % Kept), 0)) == 0 ? 1 : 0;
                }

                return count;
            },
            TaskCreationOptions.LongRunning
        );
        for (long round = 1, main = Kept + 1; round < 400; round++)
        {
            long begin = tail + 8;
            MoveAll();
            addresses.Begin = begin;
            for (int i = 0; i < 10 * round; i++)
            {
                addresses.Set(new(main++, 0), tail += 8);
            }
        }

        stop.Cancel();
        Assert.That(missed.GetAwaiter().GetResult(), Is.Zero);

        void MoveAll()
        {
            for (int main = 1; main <= Kept; main++)
            {
                addresses.Set(new(main, 0), tail += 8);
            }
        }
    }
}
