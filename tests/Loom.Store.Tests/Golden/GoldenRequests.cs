using System.Text;
using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// The scripts of the golden logs for the form of a request. No proposer sends most of these, but apply checks them again,
/// and two versions must refuse the same ones.
/// </summary>
internal static class GoldenRequests
{
    private static readonly MapKeys Map = new("m");
    private static readonly IndexOperation Define = RawIndexes.OfTags("m", "x");
    private static readonly IndexOperation Drop = Define with { Action = IndexAction.Drop, Text = default };

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts =>
        [
            ("form-of-writes", Writes),
            ("form-of-indexes", Indexes),
            ("form-of-definitions", Definitions),
            ("form-of-users", Users),
            ("duplicates", Duplicates),
            ("rights", Rights),
            ("rights-to-ranges", RangesOfRights),
        ];

    private static void Writes(GoldenLog log)
    {
        PutOperation adds = Put("n", "1") with { Adds = true };
        log.Add(new LeaseGrantCommand(1, 1));
        log.Add(new LeaseGrantCommand(2, 0));
        log.Add(new LeaseGrantCommand(0, 1));
        log.Add(adds with { Value = default, KeepValue = true });
        log.Add(adds with { Lease = new(1) });
        log.Add(new CompactCommand(0) { Erases = true });
        log.Add(new CompactCommand(-1) { Erases = true });
        log.Apply(CommandWriter.Encode(new PutCommand(Put("date", "12345678") with { StampsDate = true })));
        foreach (AlarmKind kind in Enum.GetValues<AlarmKind>().Append(Alarm.RestorePause))
        {
            log.Add(new AlarmCommand(true, new Alarm(kind, new MemberId(1))));
            log.Add(new AlarmCommand(false, new Alarm(kind, new MemberId(1))));
        }

        NestedOperation nested = new(new([], [Put("a")], []));
        NestedOperation empty = new(new([], [], []));
        Operation[][] groups =
        [
            [],
            [nested],
            [nested, Put("b")],
            [nested, new NestedOperation(new([], [], [Put("b")]))],
            [.. Enumerable.Repeat(empty, 1000)],
            [.. Enumerable.Repeat(empty, 1001)],
        ];
        Array.ForEach(groups, parts => log.Add(new TransactionCommand(new([], parts, []) { IsGroup = true })));
        log.Add(new TransactionCommand(new([], [nested], [Put("c"), Put("c")]) { IsGroup = true }));
        log.Add(
            new TransactionCommand(TransactionGroup.Of([new([], [Put("a")], []), new([], [Put("c"), Put("c")], [])]))
        );
        foreach (TurnStep step in Enum.GetValues<TurnStep>())
        {
            TurnRequest turn = new(1, step, [KeyRange.Single("a")]);
            log.Add(new TransactionCommand(new([], [], []) { Turn = turn }));
            log.Add(new TransactionCommand(new([], [Put("a")], []) { Turn = turn }));
        }

        log.Add(
            new TransactionCommand(new([Conditions.ModRevision(default(ReadOnlyMemory<byte>)) == 0], [Put("a")], []))
        );
        for (int excess = 0; excess <= 1; excess++)
        {
            log.Add(
                new TransactionCommand(
                    new([], [empty], [.. Enumerable.Repeat(empty, OperationLimits.MaxOperations - 1 + excess)])
                )
            );
            Operation deep = Enumerable
                .Range(0, OperationLimits.MaxNesting - 1 + excess)
                .Aggregate((Operation)Put("a"), (inner, _) => new NestedOperation(new([], [inner], [])));
            log.Add(deep);
        }
    }

