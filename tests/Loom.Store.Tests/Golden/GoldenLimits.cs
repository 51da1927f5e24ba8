using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;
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
            ("sizes-of-ranges", Ranges),
            ("sizes-of-shares", Shares),
            ("sizes-of-leases", Leases),
        ];

    private static void Records(GoldenLog log)
    {
        log.Add(Put("m/r/old", "[\"a\"]"));
        WithinSpace(new([], [Define], []));
        WithinSpace(new([], [Define with { Action = IndexAction.Build, Records = Map.Records }], []));
        WithinSpace(StoredShape.Replace(Map, default, new byte[100]));
        WithinSpace(StoredShape.Replace(Map, new byte[100], new byte[101]));
        log.Add(
            new TransactionCommand(StoredShape.Replace(Map, new byte[101], new byte[5]))
            {
                Budget = new(WorkBudget.DefaultBytes, 1),
            }
        );
        log.AddEdge(40_000, length =>
            Write(Put("m/r/1", $"[\"{new string('x', 30_000)}\",\"{new string('y', length)}\"]"))
        );
        log.AddEdge(70_000, length => Write(Put("m/r/1", $"[\"{new string('x', length)}\"]")));
        log.AddEdge(70_000, length => Write(Put($"m/r/{new string('k', Math.Min(length, 65_531))}", "[\"x\"]")));
        log.AddEdge(65_000, length => Write(RawIndexes.Tagged(Map.Record(Utf8(new('k', length))), tags: 70)));
        log.AddEdge(20_000, bytes =>
            Write(Put("m/r/1", $"[\"{log.Entries.Count}\"]")) with
            {
                Budget = new(20_000 - bytes),
            }
        );
        log.AddEdge(100, bytes =>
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

        void WithinSpace(Transaction request)
        {
            const int Room = 5000;
            long most = log.Machine.Current.WrittenBytes + Room;
            log.AddEdge(Room, less => new TransactionCommand(request)
            {
                Budget = new(WorkBudget.DefaultBytes, most - less),
            });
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

        // The smallest key is the last one of a full page.
        log.Add([Put("\0"), .. Enumerable.Range(0, 255).Select(i => Put($"\0{i}"))]);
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

    /// <summary>The work of a range in a write depends on the keys that its filters and the staged changes leave.</summary>
    private static void Ranges(GoldenLog log)
    {
        KeyRange range = KeyRange.Prefix("k");
        for (int key = 0; key < 4; key++)
        {
            log.Add(Put($"k{key}", new('v', 10 * key)));
        }

        log.Add(Put("k1", "again"));
        RangeQuery all = new(range);
        for (long number = 1; number <= log.Revision + 1; number++)
        {
            Revision at = new(number);
            log.Add(new TransactionCommand(new([new(range, CompareTarget.Mod, CompareOperator.Less, number)], [], [])));
            RangeQuery[] filtered =
            [
                all with
                {
                    MinModRevision = at,
                },
                all with
                {
                    MaxModRevision = at,
                },
                all with
                {
                    MinCreateRevision = at,
                },
                all with
                {
                    MaxCreateRevision = at,
                },
            ];
            Array.ForEach(filtered, query => log.Add(new RangeOperation(query)));
        }

        // Each range follows the same changes, and a second command takes those back.
        Operation[] changes =
        [
            Put("k00", "staged"),
            new DeleteOperation(KeyRange.Single("k1")),
            Put("k2", "longer than before"),
            Put("k9", "z"),
        ];
        IEnumerable<RangeQuery> queries =
            from limit in (long[])[0, 1, 2, 4]
            from order in Enum.GetValues<SortOrder>()
            from target in (SortTarget[])[SortTarget.Key, SortTarget.Mod, SortTarget.Value]
            select all with
            {
                Limit = limit,
                SortOrder = order,
                SortTarget = target,
            };
        foreach (RangeQuery query in queries)
        {
            log.Add([.. changes, new RangeOperation(query)]);
            log.Add(
                Put("k1", "back"),
                new DeleteOperation(KeyRange.Single("k00")),
                new DeleteOperation(KeyRange.Single("k9"))
            );
        }

        // A delete without an end may follow a put of one of its keys. Only the last change of a key then counts.
        log.Add(Define);
        log.Add(new LeaseGrantCommand(1, 100, LeaseTraits.EndsWithKeys));
        log.Add(Put("m/r/1", "[\"a\"]") with { Lease = new(1) }, new DeleteOperation(KeyRange.From("m/r/")));

        // Two records cannot both take the unique value that a third gives up.
        IndexDefinition unique = new("u", KeyForms.String, IsUnique: true, new([RawIndexes.Tag], new(TermKind.Record)));
        log.Add(IndexOperation.Define(Map, unique));
        log.Add(Put("m/r/1", "[\"a\"]"));
        log.Add(Put("m/r/1", "[]"), Put("m/r/2", "[\"a\"]"), Put("m/r/3", "[\"a\"]"));

        // An index takes the slot of a dropped one, at the revision of a record whose tail still names that slot.
        log.Add(IndexOperation.Of(IndexAction.Drop, Map, unique.Id));
        log.Add(RawIndexes.OfTags("m", "next"));
        log.Add(Put("m/r/1", "[\"b\"]"));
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
        log.AddEdge(300, bytes => new TransactionCommand(Grow("full47", 1 + bytes)));
        log.Add(Define with { Action = IndexAction.NoteUse });

        // Another user has a part of what is left, and then the first is beyond the share, but may still shrink.
        for (int map = 0; map < 13; map++)
        {
            log.Add(AsUser("bob", StoredShape.Replace(new($"bob{map}"), default, new byte[StoredShape.MaxBytes])));
        }

        log.AddEdge(StoredShape.MaxBytes, bytes => AsUser("bob", Grow("last", bytes)));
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

        // The rest of this lease would fit after its first step, and the last step takes exactly the rest.
        log.Add(new LeaseGrantCommand(5, 1));
        log.Add([.. Enumerable.Range(0, 3 * 8192).Select(i => Put(new string('k', 400) + i) with { Lease = new(5) })]);
        for (int step = 0; step < 3; step++)
        {
            log.Add(new LeaseRevokeCommand(5) { Budget = small });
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

    private static PutCommand Write(PutOperation put) => new(put);
}
