using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>The scripts of the golden logs for indexes and shapes. The hash of a record covers its indexed values.</summary>
internal static class GoldenIndexes
{
    private static readonly MapKeys Map = new("m");
    private static readonly Term Record = new(TermKind.Record);
    private static readonly Term Element = new(TermKind.Element);

    public static void Lifetime(GoldenLog log)
    {
        IndexDefinition index = new("tags", KeyForms.String, IsUnique: true, new([RawIndexes.Tag], Record));
        PutOperation relying = Put("m/r/4", """["d"]""") with { RequiredIndexes = PackedParts.Write([Utf8(index.Id)]) };
        log.Add(
            Put("m/r/1", """["a"]"""),
            Put("m/r/2", """["b"]"""),
            Put("m/r/3", "no JSON"),
            Put("m/r/8", """["z"]""")
        );
        log.Add(relying);
        log.Add(IndexOperation.Define(Map, index));
        log.Add(relying);
        log.Add(Change(IndexAction.Build) with { Records = Map.Records });
        log.Add(Delete("m/r/3"));
        log.Add(relying);
        log.Add(Put("m/r/5", """["a"]"""));
        log.Add(Put("m/r/1", """["b"]"""), Put("m/r/2", """["a"]"""));
        log.Add(Put("m/r/5", "no JSON"));
        log.Add(Put("m/r/5", $"[\"{new string('x', 70_000)}\"]"));
        log.Add(new PutCommand(Put("m/r/5", """["e"]""")) { Budget = new(WorkBudget.DefaultBytes, MaxStateBytes: 1) });
        log.Add(new DeleteOperation(Map.AllFillKeys));
        for (int offset = 0; offset <= 1; offset++)
        {
            Test(new(Map.Entries(index.Id), CompareTarget.Count, CompareOperator.Equal, 4 + offset));
            Test(new(Map.Entries(index.Id), CompareTarget.Mod, CompareOperator.Less, log.Revision + offset));
        }

        // After a compaction, a condition must not rely on the birth of an entry below it.
        log.Add(Put("other"));
        log.Add(new CompactCommand(log.Revision));
        Test(new(Map.Entries(index.Id), CompareTarget.Mod, CompareOperator.Less, log.Revision));
        for (int note = 0; note < 8; note++)
        {
            log.Add(Change(IndexAction.NoteUse));
        }

        log.Add(Change(IndexAction.NoteVerified) with { Version = 3 });
        log.Add(IndexOperation.Problem(Map, index.Id, "a problem"));
        log.Add(Change(IndexAction.NoteVerified) with { Version = 2 });
        log.Add(Change(IndexAction.Drop));
        log.Add(Change(IndexAction.Sweep));
        log.Add(Put("m/r/5", "no JSON"));

        IndexOperation Change(IndexAction action) => IndexOperation.Of(action, Map, index.Id);

        void Test(Compare condition) =>
            log.Add(new TransactionCommand(new([condition with { Source = RangeSource.Index }], [Delete("none")], [])));
    }

    public static void FullCatalog(GoldenLog log)
    {
        log.Add([.. Enumerable.Range(0, Catalog.MaxIndexesOfMap).Select(i => RawIndexes.OfTags("m", $"x{i}"))]);
        log.Add(RawIndexes.OfTags("m", "more"));
        log.Add(new TransactionCommand(StoredShape.Replace(Map, default, Utf8("first"))));
        log.Add(new TransactionCommand(StoredShape.Replace(Map, default, Utf8("stale"))));
        log.Add(new TransactionCommand(StoredShape.Replace(Map, Utf8("first"), Utf8("second"))));
        FillShare(log);
    }