    private static void Indexes(GoldenLog log)
    {
        string id = Encoding.UTF8.GetString(Define.Index.Span);
        log.Add(RawIndexes.Tagged(Map.Record("1"u8), tags: 2));
        log.Add(Define);
        log.Add(Drop, Define);
        log.Add(Drop, Put("a"));
        log.Add(Put("a"), Drop);
        log.Add(new NestedOperation(new([], [Drop], [])));
        log.Add(new TransactionCommand(new([], [Drop], [Put("a")])));
        log.Add(new TransactionCommand(new([], [Put("a")], [Drop])));
        IndexOperation build = Drop with { Action = IndexAction.Build, Records = Map.Records };
        log.Add(build, build with { Index = Utf8("other") });
        log.Add(build with { Records = Map.Whole });
        log.Add(build with { Records = KeyRange.Single("m/r/1") });
        log.Add(build with { Action = IndexAction.IndexRecord });
        log.Add(build, build);
        foreach (string name in (string[])["", "a//b", "a/r", "i", "a/~fill", "a/.b", "a.b/ri"])
        {
            log.Add(Drop with { Map = Utf8(name) });
        }

        log.Add(Drop with { Map = new byte[] { 0xFF } });
        for (int excess = 0; excess <= 1; excess++)
        {
            log.Add(Drop with { Map = Utf8(new('m', 1024 + excess)) });
            log.Add(Drop with { Index = new byte[1024 + excess] });
            log.Add(Drop with { Action = IndexAction.NoteUse, Text = new byte[(64 << 10) + excess] });
            log.Add(
                Drop with
                {
                    Action = IndexAction.NoteProblem,
                    Text = new byte[IndexOperation.MaxProblemBytes + excess],
                }
            );
            log.Add(new TransactionCommand(StoredShape.Replace(Map, default, new byte[StoredShape.MaxBytes + excess])));
            log.Add(
                Put("m/r/2", "[]") with
                {
                    RequiredIndexes = PackedParts.Write([.. Enumerable.Repeat(Utf8(id), 64 + excess)]),
                }
            );
        }

        KeyRange[] ranges =
        [
            Map.Entries(id),
            Map.Entries(id, "1"u8),
            KeyRange.Single(Map.EntryPrefix(id)),
            Map.Records,
            KeyRange.Prefix("m/i/"),
            KeyRange.Prefix("m/i//"),
            Map.Entries(id) with
            {
                End = Utf8("z"),
            },
        ];
        foreach (KeyRange range in ranges)
        {
            Test(new(range, CompareTarget.Count, CompareOperator.Equal, 1) { Source = RangeSource.Index });
            log.Add(new RangeOperation(new(range) { Source = RangeSource.Index, CountOnly = true }), Put("a"));
        }

        log.Add(new RangeOperation(new(Map.Entries("unknown")) { Source = RangeSource.Index }));
        Test(new(KeyRange.Prefix("m/r/x/"), CompareTarget.Count, CompareOperator.Equal) { Source = RangeSource.Index });
        Test(new(Map.Entries(id), CompareTarget.Count, CompareOperator.Less, 9) { Source = RangeSource.Index });
        Test(new(Map.Entries(id), CompareTarget.Count, CompareOperator.Equal) { Source = RangeSource.Catalog });
        foreach (string mark in (string[])["0 ", "1 ", "2", "2x", "x "])
        {
            log.Add(Put("m/r/3") with { Value = (byte[])[0xC1, .. Utf8($"loom-version {mark}[]")] });
        }

        void Test(Compare condition) => log.Add(new TransactionCommand(new([condition], [Put("a")], [])));
    }

    private static void Definitions(GoldenLog log)
    {
        Term tag = RawIndexes.Tag;
        IndexSelector good = new([tag]);
        IEnumerable<Term> malformed =
        [
            .. from kind in Enum.GetValues<TermKind>().Append((TermKind)999)
            from operands in Enumerable.Range(0, 5)
            select new Term(kind, [.. Enumerable.Repeat(Term.True, operands)]),
            .. from kind in (TermKind[])[TermKind.Member, TermKind.KnownFlags, TermKind.In]
            select new Term(kind, tag, tag)
            {
                Name = "a",
                Numbers = new Dictionary<string, decimal>(),
                Values = [],
            },
            new(TermKind.Element) { Position = Term.MaxLoops - 1 },
            new(TermKind.Element) { Position = Term.MaxLoops },
            new(TermKind.Element) { Position = -1 },
            new(TermKind.Any, tag, tag, tag) { Position = Term.MaxLoops - 1 },
            new(TermKind.Any, tag, tag, tag) { Position = Term.MaxLoops },
            tag with
            {
                Bits = 16,
            },
            tag with
            {
                Bits = 7,
            },
            new(TermKind.Not, new Term(TermKind.Not)),
        ];
        IndexSelector[] selectors =
        [
            .. malformed.Select(term => new IndexSelector([term])),
            new([]),
            good with
            {
                Each = new(TermKind.Not),
            },
            good with
            {
                Where = new(TermKind.Not),
            },
        ];
        foreach (IndexSelector selector in selectors)
        {
            Try(new("x", "", false, selector));
        }

        foreach (string name in (string[])["", ".x", "a/b", new('x', 100), new('x', 101)])
        {
            Try(new(name, "", false, good));
        }

        log.Add(Define with { Index = Utf8("x:n00000000") });
        foreach (
            string json in (string[])
                ["", "null", "{}", Json("\"q:1\""), Json("\"i:x\""), Json("\"i\""), Json("\"b:true\"")]
        )
        {
            Raw(json);
        }

        // The catalog's listing nests a definition one level deeper, and must still be readable.
        foreach (int depth in (int[])[124, 125, 126, 127])
        {
            string inner = """{"Kind":"Constant","Operands":[]}""";
            Raw(
                Selector(
                    Enumerable
                        .Range(0, depth)
                        .Aggregate(inner, (term, _) => $$"""{"Kind":"Not","Operands":[{{term}}]}""")
                )
            );
        }

        void Try(IndexDefinition index) => log.Add(IndexOperation.Define(new($"m{log.Entries.Count}"), index));

        void Raw(string json) =>
            log.Add(
                Define with
                {
                    Index = Utf8(new IndexDefinition("x", "", false, good).IdOf(Utf8(json))),
                    Text = Utf8(json),
                }
            );

        static string Json(string value) => Selector($$"""{"Kind":"Constant","Operands":[],"Value":{{value}}}""");

        static string Selector(string term) =>
            $$$"""{"Name":"x","Type":"","IsUnique":false,"Selector":{"Parts":[{{{term}}}]}}""";
    }

