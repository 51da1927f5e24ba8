using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// The scripts of the golden logs for rules that differ only where two features meet, or for input that is nearly right.
/// The other scripts run the same lines, but would not notice that one of them has become stricter or more lenient.
/// </summary>
internal static class GoldenCombinations
{
    private const long Run = 7;
    private static readonly MapKeys Map = new("m");
    private static readonly Term Record = new(TermKind.Record);

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts =>
        [
            ("nearly-right-values", NearlyRightValues),
            ("nearly-right-counters", NearlyRightCounters),
            ("members-of-records", MembersOfRecords),
            ("required-indexes", RequiredIndexes),
            ("owners-of-indexes", OwnersOfIndexes),
            ("groups-without-effect", GroupsWithoutEffect),
            ("import-over-rights", ImportOverRights),
        ];

    /// <summary>Puts values of each form with one character left out or added, which a more lenient parser would accept.</summary>
    private static void NearlyRightValues(GoldenLog log)
    {
        const string Added = " 0:.,-+TZe{";
        Random random = new(1);
        GoldenValues values = new(random);
        foreach (string form in typeof(KeyForms).GetFields().Select(field => (string)field.GetValue(null)!))
        {
            string map = $"m{log.Entries.Count}";
            log.Add(RawIndexes.OfTags(map, "x", new(TermKind.Read, new Term(TermKind.Element)) { Form = form }));
            foreach (string text in (string[])["1:2:3.5", "1:02", "1", "2027-1-2", "2027-01-02 03:04:05", "True"])
            {
                log.Add(Put($"{map}/r/1", $"[\"{text}\"]"));
            }

            for (int i = 0; i < 40; i++)
            {
                string text = values.Of(form).Trim('"');
                int at = random.Next(text.Length + 1);
                text =
                    i % 2 == 0 && at < text.Length
                        ? text.Remove(at, 1)
                        : text.Insert(at, $"{Added[random.Next(Added.Length)]}");
                log.Add(Put($"{map}/r/1", $"[\"{text}\"]"));
            }
        }
    }

    private static void NearlyRightCounters(GoldenLog log)
    {
        foreach (
            string text in (string[])
                ["1.0", "1,000", "1e3", "+1", "1-", " 1", "1 ", "\n1", "01", "-0", "0x1", "(1)", "\"1\"", "١"]
        )
        {
            log.Add(Put("n", text));
            log.Add(Put("n", "1") with { Adds = true });
            log.Add(Put("n", "1"));
            log.Add(Put("n", text) with { Adds = true });
        }
    }

    /// <summary>Tries each way to name a member, in each part of a selector, on each way to write that member.</summary>
    private static void MembersOfRecords(GoldenLog log)
    {
        string[] records =
        [
            "{}",
            "{\n\t\"b\" :\t[ 1 ,\r2 ] ,\r\n\t\"a\": \"1\"\r\n}",
            """{"A":"2","Ü":"3"}""",
            """{"\u0061":"4","\u00FC":"5"}""",
            """{"a":"6","a":"7","A":"8","ü":"9","Ü":"10"}""",
            """{"b":{"a":"11"},"c":"\"a\":","a":null}""",
            """{"a":["1"],"ü":["1","1"]}""",
        ];
        Term one = Term.Of(Scalar.Of("1"));
        IEnumerable<Term> members =
            from kind in (TermKind[])[TermKind.Member, TermKind.RequiredMember]
            from name in (string[])["a", "ü"]
            from ignoresCase in (bool[])[false, true]
            select new Term(kind, Record) { Name = name, IgnoresCase = ignoresCase };
        foreach (Term member in members)
        {
            Try(new([Text(member)]));
            Try(new([one], Each: member));
            Try(new([one]) { Where = new(TermKind.Equal, Text(member), one) });
        }

        void Try(IndexSelector selector)
        {
            string map = $"m{log.Entries.Count}";
            log.Add(IndexOperation.Define(new(map), new("x", KeyForms.String, IsUnique: false, selector)));
            Array.ForEach(records, record => log.Add(Put($"{map}/r/1", record)));
        }
    }

