using System.Text;
using Loom.Core.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Tests.Rules;

/// <summary>Which commands <see cref="RandomCommands"/> draws most. A rare state needs many commands of its own kind.</summary>
internal enum CommandMix
{
    /// <summary>All kinds, without authentication.</summary>
    Maps,

    /// <summary>All kinds, by users whose rights change.</summary>
    Rights,

    /// <summary>Changes of the catalog, conditions on indexes, and the writes between them.</summary>
    Indexes,

    /// <summary>Records under unique indexes, whose builds often stay unfinished.</summary>
    Uniques,

    /// <summary>Leases of several users, and their keys.</summary>
    Leases,

    /// <summary>Users, roles and tokens.</summary>
    Users,
}

/// <summary>
/// Draws commands of all kinds for one store: by users with changing rights, on leases, and on maps with all forms of index.
/// It looks at the store, so that most numbers in a command lie at the edge of a rule.
/// </summary>
/// <param name="random">The source of chance.</param>
/// <param name="machine">The store to which the commands are applied.</param>
/// <param name="mix">Which commands come most often.</param>
internal sealed class RandomCommands(Random random, LoomStateMachine machine, CommandMix mix)
{
    /// <summary>The term that the entries must have.</summary>
    public const long Term = 1;

    private static readonly string[] Users = ["ann", "bob"];
    private static readonly string[] Roles = ["one", "two"];
    private static readonly string[] PlainKeys = ["a", "a1", "a2", "b", "m/.version", "m/~fill/00/1", "m/~fill/1e/1"];
    private static readonly string[] Prefixes = ["a", "m", "m/", "m/r/", "m/n/", "m/n/r/", "m/~fill/"];

    private readonly RandomRecords records = new(random);
    private readonly Queue<Command> planned = new(HasUsers(mix) ? EnableUsers() : []);
    private readonly bool withUsers = HasUsers(mix);

    private StateGeneration State => machine.Current;

    public Command Next()
    {
        if (planned.TryDequeue(out Command? next))
        {
            return next;
        }

        Command command = OneIn(4) ? AnyCommand() : OfMix();
        bool isOfStore = command is ControlCommand and not (LeaseGrantCommand or LeaseRevokeCommand);
        return command with { Caller = isOfStore && !OneIn(10) ? null : Caller(), Budget = Budget() };
    }

    private static bool HasUsers(CommandMix mix) => mix is CommandMix.Rights or CommandMix.Leases or CommandMix.Users;

    private Command OfMix() =>
        (mix, random.Next(10)) switch
        {
            (CommandMix.Indexes, < 5) or (CommandMix.Uniques, < 2) => new TransactionCommand(CatalogChange()),
            (CommandMix.Indexes, < 7) => new TransactionCommand(new([ConditionOnIndex()], [Put()], [])),
            (CommandMix.Indexes, 7) => new CompactCommand(Past()),
            (CommandMix.Uniques, < 4) => new TransactionCommand(new([], [Put(), OneIn(2) ? Put() : Delete()], [])),
            (CommandMix.Indexes or CommandMix.Uniques, _) => new PutCommand(Put()),
            (CommandMix.Leases, < 5) => LeaseChange(),
            (CommandMix.Leases, < 8) => new PutCommand(Put() with { Lease = new(random.Next(5)) }),
            (CommandMix.Leases, _) => new DeleteCommand(Delete()),
            (CommandMix.Users, _) => UserChange(),
            _ => AnyCommand(),
        };

    private Command AnyCommand() =>
        random.Next(100) switch
        {
            < 16 => new PutCommand(Put()),
            < 20 => new DeleteCommand(Delete()),
            < 46 => new TransactionCommand(Transaction(depth: 2)),
            < 50 => new TransactionCommand(Group()),
            < 70 => new TransactionCommand(CatalogChange()),
            < 82 => LeaseChange(),
            < 84 => new CompactCommand(Past()) { Erases = OneIn(4) },
            < 85 => AlarmForAWhile(),
            _ => withUsers ? UserChange() : new PutCommand(Put()),
        };

