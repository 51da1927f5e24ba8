using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.TestSupport;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>The script of the golden log for the steps of a build that carry their values.</summary>
internal static class GoldenFillSteps
{
    private const int LineHeaderBytes = 14;

    private static readonly MapKeys Map = new("m");
    private static readonly IndexOperation Define = IndexOperation.Define(
        Map,
        new("tags", KeyForms.String, IsUnique: true, new([RawIndexes.Tag], new(TermKind.Record)))
    );

    public static void Steps(GoldenLog log)
    {
        log.Add(Put("m/r/1", """["a","b"]"""), Put("m/r/2", """["b"]"""), Put("m/r/3", "no JSON"), Put("m/r/4", "[]"));
        log.Add(Put("m/r/5", """["e"]"""), Put("m/r/6", """["f"]"""), Put("m/r/7", """["g"]"""));
        log.Add(Define);
        IndexOperation first = Next(log, records: 2);
        IndexOperation all = Next(log, records: 100);
        Refused(log, first, all);

        // The lines of a changed, a deleted and an indexed record are left over.
        log.Add(Put("m/r/5", """["changed"]"""), Delete("m/r/6"), Put("m/r/55", """["new"]"""));
        log.Add(Define with { Action = IndexAction.IndexRecord, Text = default, Records = KeyRange.Single("m/r/7") });
        log.Add(all with { Records = new(Utf8("m/r/3"), Utf8("m/r/5")) });
        log.Add(first);
        log.Add(first);
        log.Add(all);
        log.Add(all);

        // The changed record is older than the second definition, and has no line.
        log.Add(Define with { Action = IndexAction.Drop });
        log.Add(all);
        log.Add(Define);
        log.Add(all);
        log.Add(Next(log, records: 100));
        log.Add(Put("m/r/1", """["z"]"""), Delete("m/r/3"));
        AtTheLimits(log);
    }

    private static void Refused(GoldenLog log, IndexOperation first, IndexOperation all)
    {
        byte[] repeated = first.Text.ToArray();
        int valueBytes = sizeof(ushort) + repeated[LineHeaderBytes];
        repeated.AsSpan(LineHeaderBytes, valueBytes).CopyTo(repeated.AsSpan(LineHeaderBytes + valueBytes));
        log.Add(first with { Text = repeated });
        foreach (int bytes in (int[])[0, LineHeaderBytes - 1, LineHeaderBytes + 1, LineHeaderBytes + 2])
        {
            log.Add(first with { Text = first.Text[..bytes] });
        }

        log.Add(first with { Records = all.Records });
        log.Add(first with { Records = KeyRange.Single("m/r/1") });
        log.Add(first with { Records = Map.Whole });
        log.Add(
            new TransactionCommand(new([], [first], [])) { Budget = new(WorkBudget.DefaultBytes, MaxStateBytes: 1) }
        );
        log.Add(new TransactionCommand(new([], [first], [])) { Budget = new(Bytes: 4000) });
    }

    private static void AtTheLimits(GoldenLog log)
    {
        log.Add(Define with { Action = IndexAction.Drop });
        log.Add(Delete("m/"));

        // Each index can hold the value of the first record, but its tail cannot hold both.
        log.Add(
            Put("m/r/1", $"[\"{new string('x', 33_000)}\"]"),
            Put("m/r/2".PadRight(OperationLimits.MaxKeyBytes - 8), """["a"]""")
        );
        foreach (string name in (string[])["one", "two"])
        {
            log.Add(RawIndexes.OfTags("m", name));
            log.Add(Next(log, records: 1));
        }

        log.Add(Next(log, records: 1));
    }

    private static IndexOperation Next(GoldenLog log, int records) =>
        BuildSteps.WithValues(log.State.Catalog.All[^1], log.State, records, scan: null);
}