    private static void Users(GoldenLog log)
    {
        log.Add(new RoleCommand(true, "role"));
        log.Add(new RoleCommand(false, ""));
        for (int excess = 0; excess <= 1; excess++)
        {
            string name = new('é', (AuthLimits.MaxNameBytes / 2) + excess);
            byte[] hash = new byte[AuthLimits.MaxHashBytes + excess];
            byte[] key = Utf8(new('k', OperationLimits.MaxKeyBytes + excess));
            Command[] commands =
            [
                new UserAddCommand(name, default, false),
                new UserAddCommand($"user{excess}", hash, true),
                new UserPasswordCommand(name, default),
                new UserPasswordCommand("user0", hash),
                new UserRoleCommand(true, name, "role"),
                new UserRoleCommand(true, "user0", name),
                new RolePermissionCommand(true, name, new(PermissionKind.Read, KeyRange.Single("a"))),
                new RolePermissionCommand(true, "role", new(PermissionKind.Read, KeyRange.Single(key))),
                new RolePermissionCommand(true, "role", new(PermissionKind.Read, new(Utf8("a"), key))),
                new AuthenticateCommand(name, new byte[32], 1),
                new UserDeleteCommand(name),
            ];
            Array.ForEach(commands, log.Add);
        }

        foreach (KeyRange range in (KeyRange[])[default, new(Utf8("b"), Utf8("a"))])
        {
            log.Add(new RolePermissionCommand(true, "role", new(PermissionKind.Read, range)));
            log.Add(new RolePermissionCommand(false, "role", new(PermissionKind.Read, range)));
        }

        // Root may be taken apart only while authentication is disabled.
        Command[] ends =
        [
            new UserRoleCommand(false, "root", "root"),
            new RoleCommand(false, "root"),
            new UserDeleteCommand("root"),
        ];
        log.Add(new UserAddCommand("root", default, false));
        log.Add(new RoleCommand(true, "root"));
        log.Add(new UserRoleCommand(true, "root", "root"));
        foreach (bool enables in (bool[])[true, false])
        {
            log.Add(new AuthSwitchCommand(enables));
            log.Add(new AuthSwitchCommand(enables));
            Array.ForEach(ends, log.Add);
        }
    }

