using CsCheck;
using Loom.Store.Rules;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

internal sealed class DuplicateKeysTests
{
    private static readonly Gen<byte[]> Key = Gen.Int[0, 9]
        .Select(i => i < 8 ? new[] { (byte)('a' + i) } : [(byte)'b', (byte)(i - 8)]);

    private static readonly Gen<KeyRange> Range = Gen.Frequency(
        (4, Key.Select(key => KeyRange.Single(key))),
        (4, Gen.Select(Key, Key, (start, end) => new KeyRange(start, end))),
        (1, Key.Select(key => KeyRange.From(key)))
    );

    private static readonly Gen<Operation> Flat = Gen.Frequency(
        (3, Key.Select(key => (Operation)new PutOperation(key, default))),
        (1, Range.Select(range => (Operation)new DeleteOperation(range))),
        (1, Range.Select(range => (Operation)new RangeOperation(new RangeQuery(range))))
    );

    /// <summary>Few operations at a level, or nearly all have a key twice.</summary>
    private static Gen<Transaction> Nested(int depth)
    {
        Gen<Operation> operation =
            depth == 0
                ? Flat
                : Gen.Frequency(
                    (2, Flat),
                    (2, Nested(depth - 1).Select(inner => (Operation)new NestedOperation(inner)))
                );
        return Gen.Select(operation.Array[0, 3], operation.Array[0, 3], (success, failure) =>
            new Transaction([], success, failure)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public void It_answers_as_the_plain_rule()
    {
        int with = 0,
            without = 0;
        for (int depth = 0; depth < 5; depth++)
        {
            Nested(depth)
                .Sample(
                    transaction =>
                    {
                        bool expected = PlainDuplicateKeys.Has(transaction);
                        _ = expected ? Interlocked.Increment(ref with) : Interlocked.Increment(ref without);
                        return DuplicateKeys.Has(transaction) == expected;
                    },
                    iter: TestRun.Samples(40_000),
                    threads: 1
                );
        }

        Assert.That(Math.Min(with, without), Is.GreaterThan(TestRun.Samples(20_000)), "both answers were met");
    }

    /// <summary>Every put against every delete would be 2.5 billion comparisons, minutes of them.</summary>
    [Test]
    [CancelAfter(30_000)]
    [Category(Tier.Slow)]
    public void Half_deletes_and_half_puts_cost_little_more_than_reading_them(CancellationToken stop)
    {
        Operation[] Half(int from) =>
            [
                .. Enumerable.Range(from, 100).Select(i => (Operation)new PutOperation(Number(i), default)),
                .. Enumerable
                    .Range(from, 100)
                    .Select(i => (Operation)new DeleteOperation(KeyRange.Single(Number(-1 - i)))),
            ];
        Transaction wide = new(
            [],
            [
                .. Enumerable
                    .Range(0, 500)
                    .Select(i =>
                        (Operation)new NestedOperation(new Transaction([], Half(i * 200), Half((i * 200) + 100)))
                    ),
            ],
            []
        );
        Transaction deep = new([], Half(0), Half(0));
        for (int i = 1; i < 40; i++)
        {
            deep = new(
                [],
                [new NestedOperation(deep), .. Half(i * 1000)],
                [new NestedOperation(deep with { Success = Half(i * 1000) })]
            );
        }

        Task<(bool, bool)> checks = Task.Run(() => (DuplicateKeys.Has(wide), DuplicateKeys.Has(deep)), stop);
        Assert.That(checks.Wait(20_000, stop), Is.True);
        Assert.That(checks.Result, Is.EqualTo((false, false)));
    }

    private static byte[] Number(int i) => BitConverter.GetBytes(i);
}