    /// <summary>Lets shapes grow until the store's own share of the catalog has less than 64 bytes left.</summary>
    public static void FillShare(GoldenLog log)
    {
        MapKeys[] maps = [.. Enumerable.Range(0, 48).Select(i => new MapKeys($"full{i}"))];
        log.Add([.. maps.SelectMany(map => StoredShape.Replace(map, default, new byte[1]).Success)]);
        int bytes = StoredShape.MaxBytes;
        foreach (MapKeys map in maps)
        {
            while (bytes >= 64 && !TryGrow(map))
            {
                bytes /= 2;
            }
        }

        bool TryGrow(MapKeys map)
        {
            log.Add(new TransactionCommand(StoredShape.Replace(map, new byte[1], new byte[bytes])));
            return log.State.Catalog.ShapeOf(map.Name).Shape.Length > 1;
        }
    }

    /// <summary>Gives each form of a value and each kind of term a map, and puts the same records into all of them.</summary>
    public static void Selectors(GoldenLog log)
    {
        string[] values =
        [
            "null",
            "true",
            "-1",
            "1.50",
            "1e400",
            "\"m\"",
            "\" Éßİz \"",
            "\"2026-01-31\"",
            "\"2026-01-31T01:02:03.5+02:00\"",
            "\"01:02:03\"",
            "\"0f8fad5b-d9cb-469f-a165-70867728950e\"",
            "[\"a\"]",
            "[1,2,4]",
            "{\"A\":\"7\"}",
        ];
        foreach ((int map, Term term) in Terms().Index())
        {
            log.Add(RawIndexes.OfTags($"m{map}", "x", term));
            foreach (string value in values)
            {
                log.Add(Put($"m{map}/r/1", $"[{value}]"));
            }
        }
    }

    /// <summary>Returns terms over one element of a record. Together they use each kind of term.</summary>
    public static Term[] Terms() => [.. Reads(), .. OfTexts(), .. OfNumbers(), .. OfTimes(), .. Loops()];

    private static Term[] Reads()
    {
        Dictionary<string, decimal> numbers = new() { ["m"] = 3 };
        return
        [
            .. typeof(KeyForms).GetFields().Select(form => Read(Element, (string)form.GetValue(null)!)),
            Read(Element, KeyForms.Integer) with
            {
                Numbers = numbers,
            },
            new(TermKind.KnownFlags, Element) { Numbers = numbers },
            new(TermKind.EnumName, Element),
            new(TermKind.Key) { Form = KeyForms.String },
            new(TermKind.Column),
            Read(Read(Element), KeyForms.Integer),
            new(TermKind.Equal, Element, Term.Of(Scalar.OfJson(Utf8("1.50")))),
            new(TermKind.Length, new Term(TermKind.Item, Term.Of(Scalar.Of("[[]]")))),
            Read(Term.Of(Scalar.OfJson(Utf8("\"open")))),
            Read(Element, "no form"),
            Element,
            new(TermKind.Convert, Read(Element, KeyForms.Decimal)) { Form = KeyForms.Decimal },
            new(TermKind.Less, Element, Term.Of(Scalar.OfJson(Utf8("1.50")))),
            new(TermKind.BitAnd, Read(Element, KeyForms.Decimal), Read(Element, KeyForms.Decimal)),
            new(TermKind.Add, Read(Element), Read(Element)),
            new(TermKind.TimePart, Read(Element)) { Name = "Year" },
            Read(new(TermKind.Member, Element) { Name = "a", IgnoresCase = true }),
            Read(new(TermKind.Member, Element) { Name = "a", Value = Scalar.OfJson(Utf8("\"default\"")) }),
            Read(new(TermKind.RequiredMember, Element) { Name = "a" }),
            Read(new(TermKind.Item, Element)),
            new(TermKind.Length, Element),
            new(TermKind.Not, new Term(TermKind.In, Element) { Values = [Scalar.Null] }),
        ];
    }

