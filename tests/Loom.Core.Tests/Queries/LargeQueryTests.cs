using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Store.Rules;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: what a query reads and moves grows no faster than its job. <see cref="DifferentialTests"/> checks the answers.</summary>
[OnEachStore]
internal sealed class LargeQueryTests
{
    private const int Records = 600;

    [Test]
    public async Task A_sort_without_an_index_reads_each_record_twice_and_a_skipped_one_once()
    {
        // The places of all rows fit into this memory, and a fifth of the records.
        QueryMemory.InTests.Value = new(400 << 10);
        ScanStep.RecordsInStep.Value = 50;
        LoomMap<int, Ticket> map = await FillAsync(SuiteStore.Open());
        LoomQuery<int, Ticket> sorted = map.OrderBy(one => one.Rank);

        using QueryTraces traces = new();
        List<Ticket> all = await sorted.AsAsyncEnumerable().ToListAsync();
        List<Ticket> deep = await sorted.Skip(500).Take(20).ToListAsync();

        Assert.That(all.Select(one => one.Rank), Is.EqualTo(Enumerable.Range(0, Records)));
        Assert.That(deep.Select(one => one.Rank), Is.EqualTo(Enumerable.Range(500, 20)));
        Assert.That(traces.RecordsRead.First(), Is.InRange(Records + 1, 2 * Records));
        Assert.That(traces.RecordsRead.Last(), Is.EqualTo(Records + 20));
    }

    [Test]
    [Needs(Need.TestStore)]
    public async Task A_Select_moves_only_the_members_that_it_reads()
    {
        StepLog store = new((ILoomReplica)SuiteStore.Open());
        LoomMap<int, Ticket> map = await FillAsync(store);

        var rows = await map.Select(
                (key, one) =>
                    new
                    {
                        key,
                        one.Rank,
                        one.Place!.City,
                    }
            )
            .ToListAsync();

        Assert.That(
            rows,
            Is.EqualTo(
                Enumerable
                    .Range(0, Records)
                    .Select(key => new
                    {
                        key,
                        TicketOf(key).Rank,
                        City = "Oslo",
                    })
            )
        );
        Assert.That(store.Bytes, Is.LessThan(Records * 100));
    }

