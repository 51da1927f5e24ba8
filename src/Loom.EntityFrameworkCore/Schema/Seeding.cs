using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Creates tables, together with their rows of <c>HasData</c>, in one commit.</summary>
/// <remarks>
/// Each such row is also kept as it was given. So a later model can add its new rows, and change the
/// columns that it changes, without undoing what the application has changed or deleted.
/// </remarks>
/// <param name="tables">All tables of the model.</param>
/// <param name="seeds">Their rows of <c>HasData</c>, with the columns that those give.</param>
internal sealed class Seeding(Table[] tables, List<SeedRow> seeds) : Statement
{
    private List<PutOperation> marks = [];
    private List<Compare> conditions = [];

    /// <summary>The replica must know each table that another server has created.</summary>
    public override bool Searches => true;

    /// <summary>The writes of the last run beside its rows, with their conditions.</summary>
    public Transaction Marks => new(conditions, marks, []);

    /// <returns>The number of tables that it creates.</returns>
    public override int Run(Workspace workspace)
    {
        workspace.KeepsOtherRules = false;
        marks = [];
        conditions = [];
        LoomDatabase database = workspace.Stored.Database;
        int created = 0;
        foreach (Table table in tables)
        {
            byte[] key = database.MapOf(table).Table;
            if (Read(workspace, key) is null)
            {
                created++;
                marks.Add(new(key, default));
            }
        }

        seeds.ForEach(one => Seed(workspace, one));

        workspace.Settle();
        return created;
    }

    private void Seed(Workspace workspace, SeedRow row)
    {
        (Table table, Dictionary<TableColumn, object?> given) = row;
        TableRow seed = row.ToRow();
        byte[] key = [.. workspace.Stored.Database.MapOf(table).Seeds.Start.Span, .. seed.Id.Span];
        TableRow? before = workspace.Stored.Read(new(KeyRange.Single(key))).KeyValues is [var kept]
            ? new(table, seed.Id, kept.Value, 0)
            : null;
        TableColumn[] changed =
        [
            .. given.Keys.Where(one =>
                before is null || (!row.Varying.Contains(one) && !ValueEquality.Same(before[one], seed[one]))
            ),
        ];
        if (changed.Length == 0)
        {
            return;
        }

        marks.Add(new(key, seed.Json));
        TableRow? present = workspace.Get(table, seed.Id);
        if (before is null && present is null)
        {
            workspace.Insert(
                TableRow.Create(
                    table,
                    table.Columns.ToDictionary(
                        one => one,
                        one => given.TryGetValue(one, out object? value) ? value : GeneratedFor(one)
                    )
                ),
                hasNewId: true
            );
        }
        else if (
            before is null
            && changed.Except(row.Varying).Any(one => !ValueEquality.Same(present![one], seed[one]))
        )
        {
            throw TableDefinition.Mismatch([
                $"A new row of HasData for {table} has the key of another stored row. Give it a key that no row has, such as a negative one.",
            ]);
        }
        else if (before is not null && present is not null)
        {
            _ = workspace.Update(
                present,
                changed
                    .Where(one => ValueEquality.Same(present[one], before[one]))
                    .ToDictionary(one => one, one => seed[one])
            );
        }
    }

    private static object? GeneratedFor(TableColumn column) =>
        column.Default.Kind == DefaultKind.Counter ? column.Missing : column.Default.Next(column.Type);

    private KeyValue? Read(Workspace workspace, byte[] key)
    {
        KeyValue? pair = workspace.Stored.Read(new(KeyRange.Single(key))).KeyValues is [var only] ? only : null;
        conditions.Add(
            new(KeyRange.Single(key), CompareTarget.Mod, CompareOperator.Equal, pair?.ModRevision.Number ?? 0)
        );
        return pair;
    }
}