    /// <summary>The check for a key that is written twice has many cases of nested branches, which only chance finds.</summary>
    private static void Duplicates(GoldenLog log)
    {
        Random random = new(1);
        while (log.Entries.Count < 500)
        {
            log.Add(new TransactionCommand(Draw(depth: 2)));
        }

        Transaction Draw(int depth) => new([], Branch(depth), random.Next(2) == 0 ? Branch(depth) : []);

        Operation[] Branch(int depth) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => Operation(depth))];

        Operation Operation(int depth) =>
            random.Next(8) switch
            {
                < 3 when depth > 0 => new NestedOperation(Draw(depth - 1)),
                3 => new DeleteOperation(random.Next(6) == 0 ? KeyRange.From(Key()) : new(Key(), Key())),
                4 => new DeleteOperation(KeyRange.Single(Key())),
                _ => new PutOperation(Key(), default),
            };

        byte[] Key() => [(byte)('a' + random.Next(9))];
    }

    /// <summary>Permissions that touch or overlap count as one. A lease needs the right to each of its keys.</summary>
    private static void RangesOfRights(GoldenLog log)
    {
        Random random = new(1);
        Command[] setup =
        [
            new UserAddCommand("root", default, false),
            new UserRoleCommand(true, "root", "root"),
            new UserAddCommand("ann", default, false),
            new AuthSwitchCommand(true),
        ];
        Array.ForEach(setup, log.Add);
        for (int lease = 1; lease <= 25; lease++)
        {
            log.Add(new RoleCommand(false, "role"));
            log.Add(new RoleCommand(true, "role"));
            log.Add(new UserRoleCommand(true, "ann", "role"));
            log.Add(new LeaseGrantCommand(lease, 60));
            for (int i = 0; i < 3; i++)
            {
                log.Add(new RolePermissionCommand(true, "role", new(PermissionKind.Write, Range())));
                log.Add(new PutOperation(Key(), default) { Lease = new(lease) });
            }

            Caller ann = new("ann", log.AuthRevision);
            log.Add(new LeaseRevokeCommand(lease) { Caller = ann });
            for (int i = 0; i < 8; i++)
            {
                log.Add(new DeleteCommand(new(Range())) { Caller = ann });
            }
        }

        byte[] Key() => random.Next(4) == 0 ? [(byte)('a' + random.Next(4)), 0] : [(byte)('a' + random.Next(5))];

        KeyRange Range()
        {
            byte[][] ends = [.. new[] { Key(), Key() }.OrderBy(key => (ReadOnlyMemory<byte>)key, ByteOrder.Instance)];
            return random.Next(6) switch
            {
                0 => KeyRange.Single(ends[0]),
                1 => KeyRange.From(ends[1]),
                _ => new(ends[0], ends[1]),
            };
        }
    }

    /// <summary>Tries each request that names keys with each combination of rights to a map.</summary>
    private static void Rights(GoldenLog log)
    {
        string id = Encoding.UTF8.GetString(Define.Index.Span);
        PutOperation put = Put("m/r/1", "[]");
        DeleteOperation delete = new(KeyRange.Single("m/r/2"));
        IndexOperation other = Drop with { Index = Utf8("other") };
        Operation[] operations =
        [
            put,
            put with
            {
                IncludePrevious = true,
            },
            Put("m/r/n", "1") with
            {
                Adds = true,
            },
            put with
            {
                Lease = new(1),
            },
            delete,
            delete with
            {
                IncludePrevious = true,
            },
            new RangeOperation(new(Map.Records)),
            new ConflictOperation(),
            other,
            other with
            {
                Action = IndexAction.Define,
            },
            other with
            {
                Action = IndexAction.SetShape,
            },
            other with
            {
                Action = IndexAction.NoteVerified,
            },
            other with
            {
                Action = IndexAction.IndexRecord,
                Records = KeyRange.Single("m/r/1"),
            },
        ];
        Transaction[] requests =
        [
            .. operations.Select(one => new Transaction([], [one], [])),
            new([], [], [put]),
            new([], [new NestedOperation(new([], [put], []))], []),
            new([], [put with { Lease = new(1) }, Put("m/r/3", "[]") with { Lease = new(1) }], []),
            new(
                [new(Map.Entries(id), CompareTarget.Count, CompareOperator.Equal) { Source = RangeSource.Index }],
                [],
                []
            ),
            new([Conditions.ModRevision(Utf8("m/r/1")) == 0], [], []),
        ];
        Command[] setup =
        [
            new UserAddCommand("root", default, false),
            new UserRoleCommand(true, "root", "root"),
            new UserAddCommand("ann", default, false),
            new AuthSwitchCommand(true),
            new LeaseGrantCommand(1, 60),
            new PutCommand(Put("m/x") with { Lease = new(1) }),
        ];
        Array.ForEach(setup, log.Add);
        PermissionKind?[] kinds = [null, PermissionKind.Read, PermissionKind.Write, PermissionKind.ReadWrite];
        foreach (
            (PermissionKind?, KeyRange)[] rights in from ofMap in kinds
            from ofRecords in kinds
            select new[] { (ofMap, Map.Whole), (ofRecords, Map.Records) }
        )
        {
            log.Add(new RoleCommand(false, "role"));
            log.Add(new RoleCommand(true, "role"));
            log.Add(new UserRoleCommand(true, "ann", "role"));
            foreach ((PermissionKind? kind, KeyRange range) in rights.Where(one => one.Item1 is not null))
            {
                log.Add(new RolePermissionCommand(true, "role", new(kind!.Value, range)));
            }

            Array.ForEach(requests, request =>
                log.Add(new TransactionCommand(request) { Caller = new("ann", log.AuthRevision) })
            );
        }
    }
}
