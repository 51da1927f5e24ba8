using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// The scripts of the golden logs for sizes, pages and budgets. Where the edge of a limit follows from many charges, a
/// script searches it, so that the log has the last command that passes and the first that does not.
/// </summary>
internal static class GoldenLimits
{
    private const long Second = 1_000_000_000;
    private static readonly MapKeys Map = new("m");
    private static readonly IndexOperation Define = RawIndexes.OfTags("m", "x");

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts =>
        [
            ("sizes-of-records", Records),
            ("sizes-of-builds", Builds),
            ("sizes-of-pages", Pages),
            ("sizes-of-shares", Shares),
            ("sizes-of-leases", Leases),
        ];

    private static void Records(GoldenLog log)
    {
        log.Add(Define);
        Edge(log, 70_000, length => Write(Put("m/r/1", $"[\"{new string('x', length)}\"]")));
        Edge(log, 70_000, length => Write(Put($"m/r/{new string('k', Math.Min(length, 65_531))}", "[\"x\"]")));
        Edge(log, 65_000, length => Write(RawIndexes.Tagged(Map.Record(Utf8(new('k', length))), tags: 70)));
        Edge(log, 20_000, bytes =>
            Write(Put("m/r/1", $"[\"{log.Entries.Count}\"]")) with
            {
                Budget = new(20_000 - bytes),
            }
        );
        Edge(log, 100, bytes =>
            Write(Put("m/r/1", $"[\"{log.Entries.Count}\"]")) with
            {
                Budget = new(WorkBudget.DefaultBytes, log.Machine.Current.WrittenBytes + 100 - bytes),
            }
        );
        log.Add(
            RawIndexes.OfTags("n", "x", new(TermKind.Read, new Term(TermKind.Element)) { Form = KeyForms.Integer })
        );
        log.Add(Put("n/r/1", $"[{string.Join(',', Enumerable.Range(0, 33_000))}]"));

        // An alarm refuses what may enlarge the state, whichever branch has it.
        log.Add(new AlarmCommand(true, new Alarm(AlarmKind.NoSpace, new MemberId(1))));
        foreach (IndexAction action in Enum.GetValues<IndexAction>())
        {
            KeyRange records = action == IndexAction.Build ? Map.Records : KeyRange.Single("m/r/1");
            log.Add(Define with { Action = action, Records = records });
            log.Add(Define with { Action = action, Records = records, Text = default });
        }
    }

    private static void Builds(GoldenLog log)
    {
        // More records than a page or a sweep takes, and then long ones.
        log.Add([.. Enumerable.Range(0, 2100).Select(id => Put($"m/r/{id}", "[\"a\"]"))]);
        BuildAndDrop(Define, sweeps: 3);
        log.Add(Delete("m/"));
        log.Add([.. Enumerable.Range(0, 9).Select(id => Put($"m/r/{id}".PadRight(16_377, 'k'), "[\"a\"]"))]);
        log.Add(Define);
        log.Add(Step(Define));
        log.Add(Define with { Action = IndexAction.Drop });

        // A dropped index keeps its slot and its fill keys for a while.
        log.Add(Define);
        log.Add(Put($"m/r/8".PadRight(16_377, 'k'), "no JSON"));
        log.Add(Define with { Action = IndexAction.Drop });
        log.Add(Put($"m/r/8".PadRight(16_377, 'k'), "no JSON"));
        log.Add(new PutCommand(Put("m/~fill/00/1")));
        log.Add(new DeleteOperation(Map.AllFillKeys));
        log.Add(Define with { Action = IndexAction.Sweep });
        log.Add(Delete("m/"));

        // A caller's key takes a slot away. One record is too costly, and one has too much beside its other indexes.
        log.Add(
            Put("m/~fill/00/1"),
            Put("m/r/1", $"[\"{new string('é', 35_000)}\"]"),
            Put("m/r/2", $"[\"{new string('x', 25_000)}\"]"),
            Put("m/r/3", "1")
        );
        foreach (string name in (string[])["x", "y", "z"])
        {
            IndexOperation define = RawIndexes.OfTags("m", name);
            log.Add(define);
            log.Add(Step(define));
        }

        log.Add(Delete("m/"));
        log.Add(Put("m/r/".PadRight(OperationLimits.MaxKeyBytes, 'k'), "[\"a\"]"));
        log.Add(Define with { Action = IndexAction.Drop });
        log.Add(Put("m/r/".PadRight(OperationLimits.MaxKeyBytes - 20, 'k'), "no JSON"));
        log.Add(Put("long/r/".PadRight(OperationLimits.MaxKeyBytes, 'k'), "[\"a\"]"), Put("long/r/1", "1"));
        BuildAndDrop(RawIndexes.OfTags("long", "x", RawIndexes.Tag with { Name = new('n', 9000) }), sweeps: 1);
        log.Add(Put("long/r/2", "1"), Delete("long/r/k"));
        BuildAndDrop(RawIndexes.OfTags("long", "x", RawIndexes.Tag with { Name = new('n', 9000) }), sweeps: 1);

        void BuildAndDrop(IndexOperation define, int sweeps)
        {
            log.Add(define);
            log.Add(Step(define));
            log.Add(define with { Action = IndexAction.Drop });
            for (int sweep = 0; sweep < sweeps; sweep++)
            {
                log.Add(define with { Action = IndexAction.Sweep });
            }
        }

        static IndexOperation Step(IndexOperation define) =>
            define with
            {
                Action = IndexAction.Build,
                Text = default,
                Records = new MapKeys(define.Map).Records,
            };
    }

