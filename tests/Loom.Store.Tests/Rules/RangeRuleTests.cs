using CsCheck;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Store.Rules;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>What queries answer, and what they read for it.</summary>
internal sealed class RangeRuleTests
{
    private const int Keys = 300;
    private const int ValueBytes = 8 << 10;
    private static readonly KeyRange Big = KeyRange.Prefix("big/");

    private static readonly Gen<long> Bound = Gen.Int[0, 20].Select(i => i < 12 ? 0L : i);

    private static readonly Gen<RangeQuery> Query = Gen.Select(
            ModelTests.Range,
            Gen.Long[0, 5],
            Gen.Int[0, 2],
            Gen.Int[0, 4],
            Gen.Int[0, 11],
            Gen.Select(Bound, Bound, Bound, Bound),
            Gen.Long[0, 40]
        )
        .Select(
            (range, limit, order, target, kind, bounds, revision) =>
                new RangeQuery(range)
                {
                    Limit = limit,
                    SortOrder = (SortOrder)order,
                    SortTarget = (SortTarget)target,
                    KeysOnly = kind < 4,
                    CountOnly = kind == 11,
                    MinModRevision = new Revision(bounds.Item1),
                    MaxModRevision = new Revision(bounds.Item2),
                    MinCreateRevision = new Revision(bounds.Item3),
                    MaxCreateRevision = new Revision(bounds.Item4),
                    Revision = new Revision(revision > 25 ? 0 : revision),
                }
        );

    // Method: random states, with leases, deletes and compactions; each query on its own, and again in a transaction
    // behind writes, where it reads what is only staged.
    [Test]
    [Category(Tier.Slow)]
    public void Every_query_answers_as_if_it_read_everything() =>
        Gen.Select(ModelTests.Any.Array[1, 60], Query.Array[30], ModelTests.Any.Array[0, 6])
            .Sample(
                (commands, queries, last) =>
                {
                    using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
                    machine.Open(default);
                    ModelTests.Apply(machine, commands, 0, wantsResult: false);
                    LocalReads reads = new(machine);
                    foreach (RangeQuery query in queries)
                    {
                        LoomErrorCode code = reads.Range(query, out RangeResult? result);
                        Assert.That(
                            reads.Range(
                                new RangeQuery(query.Range) { Revision = query.Revision },
                                out RangeResult? all
                            ),
                            Is.EqualTo(code)
                        );
                        if (result is not null)
                        {
                            Same(query, result, PlainRange.Run(query, all!.KeyValues));
                        }
                    }

                    Operation[] puts =
                    [
                        .. last.OfType<PutCommand>()
                            .Where(put => put.Put is { Lease.Number: 0, KeepValue: false, KeepLease: false })
                            .Select(put => put.Put)
                            .DistinctBy(put => Convert.ToHexString(put.Key.Span)),
                    ];
                    RangeQuery[] now = [.. queries.Where(query => query.Revision.Number == 0)];
                    ApplyResult applied = ModelTests.Apply(
                        machine,
                        [
                            new TransactionCommand(
                                new Transaction([], [.. puts, .. now.Select(query => new RangeOperation(query))], [])
                            ),
                        ],
                        commands.Length,
                        wantsResult: true
                    )[0];
                    for (int i = 0; applied.Outcome.Code == 0 && i < now.Length; i++)
                    {
                        reads.Range(now[i], out RangeResult? after);
                        RangeResult inside = (
                            (RangeResult)((TransactionResult)applied.Result!).Results[puts.Length + i]
                        );
                        Same(now[i], inside, ([.. after!.KeyValues], after.HasMore, after.TotalCount));
                    }
                },
                iter: 150,
                threads: 1
            );

