using System.Text;
using Loom.Core.Model;
using Loom.Store.Commands;
using static Loom.TestSupport.RawIndexes;

namespace Loom.Store.Tests.Rules;

/// <summary>Draws large and lopsided requests, and builds a state on which they are costly.</summary>
/// <param name="random">The source of all choices.</param>
/// <param name="keys">The number of keys in the largest family. All other sizes follow from it.</param>
internal sealed class CostlyRequests(Random random, int keys)
{
    private const long Lease = 7;
    private static readonly string[] Families =
    [
        "many/",
        "dead/",
        "long/",
        "big/",
        "leased/",
        "tags/r/",
        "wide/r/",
        "tags/",
        "wide/",
    ];
    private int drawn;

    /// <summary>The newest revision, below which queries of the past are drawn.</summary>
    public long Revision { get; set; }

    /// <summary>A part of an index that starts and ends inside leaves.</summary>
    private static KeyRange Entries
    {
        get
        {
            string prefix = $"tags/i/{Encoding.UTF8.GetString(OfTags("tags", "tag").Index.Span)}/";
            return new(prefix + "1", prefix + "4");
        }
    }

    /// <summary>Many counts, pages and whole reads of an index.</summary>
    public IEnumerable<Transaction> IndexReads()
    {
        RangeQuery all = new(Entries) { Source = RangeSource.Index, Revision = new Revision(Revision - 20) };
        RangeQuery[] queries =
        [
            all,
            all with
            {
                CountOnly = true,
            },
            all with
            {
                Limit = 1,
                SortOrder = SortOrder.Descend,
            },
            StoredIndex.Query(KeyRange.All),
        ];
        return queries.Select(query => new Transaction([], [.. Times(keys / 20, _ => new RangeOperation(query))], []));
    }

    public IEnumerable<Command> State()
    {
        IEnumerable<Operation>[] families =
        [
            Times(keys, i => new PutOperation(Key("many/", i), new byte[8])),
            Times(keys / 2, i => new PutOperation(Key("dead/", i), default)),
            Times(keys / 64, i => new DeleteOperation(
                new KeyRange(Key("dead/", (32 * i) + 1), Key("dead/", 32 * (i + 1)))
            )),
            Times(keys / 400, i => new PutOperation(Key("long/", i, 30_000), default)),
            Times(keys / 400, i => new PutOperation(Key("big/", i), new byte[100_000])),
            Times(keys / 2, i => new PutOperation(Key("leased/", i), default) { Lease = new LeaseId(Lease) }),
            Times(Math.Min(60, keys / 200), i => OfTags("wide", $"x{i}")),
            [OfTags("tags", "tag")],
            Times(keys / 20, i => Tagged(Key("tags/r/", i), 5)),
        ];
        return families
            .SelectMany(family => family.Chunk(100))
            .Select(Command (part) => new TransactionCommand(new Transaction([], part, [])))
            .Prepend(new LeaseGrantCommand(Lease, 1000));
    }

    public Command Write() =>
        random.Next(40) switch
        {
            0 => new LeaseRevokeCommand(Lease),
            1 => new DeleteCommand(new DeleteOperation(Range()) { IncludePrevious = Flip() }),
            < 10 => new TransactionCommand(Group()),
            _ => new TransactionCommand(
                new Transaction(Flip() ? Conditions() : [], [.. Operations(), .. Flip() ? Operations() : []], [])
            ),
        };

    public Transaction Read() => new(Flip() ? Conditions() : [], Queries(), []);

    private static byte[] Key(string family, int number, int padding = 0) =>
        Encoding.UTF8.GetBytes($"{family}{number:D7}{new string('x', padding)}");

    private static IEnumerable<Operation> Times(int count, Func<int, Operation> make) =>
        Enumerable.Range(0, count).Select(make);

    private bool Flip() => random.Next(2) == 0;

    private T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Draws each order of magnitude equally often.</summary>
    private int UpTo(int max) => (int)Math.Pow(max, random.NextDouble());

    private KeyRange Range()
    {
        string family = OneOf(Families);
        return OneOf(
            KeyRange.Prefix(family),
            new KeyRange(Key(family, 0), Key(family, UpTo(keys))),
            KeyRange.Single(Key(family, 0))
        );
    }

    private Transaction Group()
    {
        Operation one = new NestedOperation(new([], Flip() ? [] : [.. Operations().Take(2)], []));
        return new Transaction(Conditions(), [.. Enumerable.Repeat(one, UpTo(1000))], []) { IsGroup = true };
    }

    /// <summary>Draws conditions that hold, so that none ends the work early.</summary>
    private Compare[] Conditions()
    {
        CompareTarget target = OneOf(CompareTarget.Mod, CompareTarget.Value, CompareTarget.Lease, CompareTarget.Count);
        Compare condition = new(Range(), target, CompareOperator.NotEqual, -1, "?"u8.ToArray());
        int count = UpTo(keys / 20);
        if (target == CompareTarget.Mod && count % 2 == 0)
        {
            // This one has a fixed charge. It holds until a drawn write changes its range.
            condition = condition with { Operator = CompareOperator.Less, Number = Revision + 1 };
        }

        if (target == CompareTarget.Count && count % 2 == 0)
        {
            condition = new(Entries, CompareTarget.Mod, CompareOperator.Less, long.MaxValue)
            {
                Source = RangeSource.Index,
            };
        }

        return [.. Enumerable.Repeat(condition, count)];
    }

    private Operation[] Queries()
    {
        RangeQuery query = new(Range())
        {
            KeysOnly = Flip(),
            CountOnly = random.Next(4) == 0,
            Limit = OneOf(0, 1, 1000),
            Revision = new Revision(OneOf(0, 0, 1 + random.NextInt64(Revision))),
            SortTarget = OneOf(SortTarget.Key, SortTarget.Key, SortTarget.Mod, SortTarget.Value),
            SortOrder = OneOf(SortOrder.None, SortOrder.Descend),
        };
        return [.. Enumerable.Repeat(new RangeOperation(query), UpTo(keys / 20))];
    }

    private IEnumerable<Operation> Operations()
    {
        int padding = UpTo(20_000);
        int tags = UpTo(keys / 80);
        return random.Next(12) switch
        {
            0 => Enumerable.Repeat(new DeleteOperation(Range()) { IncludePrevious = Flip() }, UpTo(keys / 20)),
            1 => Times(UpTo(keys / 400), i => new PutOperation(Key("big/", i), default) { KeepValue = true }),
            2 => Times(UpTo(keys / 20), i => new PutOperation(Key("many/", i), default) { IncludePrevious = true }),
            3 or 4 => Times(UpTo(30), _ => Tagged(Key("tags/r/n", drawn++, padding), tags)),
            5 or 6 => Times(UpTo(30), _ => Tagged(Key("wide/r/", drawn++, padding), UpTo(100))),
            _ => Queries(),
        };
    }
}
