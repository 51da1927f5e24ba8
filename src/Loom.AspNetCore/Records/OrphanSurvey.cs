using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>
/// Describes a foreign key that some rows break, for the doctor. It names no row, because it goes into bug reports. Only
/// add fields to it, as to <c>MemberReport</c>.
/// </summary>
internal sealed record OrphanReport
{
    public string Table { get; set; } = "";

    public string ForeignKey { get; set; } = "";

    public string Parent { get; set; } = "";

    /// <summary>How many of the checked rows refer to a row that does not exist.</summary>
    public long Orphans { get; set; }

    public long Checked { get; set; }
}

/// <summary>Finds the rows of EF Core's tables whose parent is missing, in one replica. That needs no quorum.</summary>
/// <remarks>
/// The foreign keys share one budget equally. So the survey reads only the first rows of a large table, and says nothing
/// about an alternate key whose table does not fit into the share.
/// </remarks>
internal static class OrphanSurvey
{
    private const int MaxForeignKeys = 1000;
    private const long MaxBytes = 64 << 20;

    /// <summary>The least that a row is charged. So the survey checks at most 65,536 rows, in half of its budget.</summary>
    private const int MinRowBytes = 512;

    public static async Task<List<OrphanReport>> OfAsync(ILoomStore store, CancellationToken token)
    {
        List<OrphanReport> reports = [];
        try
        {
            RangeResult shapes = await store.RangeAsync(StoredShape.Query(KeyRange.All), ReadConsistency.Local, token);
            ForeignKey[] all = [.. ForeignKey.Between(ForeignKey.TablesIn(shapes)).Take(MaxForeignKeys)];
            foreach (ForeignKey key in all)
            {
                if (
                    await CheckAsync(store, key, shapes.Revision, MaxBytes / all.Length, token) is
                    { Orphans: > 0 } report
                )
                {
                    reports.Add(report);
                }
            }
        }
        catch (LoomException error)
        {
            // The replica cannot be read. Do not fail the report, because its other findings say why.
            store.DroppedErrors.Note(error, "inspect the foreign keys");
        }

        return reports;
    }

    private static async Task<OrphanReport?> CheckAsync(
        ILoomStore store,
        ForeignKey key,
        Revision at,
        long share,
        CancellationToken token
    )
    {
        long spent = 0;
        List<byte[]?> values = [];
        await foreach (KeyValue row in ForeignKey.RowsAsync(store, key.Child, at, token))
        {
            values.Add(key.ValueInChild(row.Value));
            if (Charge(row) >= share / 2)
            {
                break;
            }
        }

        Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>? parents = await key.FindParentsAsync(
            store,
            values.OfType<byte[]>(),
            at,
            row => Charge(row) <= share,
            token
        );
        return parents is null
            ? null
            : new()
            {
                Table = KeyText.Of(key.Child.Name),
                ForeignKey = key.Name,
                Parent = KeyText.Of(key.Parent.Name),
                Orphans = values.Count(value => value is not null && !parents.ContainsKey(value)),
                Checked = values.Count,
            };

        long Charge(KeyValue row) => spent += Math.Max(MinRowBytes, row.Value.Length);
    }
}