    /// <summary>Only the put that requires a unique index is stopped by a default that records share.</summary>
    private static void RequiredIndexes(GoldenLog log)
    {
        Term member = new(TermKind.Member, Record) { Name = "a", Value = Scalar.OfJson(Utf8("\"default\"")) };
        IndexDefinition index = new("u", KeyForms.String, IsUnique: true, new([Text(member)]));
        ReadOnlyMemory<byte>[] requirements =
        [
            default,
            PackedParts.Write([Utf8(index.Id)]),
            PackedParts.Write([Utf8("other")]),
        ];
        log.Add(IndexOperation.Define(Map, index));
        log.Add(Put("m/r/1", "{}"));
        foreach (
            (ReadOnlyMemory<byte> ofDefault, ReadOnlyMemory<byte> ofOwn) in requirements.SelectMany(
                _ => requirements,
                (first, second) => (first, second)
            )
        )
        {
            int id = log.Entries.Count;
            log.Add(
                Put($"m/r/d{id}", "{}") with
                {
                    RequiredIndexes = ofDefault,
                },
                Put($"m/r/o{id}", $$"""{"a":"{{id}}"}""") with
                {
                    RequiredIndexes = ofOwn,
                }
            );
        }
    }

    private static void OwnersOfIndexes(GoldenLog log)
    {
        // A dropped index that still has fill keys does not count against the limit of its map.
        IndexOperation first = RawIndexes.OfTags("m", "x0");
        log.Add([.. Enumerable.Range(0, 1025).Select(id => Put($"m/r/{id}", "[\"a\"]"))]);
        log.Add([.. Enumerable.Range(0, Catalog.MaxIndexesOfMap).Select(i => RawIndexes.OfTags("m", $"x{i}"))]);
        log.Add(first with { Action = IndexAction.Build, Text = default, Records = Map.Records });
        log.Add(first with { Action = IndexAction.Drop, Text = default });
        log.Add(RawIndexes.OfTags("m", "next"));
        log.Add(RawIndexes.OfTags("m", "more"));

        // A note counts against the share of the index's owner, whoever writes it.
        IndexOperation ofBob = RawIndexes.OfTags("n", "x");
        log.Add(new TransactionCommand(new([], [ofBob], [])) { Caller = new("bob", 1) });
        GoldenIndexes.FillShare(log);
        log.Add(ofBob with { Action = IndexAction.NoteProblem, Text = new byte[1000] });
        IndexOperation ofStore = RawIndexes.OfTags("m", "x1") with
        {
            Action = IndexAction.NoteProblem,
            Text = new byte[1000],
        };
        log.Add(new TransactionCommand(new([], [ofStore], [])) { Caller = new("bob", 1) });
    }

    private static void GroupsWithoutEffect(GoldenLog log)
    {
        IEnumerable<Compare> conditions =
            from target in (CompareTarget[])
                [CompareTarget.Mod, CompareTarget.Create, CompareTarget.Version, CompareTarget.Count]
            from comparison in (CompareOperator[])[CompareOperator.Equal, CompareOperator.Less]
            from number in (long[])[0, 1]
            select new Compare(KeyRange.Single("absent"), target, comparison, number);
        foreach (Compare condition in conditions)
        {
            Transaction deletes = new([condition], [new DeleteOperation(condition.Range)], []);
            Transaction puts = new([], [Put("a")], []);
            log.Add(new TransactionCommand(TransactionGroup.Of([deletes, puts])));
            log.Add(new TransactionCommand(TransactionGroup.Of([puts, deletes])));
        }
    }

    private static void ImportOverRights(GoldenLog log)
    {
        Command[] setup =
        [
            new UserAddCommand("root", default, false),
            new UserRoleCommand(true, "root", "root"),
            new UserAddCommand("ann", default, false),
            new RoleCommand(true, "role"),
            new UserRoleCommand(true, "ann", "role"),
            new AuthSwitchCommand(true),
        ];
        Array.ForEach(setup, log.Add);
        PutAsAnn();

        // An imported role changes the rights of a user who is not imported.
        AuthRole role = new("role", [new(PermissionKind.Write, KeyRange.Single("k"))]);
        log.Add(new ImportBegin(Run, 70));
        log.Add(new ImportLeases(Run, [new(9, 60)]));

        // A lease that was imported by itself outlives its keys.
        log.Add(new ImportRecords(Run, 0, [new(2, 0, Utf8("a"), default, Create: 2, Version: 1, Lease: 9)]));
        log.Add(new ImportRecords(Run, 0, [new(3, 0, Utf8("a"))]));
        log.Add(new ImportFinish(Run, log.Revision, new AuthState(false, 3, 0, [], [role]).Encode()));
        PutAsAnn();
        log.Add(Put("b") with { Lease = new(9) });

        void PutAsAnn() => log.Add(new PutCommand(Put("k")) { Caller = new("ann", log.AuthRevision) });
    }

    private static Term Text(Term json) => new(TermKind.Read, json) { Form = KeyForms.String };
}