    [Test]
    public void A_descending_range_looks_at_no_more_than_it_returns()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore _);
        RangeQuery last = new(Big) { SortOrder = SortOrder.Descend };
        IEnumerable<string> KeysOf(RangeQuery query) =>
            Range(machine, query).KeyValues.Select(pair => Convert.ToHexString(pair.Key.Span));

        // The bound would not hold if all keys of the range were gathered first.
        RangeQuery three = last with { Limit = 3, KeysOnly = true, MaxBytes = Keys * 10 };
        Assert.That(KeysOf(three), Is.EqualTo(KeysOf(Big).Reverse().Take(3)));
        Assert.That(Range(machine, three).TotalCount, Is.EqualTo(Keys), "etcd's count");
        Assert.That(KeysOf(last), Is.EqualTo(KeysOf(Big).Reverse()), "more than one page of records");
    }

    [Test]
    public void Keys_without_values_cost_no_record()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        Assert.That(Range(machine, new RangeQuery(Big) { KeysOnly = true }).KeyValues, Has.Count.EqualTo(Keys));
        Assert.That(
            Range(
                machine,
                new RangeQuery(Big)
                {
                    KeysOnly = true,
                    SortTarget = SortTarget.Mod,
                    SortOrder = SortOrder.Descend,
                    Limit = 3,
                }
            )
                .KeyValues[0]
                .ModRevision.Number,
            Is.EqualTo(Keys + 1)
        );
        Assert.That(Range(machine, new RangeQuery(Big) { CountOnly = true }).TotalCount, Is.EqualTo(Keys));
        Assert.That(records.Reads, Is.Zero);
    }

    [Test]
    public void A_sorted_or_filtered_answer_reads_only_what_its_limit_lets_through()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        foreach (
            SortTarget target in (ReadOnlySpan<SortTarget>)
                [SortTarget.Version, SortTarget.Create, SortTarget.Mod, SortTarget.Key]
        )
        {
            long before = records.Reads;
            Assert.That(
                Range(
                    machine,
                    new RangeQuery(Big)
                    {
                        SortTarget = target,
                        SortOrder = SortOrder.Descend,
                        Limit = 2,
                    }
                ).KeyValues,
                Has.Count.EqualTo(2)
            );
            Assert.That(records.Reads - before, Is.EqualTo(2), $"{target}");
        }

        long filtered = records.Reads;
        Assert.That(
            Range(machine, new RangeQuery(Big) { MinModRevision = new Revision(Keys) }).KeyValues,
            Has.Count.EqualTo(2)
        );
        Assert.That(
            Range(machine, new RangeQuery(Big) { Limit = 5 })
                is { HasMore: true, TotalCount: Keys, KeyValues.Count: 5 },
            Is.True
        );
        Assert.That(records.Reads - filtered, Is.EqualTo(7));
    }

    [Test]
    public void A_record_of_another_key_is_corruption_for_one_get_and_for_several([Values(1, 2)] int gets)
    {
        using MemoryRecordStore records = new();
        KeyIndex index = new();
        Add(new(2, 0), key: "a"u8.ToArray(), keyInRecord: "a"u8.ToArray());
        Add(new(2, 1), key: "b"u8.ToArray(), keyInRecord: "c"u8.ToArray());
        index.Publish();
        ReadView view = new(index, records, revision: 2, compactRevision: -1);
        Operation[] reads = [new RangeOperation(KeyRange.Single("a")), new RangeOperation(KeyRange.Single("b"))];

        Assert.That(
            () => TransactionRule.Read(new Transaction([], reads[^gets..], []), view, out _),
            Throws
                .InstanceOf<LoomException>()
                .With.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.Corruption)
                .And.Message.Contains("2.1 belongs to another key")
        );

        void Add(RecordKey at, byte[] key, byte[] keyInRecord)
        {
            Change change = new(at, false, keyInRecord, "value"u8.ToArray(), at.Main, 1, 0);
            byte[] record = new byte[RecordCodec.Size(change)];
            RecordCodec.Write(change, record);
            records.Append(at, record);
            index.Put(key, at, at.Main, 1, RecordMark.Of(at, record));
        }
    }

    [Test]
    public void An_answer_that_holds_more_than_its_bound_is_refused_before_it_is_read()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        LocalReads reads = new(machine);
        RangeQuery query = new(Big) { MaxBytes = 100_000 };
        ResponseTooLargeException refusal = Assert.Throws<ResponseTooLargeException>(() => reads.Range(query, out _))!;
        Assert.That(refusal.Bytes, Is.InRange(Keys * ValueBytes, Keys * (ValueBytes + 1000)));
        Assert.That(records.Reads, Is.Zero);
        Assert.That(
            reads.Range(query with { MaxBytes = refusal.Bytes }, out RangeResult? all),
            Is.EqualTo((LoomErrorCode)0)
        );
        Assert.That(all!.KeyValues, Has.Count.EqualTo(Keys));
        Assert.That(reads.Range(query with { Limit = 5 }, out _), Is.EqualTo((LoomErrorCode)0));
        Assert.That(
            reads.Range(query with { KeysOnly = true, MaxBytes = Keys * 500 }, out _),
            Is.EqualTo((LoomErrorCode)0)
        );

        // Of one value the size is looked at, too.
        Assert.Throws<ResponseTooLargeException>(() =>
            reads.Range(new RangeQuery(KeyRange.Single(Key(7))) { MaxBytes = ValueBytes }, out _)
        );

        // Ranges of one transaction count together.
        Operation[] ranges = [.. Enumerable.Range(0, 4).Select(_ => new RangeOperation(new RangeQuery(Big)))];
        refusal = Assert.Throws<ResponseTooLargeException>(() =>
            reads.Transact(new Transaction([], ranges, []) { MaxBytes = 2 * refusal.Bytes }, out _)
        )!;
        Assert.That(refusal.Bytes, Is.InRange(4 * Keys * ValueBytes, 4 * Keys * (ValueBytes + 1000)));
    }

    // A caller who may read can ask for everything, many times at once. What such a call takes before it has its turn
    // must not grow with the state.
    [Test]
    [Category(Tier.Slow)]
    public void A_refused_answer_has_taken_no_memory(
        [Values] bool isKeysOnly,
        [Values(SortTarget.Key, SortTarget.Mod)] SortTarget target
    )
    {
        const int Many = 40_000;
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        machine.Open(default);
        ModelTests.Apply(
            machine,
            [.. Enumerable.Range(0, Many).Select(i => (Command)new PutCommand(new PutOperation(Key(i), new byte[1])))],
            0,
            wantsResult: false
        );
        LocalReads reads = new(machine);
        RangeQuery query = new(Big)
        {
            KeysOnly = isKeysOnly,
            SortTarget = target,
            MaxBytes = 64 << 10,
        };
        ResponseTooLargeException refusal = null!;
        long allocated = Allocation.Of(() =>
            refusal = Assert.Throws<ResponseTooLargeException>(() => reads.Range(query, out _))!
        );
        Assert.That(allocated, Is.LessThan(Many * 8));
        Assert.That(reads.Range(query with { MaxBytes = refusal.Bytes }, out _), Is.EqualTo((LoomErrorCode)0));
    }

    // Long keys: those of a page are gathered before the response is weighed.
    [Test]
    public void A_page_of_keys_without_values_is_bounded_too()
    {
        const int Many = 200,
            KeyBytes = 60_000;
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        machine.Open(default);
        ModelTests.Apply(
            machine,
            [
                .. Enumerable
                    .Range(0, Many)
                    .Select(i =>
                        (Command)
                            new PutCommand(new PutOperation((byte[])[.. Key(i), .. new byte[KeyBytes]], new byte[1]))
                    ),
            ],
            0,
            wantsResult: false
        );
        LocalReads reads = new(machine);
        RangeQuery query = new(Big) { KeysOnly = true };
        ResponseTooLargeException refusal = null!;
        long allocated = Allocation.Of(() =>
            refusal = Assert.Throws<ResponseTooLargeException>(() =>
                reads.Range(query with { MaxBytes = 500_000 }, out _)
            )!
        );
        Assert.That(allocated, Is.LessThan(3 << 20));
        Assert.That(
            reads.Range(query with { MaxBytes = refusal.Bytes }, out RangeResult? all),
            Is.EqualTo((LoomErrorCode)0)
        );
        Assert.That(all!.KeyValues, Has.Count.EqualTo(Many));
    }

    // Most answers are a few small pairs. What is gathered to read them shows in memory first, and then in time.
    [Test]
    public void A_range_of_few_small_pairs_gathers_less_than_it_answers()
    {
        const int Few = 20;
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        machine.Open(default);
        ModelTests.Apply(
            machine,
            [.. Enumerable.Range(0, Few).Select(i => (Command)new PutCommand(new PutOperation(Key(i), new byte[32])))],
            0,
            wantsResult: false
        );
        LocalReads reads = new(machine);
        long Measure(RangeQuery query) => Allocation.Of(() => reads.Range(query, out _));

        long one = Measure(new RangeQuery(KeyRange.Single(Key(0))));
        Assert.That(Measure(new RangeQuery(Big)), Is.LessThan(Few * one));
    }

    private static byte[] Key(int i) => System.Text.Encoding.UTF8.GetBytes($"big/{i:D4}");

    private static RangeResult Range(LoomStateMachine machine, RangeQuery query) =>
        new LocalReads(machine).Range(query, out RangeResult? result) == 0
            ? result!
            : throw new InvalidOperationException("refused");

    private static void Same(
        RangeQuery query,
        RangeResult result,
        (List<KeyValue> Pairs, bool More, long Count) expected
    )
    {
        Assert.That(result.KeyValues.Select(Text), Is.EqualTo(expected.Pairs.Select(Text)), query.ToString());
        Assert.That((result.HasMore, result.TotalCount), Is.EqualTo((expected.More, expected.Count)), query.ToString());
    }

    private static string Text(KeyValue pair) =>
        $"{Convert.ToHexString(pair.Key.Span)}={Convert.ToHexString(pair.Value.Span)} {pair.CreateRevision} {pair.ModRevision} {pair.Version} {pair.Lease}";

    private static LoomStateMachine Open(out MemoryRecordStore records)
    {
        records = new();
        LoomStateMachine machine = new(new KeyIndex(), records);
        machine.Open(default);
        ModelTests.Apply(
            machine,
            [
                .. Enumerable
                    .Range(0, Keys)
                    .Select(i => (Command)new PutCommand(new PutOperation(Key(i), new byte[ValueBytes]))),
            ],
            0,
            wantsResult: false
        );
        return machine;
    }
}
