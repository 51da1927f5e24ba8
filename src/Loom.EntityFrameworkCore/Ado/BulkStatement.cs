using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Planning;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>One <c>ExecuteUpdate</c> or <c>ExecuteDelete</c>.</summary>
/// <param name="plan">Its plan.</param>
/// <param name="arguments">The values of its parameters.</param>
/// <param name="targets">The ids of the only rows that it may change, or null to search the table.</param>
internal sealed class BulkStatement(Plan plan, object?[] arguments, IReadOnlyList<ReadOnlyMemory<byte>>? targets = null)
    : Statement
{
    private IReadOnlyList<ReadOnlyMemory<byte>> lastFound = [];

    public override bool Searches => !plan.ReadsOneRow;

    public override void KeepRows() => targets = lastFound;

    public override int Run(Workspace workspace)
    {
        // All new values are computed before the first write, from the old rows.
        OrderedDictionary<KeyRange, object?[]> found = [];
        foreach (object?[] values in plan.Rows(workspace.View(isProtected: plan.ReadsOneRow), arguments, targets))
        {
            if (values[0] is TableRow row && found.TryAdd(KeyRange.Single(row.Id), values))
            {
                workspace.Stored.Meter.Hold(Values.Weigh(values));
            }

            if (found.Count > Workspace.MaxRows)
            {
                throw DbErrors.TooLarge();
            }
        }

        // The order of the keys is the order of the locks, so two such statements never deadlock.
        foreach ((_, object?[] values) in found.OrderBy(one => one.Key.Start, Core.Model.ByteOrder.Instance))
        {
            if (plan.Setters is { } setters)
            {
                _ = workspace.Update(
                    (TableRow)values[0]!,
                    setters
                        .Index()
                        .DistinctBy(one => one.Item)
                        .ToDictionary(one => one.Item, one => values[one.Index + 1])
                );
            }
            else
            {
                workspace.Delete((TableRow)values[0]!);
            }
        }

        workspace.Settle();
        lastFound = [.. found.Keys.Select(key => key.Start)];
        return found.Count;
    }
}