    /// <summary>Conditions and ranges read in pages, and each page is charged.</summary>
    private static void Pages(GoldenLog log)
    {
        log.Add(new LeaseGrantCommand(1, 60));
        log.Add([
            .. Enumerable.Range(0, 513).Select(i => Put($"k/{i:d3}", i == 512 ? "w" : "v") with { Lease = new(i % 2) }),
        ]);
        log.Add([.. Enumerable.Range(0, 5).Select(i => Put($"big/{i}", new('v', (512 << 10) - 34)))]);
        log.Add(Put("\0"));
        foreach (
            KeyRange range in (KeyRange[])
                [
                    KeyRange.Prefix("k/"),
                    new(Utf8("k/"), Utf8("k/256")),
                    new(Utf8("k/"), Utf8("k/255")),
                    KeyRange.Prefix("big/"),
                    new(Utf8("\0"), Utf8("\u0001")),
                ]
        )
        {
            log.Add(
                new TransactionCommand(
                    new([new(range, CompareTarget.Value, CompareOperator.Less, 0, Utf8("w"))], [], [])
                )
            );
            RangeQuery all = new(range);
            RangeQuery[] queries =
            [
                all,
                all with
                {
                    KeysOnly = true,
                },
                all with
                {
                    Limit = 256,
                },
                all with
                {
                    Limit = 1,
                    SortOrder = SortOrder.Descend,
                },
                all with
                {
                    SortOrder = SortOrder.Descend,
                },
                all with
                {
                    SortTarget = SortTarget.Mod,
                },
                all with
                {
                    SortTarget = SortTarget.Value,
                    KeysOnly = true,
                    Limit = 2,
                },
            ];
            Array.ForEach(queries, query => log.Add(new RangeOperation(query)));
        }

        // A response that costs too much is dropped, and the write stays.
        RangeOperation old = new(new(KeyRange.Prefix("big/")) { Revision = new(log.Revision) });
        log.Add(new TransactionCommand(new([], [Put("a"), old, old], [])) { Budget = new(1000) });
    }