    private static IEnumerable<Command> EnableUsers() =>
        [
            .. Users.Append("root").Select(user => new UserAddCommand(user, Utf8(user), HasPassword: user != "bob")),
            .. Roles.Select(role => new RoleCommand(true, role)),
            .. Users.Zip(Roles, (user, role) => new UserRoleCommand(true, user, role)),
            new RolePermissionCommand(true, Roles[0], new(PermissionKind.ReadWrite, KeyRange.Prefix("m/"))),
            new RolePermissionCommand(true, Roles[1], new(PermissionKind.ReadWrite, KeyRange.Prefix("m/r/"))),
            new UserRoleCommand(true, "root", "root"),
            new AuthSwitchCommand(true),
        ];

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private bool OneIn(int chances) => random.Next(chances) == 0;

    private T Any<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private T[] Some<T>(int most, Func<T> draw) => [.. Enumerable.Range(0, random.Next(most + 1)).Select(_ => draw())];

    private long Past() => Math.Max(0, State.Revision + 1 - random.Next(OneIn(2) ? 3 : 40));

    private Caller? Caller()
    {
        long revision = State.Auth.State.Revision;
        return random.Next(20) switch
        {
            0 => Store.Commands.Caller.Anonymous,
            1 => new(Any("ann", "stranger"), revision - random.Next(2)),
            2 => new("root", revision),
            < 15 when withUsers => new(Any(Users), revision),
            _ => null,
        };
    }

    private WorkBudget Budget() =>
        random.Next(40) switch
        {
            0 => new(random.Next(1, 6000)),
            1 => new(WorkBudget.DefaultBytes, State.WrittenBytes + random.Next(1, 400)),
            _ => WorkBudget.Default,
        };

    private MapKeys Map() => RandomRecords.Maps[OneIn(5) ? 1 : 0];

    private byte[] RecordKey(MapKeys map) => map.Record([(byte)('1' + random.Next(7))]);

    private byte[] Key() => OneIn(3) ? Utf8(Any(PlainKeys)) : RecordKey(Map());

    private KeyRange Range() =>
        random.Next(8) switch
        {
            < 4 => KeyRange.Single(Key()),
            < 6 => new(Key(), Key()),
            6 => KeyRange.Prefix(Any(Prefixes)),
            _ => KeyRange.From(Key()),
        };

    private PutOperation Put()
    {
        PutOperation put = new(Key(), records.Value()) { IncludePrevious = OneIn(6) };
        return random.Next(24) switch
        {
            0 => put with { Value = default, KeepValue = true },
            1 => put with { KeepLease = true },
            2 => put with { Key = Utf8("a1"), Value = Utf8($"{random.Next(-2, 3)}"), Adds = true },
            3 => put with { Key = Utf8("b"), StampsDate = true },
            < 9 => put with { Lease = new(random.Next(1, 5)) },
            < 15 => put with { RequiredIndexes = PackedParts.Write([.. Some(2, () => Utf8(Index().Id))]) },
            _ => put,
        };
    }

    private DeleteOperation Delete() => new(OneIn(4) ? Range() : KeyRange.Single(Key())) { IncludePrevious = OneIn(4) };

    /// <summary>Mostly returns an index that exists, because most commands do nothing with another.</summary>
    private IndexDefinition Index() =>
        State.Catalog.All is { Length: > 0 } all && !OneIn(8) ? Any(all).Definition : Any(RandomRecords.Indexes);

    private Transaction Transaction(int depth)
    {
        return new(Some(2, Condition), Some(3, Operation), Some(OneIn(2) ? 2 : 0, Operation));

        Operation Operation() =>
            random.Next(24) switch
            {
                < 11 => Put(),
                < 15 => Delete(),
                < 20 => new RangeOperation(Query()),
                < 23 when depth > 0 => new NestedOperation(Transaction(depth - 1)),
                23 when OneIn(2) => new ConflictOperation(),
                _ => Put(),
            };
    }