    private static Term[] OfTexts()
    {
        Term text = Read(Element);
        Term constant = Term.Of(Scalar.Of("m"));
        Term less = new(TermKind.Less, text, constant);
        Term atMost = new(TermKind.LessOrEqual, text, constant);
        TermKind[] ofOne = [TermKind.Length, TermKind.Lower, TermKind.Upper, TermKind.Trim];
        TermKind[] ofTwo =
        [
            TermKind.CompareOrdinal,
            TermKind.Contains,
            TermKind.StartsWith,
            TermKind.EndsWith,
            TermKind.IndexOf,
            TermKind.Concat,
        ];
        return
        [
            .. ofOne.Select(kind => new Term(kind, text)),
            .. ofTwo.Select(kind => new Term(kind, text, Term.Of(Scalar.Of("1")))),
            new(TermKind.Substring, text, Integer(1), Integer(3)),
            new(TermKind.Replace, text, Term.Of(Scalar.Of("a")), Term.Of(Scalar.Of("bb"))),
            new(TermKind.In, text) { Values = [Scalar.Of("m"), Scalar.Null] },
            new(TermKind.And, less, atMost),
            new(TermKind.Or, less, atMost),
            new(
                TermKind.If,
                new(TermKind.Equal, text, constant),
                new(TermKind.Upper, text),
                new(TermKind.Coalesce, text, constant)
            ),
        ];
    }

    private static Term[] OfNumbers()
    {
        Term integer = Read(Element, KeyForms.Integer);
        Term exact = Read(Element, KeyForms.Decimal);
        TermKind[] operators =
        [
            TermKind.Add,
            TermKind.Subtract,
            TermKind.Multiply,
            TermKind.Divide,
            TermKind.Remainder,
        ];
        return
        [
            .. operators.Select(kind => new Term(kind, exact, Term.Of(Scalar.Of(0.7m))) { Form = KeyForms.Decimal }),
            new(TermKind.Divide, Read(Element, KeyForms.Double), Term.Of(Scalar.Of(7.0))) { Form = KeyForms.Float },
            Byte(new(TermKind.Multiply, integer, Integer(300))),
            Byte(new(TermKind.Divide, integer, Integer(0))),
            Byte(new(TermKind.BitAnd, integer, Integer(6))),
            Byte(new(TermKind.BitOr, integer, Integer(6))),
            Byte(new(TermKind.Convert, exact)),
            new(TermKind.Convert, exact) { Form = KeyForms.Double },
        ];

        static Term Byte(Term term) => term with { Form = KeyForms.Integer, Bits = 8, IsUnsigned = true };
    }

    private static Term[] OfTimes()
    {
        Term time = Read(Element, KeyForms.Time);
        Term year = new(TermKind.TimePart, time) { Name = "Year" };
        return
        [
            year,
            new(TermKind.TimePart, time) { Name = "Date" },
            new(TermKind.TimePart, Read(Element, KeyForms.Duration)) { Name = "TotalHours" },
            new(TermKind.Add, time, Term.Of(Scalar.Of(TimeSpan.FromHours(23)))),
            new(TermKind.AddMonths, time, Integer(1)),
            new(TermKind.NewDate, year, Integer(2), Integer(28)) { Form = KeyForms.Date },
        ];
    }

    private static Term[] Loops()
    {
        Term number = Read(new(TermKind.Element) { Position = 1 }, KeyForms.Integer);
        Term isLarge = new(TermKind.Less, Integer(1), number);
        Term name = Read(new(TermKind.ElementName) { Position = 1 });
        return
        [
            .. Enum.GetValues<TermKind>()
                .Where(kind => kind >= TermKind.Any)
                .Select(kind => new Term(kind, Element, isLarge, number)
                {
                    Position = 1,
                    Form = kind == TermKind.Average ? KeyForms.Double : KeyForms.Integer,
                }),
            new(TermKind.First, Element, Term.True, name) { Position = 1, Form = KeyForms.String },
        ];
    }

    private static Term Read(Term json, string form = KeyForms.String) => new(TermKind.Read, json) { Form = form };

    private static Term Integer(long value) => Term.Of(Scalar.Of(value));
}