    [Test]
    public async Task The_keys_alone_read_no_record()
    {
        LoomMap<int, Ticket> map = SuiteStore.Open().Map<int, Ticket>("tickets");
        await map.FillAsync(Enumerable.Range(0, Records).Select(TicketOf));
        await map.Store.PutAsync(new PutOperation(map.Layout.KeyOf(map.Layout.IdOf(7)), "no JSON"u8.ToArray()));

        Assert.That(await map.KeysAsync(), Is.EqualTo(Enumerable.Range(0, Records)));
        Assert.That(
            await map.Where((key, _) => key % 100 == 7).Reverse().KeysAsync(),
            Is.EqualTo([507, 407, 307, 207, 107, 7])
        );
        await Assert.ThatAsync(
            () => map.Select(one => one.Rank).ToListAsync(),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord)
        );
    }

    [TestCase("""{"Rank":null}""")]
    [TestCase("""{"Rank":"high"}""")]
    [TestCase("""{"$type":"refund","Rank":1}""")]
    [TestCase("""{"Rank":1,"Rank$unreadableAs":"Int32"}""")]
    [TestCase("null")]
    [TestCase("[1]")]
    public async Task A_member_that_its_record_would_not_give_fails_a_Select_too(string json)
    {
        LoomMap<int, Ticket> map = SuiteStore.Open().Map<int, Ticket>("tickets");
        await map.Store.PutAsync(
            new PutOperation(map.Layout.KeyOf(map.Layout.IdOf(1)), System.Text.Encoding.UTF8.GetBytes(json))
        );

        await Assert.ThatAsync(() => map.GetAsync(1).AsTask(), ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord));
        await Assert.ThatAsync(
            () => map.Select(one => one.Rank).ToListAsync(),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord)
        );
    }

    [Test]
    public async Task A_Select_of_a_member_with_code_has_the_answer_of_the_object()
    {
        LoomMap<int, WithCode> map = SuiteStore.Open().Map<int, WithCode>("coded");
        await map.PutAsync(1, new() { Name = "Ann", Count = 7 });

        Assert.That(await map.Select(one => one.Name).SingleAsync(), Is.EqualTo("Ann"));
        Assert.That(await map.Select(one => one.Greeting).SingleAsync(), Is.EqualTo("Hello, Ann"));
        Assert.That(await map.Select(one => one.Count).SingleAsync(), Is.EqualTo(7));
    }

    [TestCase(2001)]
    [TestCase(10_000)]
    public async Task A_long_list_reads_only_its_records(int length)
    {
        LoomMap<int, Ticket> map = await FillAsync(SuiteStore.Open());
        int[] wanted =
        [
            3,
            599,
            .. Enumerable.Range(-length / 2, length / 2),
            .. Enumerable.Range(Records, length - (length / 2) - 2),
        ];
        int[] priorities = [0, 1, 2];

        using QueryTraces traces = new();
        List<int> byKey = await map.Where((key, _) => wanted.Contains(key)).Select(one => one.Rank).ToListAsync();
        List<int> byIndex = await map.Where(one => priorities.Contains(one.Priority) && wanted.Contains(one.Number))
            .KeysAsync();
        int inTransaction = await map.Store.CommitAsync(t =>
            t.Query(map).Where((key, one) => wanted.Contains(key) && one.Rank >= 0).CountAsync()
        );

        Assert.That(byKey, Is.EqualTo([TicketOf(3).Rank, TicketOf(599).Rank]));
        Assert.That(byIndex, Is.EqualTo([3, 599]));
        Assert.That(inTransaction, Is.EqualTo(2));
        Assert.That(traces.RecordsRead, Is.All.EqualTo(2));
    }

    [Test]
    public async Task A_list_that_is_too_long_is_named_also_if_an_outer_scope_declares_it()
    {
        LoomMap<int, Ticket> map = SuiteStore.Open().Map<int, Ticket>("tickets");
        int[] wanted = [.. Enumerable.Range(0, 10_001)];

        foreach (int rank in Enumerable.Range(0, 2))
        {
            await Assert.ThatAsync(
                () => map.CountAsync(one => one.Rank == rank && wanted.Contains(one.Number)),
                Throws.Exception.With.Message.Contains("wanted").And.Message.Not.Contains("<>")
            );
        }
    }

    [Test]
    public async Task A_loop_over_a_long_list_reads_each_record_once()
    {
        LoomMap<int, Ticket> map = await FillAsync(SuiteStore.Open());
        int[] wanted = [.. Enumerable.Range(0, Records)];

        using QueryTraces traces = new();
        LoomQuery<int, Ticket> listed = map.Where((key, _) => wanted.Contains(key));

        Assert.That(await listed.AsAsyncEnumerable().Select(one => one.Number).ToListAsync(), Is.EqualTo(wanted));
        Assert.That(traces.RecordsRead, Is.EqualTo([Records]));
    }

    [Test]
    public async Task A_sort_against_its_index_stops_early_in_a_run_of_equal_values([Values] bool isInTransaction)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Ticket> map = await FillAsync(store);
        IEnumerable<Ticket> tickets = Enumerable.Range(0, Records).Select(TicketOf);

        await CheckAsync(
            all => all.OrderByDescending(one => one.Priority),
            tickets.OrderByDescending(one => one.Priority)
        );
        await CheckAsync(
            all => all.OrderByDescending(one => one.Priority).ThenBy(one => one.Number),
            tickets.OrderByDescending(one => one.Priority).ThenBy(one => one.Number)
        );
        await CheckAsync(
            all => all.OrderBy(one => one.Priority).ThenByDescending(one => one.Number),
            tickets.OrderBy(one => one.Priority).ThenByDescending(one => one.Number)
        );

        async Task CheckAsync(Func<LoomQuery<int, Ticket>, LoomQuery<int, Ticket>> sort, IEnumerable<Ticket> expected)
        {
            using QueryTraces traces = new();
            string? cursor = null;
            foreach (Ticket[] rows in expected.Chunk(30).Take(9))
            {
                Page<Ticket> page = isInTransaction
                    ? await store.CommitAsync(t => sort(t.Query(map)).ToPageAsync(30, cursor))
                    : await sort(map).ToPageAsync(30, cursor);
                Assert.That(page.Items, Is.EqualTo(rows));
                cursor = page.NextCursor;
            }

            // A page that goes on into the next value turns around twice.
            Assert.That(traces.RecordsRead, Is.All.LessThan(4 * 33));
        }
    }

    [Test]
    [Needs(Need.TestStore)]
    public async Task A_scan_without_an_order_sweeps_and_one_that_finds_its_row_early_does_not()
    {
        ScanStep.RecordsInStep.Value = 40;
        StepLog store = new((ILoomReplica)SuiteStore.Open());
        LoomMap<int, Ticket> map = await FillAsync(store);

        Assert.That(await store.ReadsOfAsync(() => map.CountAsync(one => one.Rank < 9)), Is.EqualTo([40, 560]));
        Assert.That(
            await store.ReadsOfAsync(() => map.OrderBy(one => one.Rank).Take(3).ToListAsync()),
            Is.EqualTo([40, 560])
        );
        Assert.That(await store.ReadsOfAsync(() => map.AnyAsync(one => one.Rank < 0)), Is.EqualTo([40, 160, 400]));
        Assert.That(
            await store.ReadsOfAsync(() => map.FirstAsync(one => one.Rank == TicketOf(9).Rank)),
            Is.EqualTo([10])
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Packed_rows_keep_their_format()
    {
        Row row = new(new([Scalar.Of(-2), Scalar.Of("é")], "id"u8.ToArray()))
        {
            Stored = new(550, 7),
            Columns = [Scalar.OfJson("[]"u8.ToArray())],
        };

        Assert.That(
            Convert.ToHexString(PackedRows.Write([row]).Single()),
            Is.EqualTo(
                "020000006964"
                    + "260200000700000000000000"
                    + "02FEFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF"
                    + "0A02000000C3A9"
                    + "0B020000005B5D"
            )
        );
    }

    private static Ticket TicketOf(int key) =>
        new()
        {
            Number = key,
            Rank = key * 77 % Records,
            Priority = key % 3,
            Text = new('x', 1000),
            Place = new("Oslo", key),
        };

    private static async Task<LoomMap<int, Ticket>> FillAsync(ILoomStore store)
    {
        LoomMap<int, Ticket> map = store.Map<int, Ticket>("tickets");
        map.AddIndex("priority", one => one.Priority);
        map.AddIndex("priority-number", one => one.Priority, one => one.Number);
        await map.FillAsync(Enumerable.Range(0, Records).Select(TicketOf));
        return map;
    }

    private sealed record Ticket
    {
        public int Number { get; init; }

        public int Rank { get; init; }

        public int Priority { get; init; }

        public string Text { get; init; } = "";

        public Address? Place { get; init; }
    }

    private sealed class WithCode
    {
        public string Name
        {
            get => field.Trim();
            set;
        } = "";

        public string Greeting => $"Hello, {Name}";

        [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
        public int Count { get; set; }
    }

    /// <summary>Notes what each step of a query reads and returns.</summary>
    private sealed class StepLog(ILoomReplica inner) : ForwardingStore(inner)
    {
        private readonly List<long> reads = [];

        public long Bytes { get; private set; }

        public async Task<List<long>> ReadsOfAsync(Func<Task> query)
        {
            reads.Clear();
            await query();
            return reads;
        }

        public override async ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            RangeResult step = await base.RangeAsync(query, consistency, cancellationToken);
            if (query.Scan is not null)
            {
                reads.Add(ScanResponse.Read(step).RecordsRead);
                Bytes += step.KeyValues.Sum(one => one.Value.Length);
            }

            return step;
        }
    }
}