    private Transaction Group()
    {
        Transaction[] parts = [.. Enumerable.Range(0, random.Next(2, 5)).Select(_ => Part())];
        return TransactionGroup.Of(parts) with { Compares = Some(1, Condition), Failure = Some<Operation>(1, Put) };

        Transaction Part()
        {
            byte[] key = Key();
            return OneIn(3)
                ? new(
                    Some<Compare>(1, () => Conditions.ModRevision(key) == 0),
                    [new DeleteOperation(KeyRange.Single(key))],
                    []
                )
                : new(OneIn(4) ? [Condition()] : [], [Put()], []);
        }
    }

    private Compare Condition()
    {
        if (OneIn(3))
        {
            return ConditionOnIndex();
        }

        KeyRange range = Range();
        CompareTarget target = Any(Enum.GetValues<CompareTarget>());
        KeyValue? pair = State.View.Find(range.Start, 0);
        long number = target switch
        {
            CompareTarget.Mod => pair?.ModRevision.Number ?? Past(),
            CompareTarget.Create => pair?.CreateRevision.Number ?? 0,
            CompareTarget.Version => pair?.Version ?? 0,
            CompareTarget.Lease => pair?.Lease.Number ?? 0,
            _ => State.View.Count(range, 0),
        };
        CompareOperator relation = Any(Enum.GetValues<CompareOperator>());
        return new(range, target, relation, number + Any(-1, 0, 0, 1), pair?.Value ?? default);
    }

    private Compare ConditionOnIndex()
    {
        MapKeys map = Map();
        string id = Index().Id;
        CatalogIndex? index = State.Catalog.Find(map.Name, Utf8(id));
        EntryRange all = new(default, default, State.Revision, null);
        (long count, long newestBirth) = index?.Entries!.Tree.Summarize(all) ?? default;
        KeyRange range = OneIn(4)
            ? Any(map.Unknown(id), map.Entries(id, "ann"u8), new(map.Entry(id, "b"u8, []), map.Entry(id, "a"u8, [])))
            : map.Entries(id);
        Compare condition = OneIn(2)
            ? new(range, CompareTarget.Count, CompareOperator.Equal, OneIn(4) ? 0 : count)
            : new(range, CompareTarget.Mod, CompareOperator.Less, Any(newestBirth, newestBirth + 1, Past()));
        return condition with { Source = OneIn(3) ? RangeSource.IndexAsIs : RangeSource.Index };
    }

    private RangeQuery Query() =>
        new(OneIn(2) ? KeyRange.Prefix(Any(Prefixes)) : Range())
        {
            Revision = new(OneIn(6) ? Any(Past(), State.CompactRevision, State.CompactRevision - 1) : 0),
            Limit = OneIn(2) ? 0 : Any(1, 2, 5, long.MaxValue),
            KeysOnly = OneIn(4),
            CountOnly = OneIn(8),
            SkipsCount = OneIn(6),
            SortOrder = OneIn(2) ? default : Any(Enum.GetValues<SortOrder>()),
            SortTarget = OneIn(2) ? default : Any(Enum.GetValues<SortTarget>()),
            MinModRevision = new(OneIn(10) ? Past() : 0),
            MaxModRevision = new(OneIn(10) ? Past() : 0),
            MinCreateRevision = new(OneIn(10) ? Past() : 0),
            MaxCreateRevision = new(OneIn(10) ? Past() : 0),
        };

    private Transaction CatalogChange()
    {
        MapKeys map = Map();
        IndexOperation change = IndexOperation.Of(IndexAction.Build, map, Index().Id);
        KeyRange unbuilt = State.Catalog.Find(map.Name, change.Index.Span) is { IsBuilt: false } index
            ? index.Unbuilt
            : map.Records;
        byte[] shape = OneIn(5) ? [] : State.Catalog.ShapeOf(map.Name).Shape;
        IndexOperation one = random.Next(24) switch
        {
            < 5 => IndexOperation.Define(
                map,
                Any(Array.FindAll(RandomRecords.Indexes, index => index.IsUnique || mix != CommandMix.Uniques))
            ),
            < 9 => change with { Action = IndexAction.Drop },
            < 12 => change with { Records = unbuilt },
            < 15 => change with { Records = unbuilt with { End = RecordKey(map) } },
            15 => change with { Records = new(RecordKey(map), RecordKey(map)) },
            < 19 => change with { Action = IndexAction.IndexRecord, Records = KeyRange.Single(RecordKey(map)) },
            19 => change with { Action = Any(IndexAction.NoteUse, IndexAction.Sweep) },
            20 => change with { Action = IndexAction.NoteProblem, Text = new byte[Any(5, 300)] },
            21 => change with { Action = IndexAction.NoteVerified, Version = random.Next(3) },
            _ => (IndexOperation)StoredShape.Replace(map, shape, new byte[random.Next(4)]).Success[0],
        };
        return new(OneIn(8) ? [Condition()] : [], [one], []);
    }

