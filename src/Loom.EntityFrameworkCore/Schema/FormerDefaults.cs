using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Writes the present default of some columns into the rows that lack them, before a model gives those another.</summary>
/// <remarks>No row reads differently afterwards. So any number of servers can do it, and a crash only repeats the scan.</remarks>
internal static class FormerDefaults
{
    /// <param name="database">The database.</param>
    /// <param name="name">The name of the table.</param>
    /// <param name="stored">Its stored shape, which has the present defaults.</param>
    /// <param name="columns">The names of the columns.</param>
    /// <param name="limits">The limits of each step.</param>
    public static async Task StoreAsync(
        LoomDatabase database,
        string name,
        MapShape stored,
        string[] columns,
        CommandLimits limits
    )
    {
        // The table of the shape changes no row version, and needs none of the new model's indexes.
        Table table = ShapeTables.Build(new Dictionary<string, MapShape> { [name] = stored }, _ => [])[name];
        WriteSteps steps = new(new(database) { Redefine = _ => throw DbErrors.Changed() }, limits);
        for (PositionRange? rest = PositionRange.All; rest is { } range; )
        {
            RangeQuery query = database.QueryOf(table.Key, range) with
            {
                Limit = steps.MaxRows,
                KeysOnly = true,
                SkipsCount = true,
            };
            RangeResult page = await database
                .Store.RangeAsync(query, ReadConsistency.Local, limits.Token)
                .ConfigureAwait(false);
            ReadOnlyMemory<byte>[] ids = [.. page.KeyValues.Select(pair => database.PositionOf(table.Key, pair.Key))];
            if (
                await steps
                    .TryCommitAsync(ids.Length, new SimpleStatement(workspace => Store(workspace, ids)))
                    .ConfigureAwait(false)
                is not null
            )
            {
                rest = page.HasMore ? range with { Start = [.. ids[^1].Span, 0] } : null;
            }
        }

        int Store(Workspace workspace, ReadOnlyMemory<byte>[] ids)
        {
            // Only the rows that it changes become conditions, so writers of the others do not disturb it.
            RowView rows = workspace.View(isProtected: false);
            foreach (TableRow row in ids.Select(id => rows.Get(table, id)).OfType<TableRow>())
            {
                if (columns.Select(one => table[one]).Where(one => !row.Has(one)).ToArray() is [_, ..] missing)
                {
                    _ = workspace.Update(row, missing.ToDictionary(one => one, one => one.Missing));
                }
            }

            return workspace.Changes.Count;
        }
    }
}