    private static void Shares(GoldenLog log)
    {
        log.Add(Put("m/r/1", "[]"), Put("m/r/".PadRight(500, 'k'), "[]"));
        log.Add(Define);
        log.Add(AsUser("bob", StoredShape.Replace(new("shared"), default, new byte[5000])));
        GoldenIndexes.FillShare(log);
        IndexOperation problem = Define with { Action = IndexAction.NoteProblem };
        log.Add(
            Define with
            {
                Action = IndexAction.Build,
                Records = Map.Records with { End = Utf8("m/r/".PadRight(400, 'k')) },
            }
        );
        log.Add(problem with { Text = new byte[1000] });
        log.Add(problem with { Text = new byte[20] });
        log.Add(RawIndexes.OfTags("m", "y"));
        log.Add(new TransactionCommand(StoredShape.Replace(new("shared"), new byte[5000], new byte[4000])));
        Edge(log, 300, bytes => new TransactionCommand(Grow("full47", 1 + bytes)));
        log.Add(Define with { Action = IndexAction.NoteUse });

        // Another user has a part of what is left, and then the first is beyond the share, but may still shrink.
        for (int map = 0; map < 13; map++)
        {
            log.Add(AsUser("bob", StoredShape.Replace(new($"bob{map}"), default, new byte[StoredShape.MaxBytes])));
        }

        Edge(log, StoredShape.MaxBytes, bytes =>
        {
            log.Add(AsUser("bob", Grow("last", 0)));
            return AsUser("bob", Grow("last", bytes));
        });
        log.Add(new TransactionCommand(Grow("full0", StoredShape.MaxBytes)));
        log.Add(new TransactionCommand(Grow("full0", 7)));
        log.Add(Define with { Action = IndexAction.NoteVerified });

        Transaction Grow(string map, int bytes) =>
            StoredShape.Replace(new(map), log.State.Catalog.ShapeOf(Utf8(map)).Shape, new byte[bytes]);

        static Command AsUser(string user, Transaction request) =>
            new TransactionCommand(request) { Caller = new(user, 1) };
    }

    private static void Leases(GoldenLog log)
    {
        // The first lease fits the budget alone, and the second needs steps of two sizes.
        WorkBudget small = new(WorkBudget.MinBytes);
        log.Add(new LeaseGrantCommand(1, 1));
        log.Add(new LeaseGrantCommand(2, 1));
        log.Add(new LeaseGrantCommand(3, 1));
        log.Add(Put("a") with { Lease = new(1) }, Put("z") with { Lease = new(3) });
        log.Add(Define);
        for (int id = 0; id < 10; id++)
        {
            log.Add(
                RawIndexes.Tagged(Map.Record(Utf8($"{id}".PadRight(30_000, 'k'))), tags: 35) with
                {
                    Lease = new(2),
                }
            );
        }

        log.Time = Second;
        log.Add(new LeaseExpireCommand(LeaderTerm, [1, 2]) { Budget = new(WorkBudget.MinBytes - 1) });
        log.Add(new LeaseExpireCommand(LeaderTerm, [1, 2]) { Budget = small });
        for (int step = 0; step < 3; step++)
        {
            log.Add(new LeaseExpireCommand(LeaderTerm, [2, 3]) { Budget = small });
            log.Add(Put("b") with { Lease = new(2) });
        }

        // A lease that ends with its keys gets its full time with the first one.
        foreach (long seconds in (long[])[59, 60, 61, 200, Lease.MaxSeconds])
        {
            log.Time += 1_000_000 * Second;
            log.Add(new LeaseGrantCommand(seconds, seconds, LeaseTraits.EndsWithKeys));
            log.Time += Second;
            log.Add(Put($"k{seconds}") with { Lease = new(seconds) });
        }

        log.Time = long.MaxValue / 2;
        log.Add(new LeaseGrantCommand(4, Lease.MaxSeconds));
    }

    /// <summary>Adds commands of sizes up to <paramref name="most"/>, until it has the largest that is applied, and the next.</summary>
    private static void Edge(GoldenLog log, int most, Func<int, Command> ofSize)
    {
        int passes = 0;
        for (int fails = most; passes + 1 < fails; )
        {
            int size = (passes + fails) / 2;
            log.Add(ofSize(size));
            if (log.Entries[^1].Result.Contains(" Applied ", StringComparison.Ordinal))
            {
                passes = size;
            }
            else
            {
                fails = size;
            }
        }
    }

    private static Command Write(PutOperation put) => new PutCommand(put);
}