    private Command LeaseChange()
    {
        long id = random.Next(1, 5);
        long[] ids = [.. Some(3, () => random.NextInt64(1, 5)).Distinct().Order()];
        return random.Next(10) switch
        {
            < 5 => new LeaseGrantCommand(id, Any(1, 5, 20, 100), (LeaseTraits)random.Next(3)),
            5 => new LeaseRevokeCommand(id),
            6 => new LeaseRenewCommand(ids),
            7 => new LeaseExpireCommand(Term, ids)
            {
                SilentExpiries = [.. ids.Select(one => ExpiryOf(one) - random.Next(2))],
            },
            _ => new LeaseExpireCommand(OneIn(6) ? Term + 1 : Term, ids),
        };
    }

    private long ExpiryOf(long id) =>
        machine.ReadLeases((table, _) => table.TryFind(id, out Lease lease) ? lease.Expiry : 1);

    /// <summary>An alarm that stayed would refuse most of what follows.</summary>
    private AlarmCommand AlarmForAWhile()
    {
        Alarm alarm = new(
            Any(AlarmKind.NoSpace, AlarmKind.NoSpace, AlarmKind.Corrupt, AlarmKind.LowDisk),
            new MemberId(7)
        );
        planned.Enqueue(new TransactionCommand(CatalogChange()));
        planned.Enqueue(new TransactionCommand(Transaction(depth: 1)));
        planned.Enqueue(LeaseChange());
        planned.Enqueue(new AlarmCommand(false, alarm));
        return new(true, alarm);
    }

    private Command UserChange()
    {
        // Names that differ only in case or in an accent are different names, and sort by their code units.
        string[] similar = ["Ann", "ANN", "änn", "ann ", "One", "Root", "Ａ", "😀"];
        bool isSimilar = mix == CommandMix.Users && OneIn(2);
        string user =
            isSimilar ? Any(similar)
            : OneIn(8) ? "root"
            : Any(Users);
        string role =
            isSimilar && OneIn(2) ? Any(similar)
            : OneIn(12) ? "root"
            : Any(Roles);
        long revision = State.Auth.State.Revision;
        byte[] digest = [.. new byte[31], (byte)random.Next(256)];
        Permission? granted = State.Auth.State.FindRole(role)?.Permissions is { Count: > 0 } all ? Any([.. all]) : null;
        Permission permission = new(
            Any(Enum.GetValues<PermissionKind>()),
            OneIn(4) ? Range() : KeyRange.Prefix(Any(Prefixes))
        );
        return random.Next(40) switch
        {
            < 12 => new RolePermissionCommand(true, role, permission),
            < 21 => new RolePermissionCommand(false, role, granted ?? permission),
            < 27 => new UserRoleCommand(!OneIn(3), user, role),
            < 30 => new RoleCommand(!OneIn(6), role),
            < 32 => new UserAddCommand(user, digest, !OneIn(3)),
            32 => OneIn(3) ? new UserDeleteCommand(user) : new AuthSwitchCommand(mix != CommandMix.Users || !OneIn(4)),
            < 35 => new UserPasswordCommand(user, digest),
            < 37 => new AuthenticateCommand(user, digest, revision - (OneIn(4) ? 1 : 0)),
            _ => new TokenUseCommand([new(digest, new(user, Math.Max(1, revision - random.Next(12)), 1))]),
        };
    }
}
