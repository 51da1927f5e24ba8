using System.Text.Json;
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
    private static readonly IndexTerm Record = new(TermKind.Record);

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

        log.Add(Change(IndexAction.NoteUse));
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
        for (int i = 0; i < Catalog.MaxBytes / StoredShape.MaxBytes; i++)
        {
            log.Add(new TransactionCommand(StoredShape.Replace(new($"m{i}"), default, new byte[StoredShape.MaxBytes])));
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
            "{\"A\":\"7\"}",
        ];
        foreach ((int map, IndexTerm term) in Terms().Index())
        {
            log.Add(RawIndexes.OfTags($"m{map}", "x", term));
            foreach (string value in values)
            {
                log.Add(Put($"m{map}/r/1", $"[{value}]"));
            }
        }
    }

    private static IndexTerm[] Terms()
    {
        IndexTerm element = new(TermKind.Element);
        IndexTerm text = RawIndexes.Tag;
        IndexTerm constant = Text(new(TermKind.Constant) { Value = JsonElement.Parse("\"m\"") });
        IndexTerm less = new(TermKind.Less, text, constant);
        IndexTerm atMost = new(TermKind.LessOrEqual, text, constant);
        return
        [
            .. typeof(KeyForms).GetFields().Select(form => text with { Form = (string?)form.GetValue(null) }),
            text with
            {
                Form = KeyForms.Integer,
                Numbers = new Dictionary<string, decimal> { ["m"] = 3 },
            },
            new(TermKind.Key) { Form = KeyForms.String },
            Text(new(TermKind.Member, element) { Name = "a", IgnoresCase = true }),
            Text(new(TermKind.Member, element) { Name = "a", Value = JsonElement.Parse("\"default\"") }),
            Text(new(TermKind.RequiredMember, element) { Name = "a" }),
            Text(new(TermKind.Item, element)),
            new(TermKind.Length, element),
            new(TermKind.Length, text),
            new(TermKind.Lower, text),
            new(TermKind.Upper, text),
            new(TermKind.Trim, text),
            new(TermKind.Not, new IndexTerm(TermKind.IsNull, element)),
            new(TermKind.And, less, atMost),
            new(TermKind.Or, less, atMost),
            new(
                TermKind.If,
                new(TermKind.Equal, text, constant),
                new(TermKind.Upper, text),
                new(TermKind.Coalesce, text, constant)
            ),
        ];

        static IndexTerm Text(IndexTerm json) => new(TermKind.Read, json) { Form = KeyForms.String };
    }
}
