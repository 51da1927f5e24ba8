using CsCheck;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;
using Loom.Store.Tests.Rules;
using Loom.Store.Tests.Transcripts;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// The commands from which the golden logs are written. The transcripts have most of what etcd's API can send, the
/// random model tests give the combinations, and the scripts add what those do not reach. They state no results: those are whatever the build gives that writes the file.
/// </summary>
internal static class GoldenScripts
{
    private const long Second = 1_000_000_000;

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> All =>
        [
            .. Directory.EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "Transcripts")).Select(FromTranscript),
            ("counters", Counters),
            ("groups", Groups),
            ("conditions", Comparisons),
            ("leases", Leases),
            ("deadlines", Deadlines),
            ("limits", Limits),
            ("tokens", Tokens),
            ("import", Import),
            ("indexes", GoldenIndexes.Lifetime),
            ("fill-steps", GoldenFillSteps.Steps),
            ("catalog", GoldenIndexes.FullCatalog),
            ("matches", GoldenMatches.Conditions),
            ("selectors", GoldenIndexes.Selectors),
            .. GoldenTerms.Scripts,
            .. GoldenRequests.Scripts,
            .. GoldenLimits.Scripts,
            .. GoldenImports.Scripts,
            .. GoldenCombinations.Scripts,
            ("random-keys", RandomKeys),
            ("random-entries", RandomEntries),
            .. Enum.GetValues<CommandMix>().Select(Drawn),
        ];

    private static (string, Action<GoldenLog>) FromTranscript(string path)
    {
        return (Path.GetFileNameWithoutExtension(path), Run);

        void Run(GoldenLog log)
        {
            using Transcript transcript = new();
            transcript.Replay(File.ReadAllText(path));
            foreach (CommittedEntry entry in transcript.Entries)
            {
                log.Time = entry.ClusterTime;
                log.Add(CommandReader.Decode(entry.Payload));
            }
        }
    }

    private static void RandomKeys(GoldenLog log)
    {
        PCG chance = new(1, 1);
        while (log.Entries.Count < 400)
        {
            // An alarm would refuse most of what follows, and the model's leader has another term.
            Command command = ModelTests.Any.Generate(chance, null, out _);
            if (command is not AlarmCommand)
            {
                log.Time += Second / 2;
                log.Add(command is LeaseExpireCommand expiry ? expiry with { Term = LeaderTerm } : command);
            }
        }
    }

    private static void RandomEntries(GoldenLog log)
    {
        Random random = new(1);
        while (log.Entries.Count < 400)
        {
            log.Add(IndexReplicaTests.Draw(random, log.State));
        }
    }

    private static (string, Action<GoldenLog>) Drawn(CommandMix mix)
    {
        return ($"random-{mix.ToString().ToLowerInvariant()}", Run);

        void Run(GoldenLog log)
        {
            RandomCommands commands = new(new Random((int)mix), log.Machine, mix);
            log.TimePerEntry = (Second / 2) + 1;
            while (log.Entries.Count < 1500)
            {
                log.Add(commands.Next());
            }
        }
    }

    private static void Counters(GoldenLog log)
    {
        log.Add(new LeaseGrantCommand(1, 60));
        log.Add(Put("n", "5") with { Adds = true });
        string[] numbers =
        [
            "0",
            "-7",
            "9223372036854775807",
            "-9223372036854775808",
            "",
            "x",
            "1.5",
            "+1",
            " 1",
            "01",
            "\"1\"",
        ];
        foreach (string number in numbers)
        {
            log.Add(Put("n", number) with { Lease = new(1) });
            log.Add(Put("n", "1") with { Adds = true });
            log.Add(Put("n", "-2") with { Adds = true });
            log.Add(Put("new" + number, number) with { Adds = true });
        }

        log.Add(Put("date", "12345678") with { StampsDate = true }, Put("short", "1234567") with { StampsDate = true });
    }

    private static void Groups(GoldenLog log)
    {
        Transaction writes = new([], [Put("a")], []);
        Transaction fails = new([Conditions.ModRevision(Utf8("b")) == 1], [Put("b")], []);
        Transaction changesNothing = new([], [Delete("none/")], []);
        Transaction conflicts = new([], [Put("c"), new ConflictOperation()], []);
        foreach (Transaction one in (Transaction[])[writes, fails, changesNothing, conflicts])
        {
            log.Add(new TransactionCommand(TransactionGroup.Of([one, writes])));
            log.Add(new TransactionCommand(TransactionGroup.Of([writes, one, writes])));
        }
    }

    /// <summary>The transcripts test most conditions in read-only transactions, which never reach the log.</summary>
    private static void Comparisons(GoldenLog log)
    {
        log.Add(new LeaseGrantCommand(2, 60));
        log.Add(Put("a1", "2") with { Lease = new(2) }, Put("a2", "1"));
        log.Add(Put("a2", "3"));
        IEnumerable<Compare> conditions =
            from range in (KeyRange[])
                [
                    KeyRange.Single("a1"),
                    KeyRange.Single("a2"),
                    KeyRange.Single("absent"),
                    KeyRange.Prefix("a"),
                    KeyRange.Prefix("none"),
                ]
            from target in Enum.GetValues<CompareTarget>()
            from relation in Enum.GetValues<CompareOperator>()
            from number in (int[])[0, 2]
            select new Compare(range, target, relation, number, Utf8($"{number}"));
        foreach (Compare condition in conditions)
        {
            log.Add(new TransactionCommand(new([condition], [Delete("none")], [])));
        }
    }

    private static void Deadlines(GoldenLog log)
    {
        log.Add(new LeaseGrantCommand(1, 100, LeaseTraits.EndsWithKeys) { Deadline = 1_900_000_000_000 });
        log.Add(new LeaseGrantCommand(2, 100) { Deadline = 1_900_000_002_000 });
        log.Add(new LeaseGrantCommand(3, 100) { Deadline = 1_900_000_002_000 });
        log.Time = Second;
        log.Add(Put("a") with { Lease = new(1) }, Put("b") with { Lease = new(2) }, Put("c") with { Lease = new(3) });

        // The renewal removes the deadline, and so this lease survives.
        log.Add(new LeaseRenewCommand([2]));
        log.Add(
            new LeaseExpireCommand(LeaderTerm, [1, 2, 3])
            {
                SilentExpiries = [100 * Second, 100 * Second, 100 * Second],
            }
        );
    }

    private static void Leases(GoldenLog log)
    {
        log.Add(new LeaseGrantCommand(1, 10, LeaseTraits.EndsWithKeys));
        log.Add(new LeaseGrantCommand(2, 10, LeaseTraits.Reserved));
        log.Add(new LeaseGrantCommand(3, 10));
        log.Time = Second;
        log.Add(Put("a") with { Lease = new(1) }, Put("b") with { Lease = new(1) }, Put("c") with { Lease = new(2) });
        log.Add(Put("a"));
        log.Add(Delete("b"));
        log.Add(new LeaseRenewCommand([1, 2]) { SilenceMilliseconds = [0, 500] });
        log.Add(new LeaseExpireCommand(LeaderTerm, [2]) { SilentExpiries = [10 * Second] });
        log.Add(new LeaseExpireCommand(LeaderTerm, [2]) { SilentExpiries = [11 * Second] });
        log.Time = (10 * Second) - 1;
        log.Add(new LeaseExpireCommand(LeaderTerm, [3]));
        log.Time++;
        log.Add(new LeaseExpireCommand(LeaderTerm + 1, [3]));
        log.Add(new LeaseExpireCommand(LeaderTerm, [3]));

        // Each lease of a command has its own expiry, and the second one here has been renewed since.
        Array.ForEach([5, 6, 7], id => log.Add(new LeaseGrantCommand(id, id)));
        log.Add(
            new LeaseExpireCommand(LeaderTerm, [5, 6, 7]) { SilentExpiries = [15 * Second, 15 * Second, 17 * Second] }
        );

        // The keys of this lease exceed the budget, so it ends in steps.
        log.Add(new LeaseGrantCommand(4, 10));
        foreach (int[] some in Enumerable.Range(0, 300).Chunk(100))
        {
            log.Add([.. some.Select(i => Put(new string('k', 60_000) + i) with { Lease = new(4) })]);
        }

        log.Add(new LeaseRevokeCommand(4) { Budget = new(WorkBudget.MinBytes) });
        log.Add(new LeaseRenewCommand([4]));
        log.Add(new LeaseExpireCommand(LeaderTerm, [4]));
    }

    private static void Limits(GoldenLog log)
    {
        for (int excess = 0; excess <= 1; excess++)
        {
            log.Add(Put(new('k', OperationLimits.MaxKeyBytes + excess)));
            log.Add(new RoleCommand(true, new('r', AuthLimits.MaxNameBytes + excess)));
            log.Add(new LeaseGrantCommand(1 + excess, Lease.MaxSeconds + excess));
        }

        log.Add(new UserAddCommand("", default, false));
        log.Add(new RoleCommand(true, ""));
        log.Add(new RoleCommand(true, "twice"));
        log.Add(new RoleCommand(true, "twice"));
        log.Add(new DeleteCommand(Delete("k")) { Budget = new(1000) });
        log.Add(new CompactCommand(2) { Erases = true });
        log.Add(new CompactCommand(1) { Erases = true });
        log.Apply(CommandWriter.Encode(new PutCommand(Put("cut off")))[..^2]);
    }

    private static void Tokens(GoldenLog log)
    {
        log.Add(new UserAddCommand("root", Utf8("hash"), true));
        log.Add(new UserRoleCommand(true, "root", "root"));
        log.Add(new AuthSwitchCommand(true));
        log.Add(new AuthenticateCommand("unknown", new byte[32], log.AuthRevision));
        AddEachKind(log);
        foreach (AlarmKind kind in (AlarmKind[])[AlarmKind.NoSpace, AlarmKind.Corrupt])
        {
            log.Add(new AlarmCommand(true, new Alarm(kind, new MemberId(99), false)));
            AddEachKind(log);
        }
    }

    private static void Import(GoldenLog log)
    {
        ImportRecords records = new(
            7,
            3,
            [new(2, 0, Utf8("a"), Utf8("1"), 2, 1), new(4, 0, Utf8("b"), Utf8("2"), 4, 1, 9), new(4, 1, Utf8("a"))]
        );
        log.Add(new ImportBegin(7, 70));
        log.Add(new ImportBegin(8, 80));
        AddEachKind(log);
        log.Add(records);
        log.Add(records);
        log.Add(new ImportRecords(7, 3, [new(6, 0, Utf8("gap"), default, 6, 1)]));
        log.Add(new ImportLeases(7, [new(9, 60)]));
        log.Add(new ImportFinish(7, 5, default));
        log.Add(new ImportFinish(7, 4, default));
        log.Add(new LeaseRevokeCommand(9));
        log.Add(new ImportBegin(7, 70));
    }

    /// <summary>Pins which kinds pass in the present state. Alarms are left out, because they would change that state.</summary>
    private static void AddEachKind(GoldenLog log)
    {
        foreach (Command command in Kinds.Of(typeof(Command)).Cast<Command>().Where(one => one is not AlarmCommand))
        {
            log.Add(command);
        }
    }
}
