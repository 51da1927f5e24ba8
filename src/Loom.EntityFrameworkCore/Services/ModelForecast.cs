using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Schema;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Serves <c>LoomTestStore.CheckShapesAsync</c> for a context. It assumes that each stored table has rows.</summary>
internal sealed class ModelForecast(ICurrentDbContext current, IRelationalConnection connection) : ITableModel
{
    public async Task<TableForecast> CompareAsync(
        IReadOnlyDictionary<string, SavedMap> production,
        CancellationToken ct
    )
    {
        DbContext context = current.Context;
        string name = context.GetType().Name;
        LoomDatabase database = ((ContextConnection)connection).Loom.Session.Database;
        string prefix = database.Name + "/";
        Dictionary<string, MapShape> shapes = production
            .Where(one => one.Key.StartsWith(prefix, StringComparison.Ordinal) && one.Value.Shape?.Table is not null)
            .ToDictionary(one => one.Key[prefix.Length..], one => one.Value.Shape!);

        // These throw for a backfill that cannot be translated, and for a row of HasData without a constant key.
        _ = await Backfill.AllOfAsync(context, ct).ConfigureAwait(false);
        _ = SeedRow.AllOf(context);
        Table[] tables = Table.AllOf(context.Model);
        Table[] newTables = Array.FindAll(tables, one => !shapes.ContainsKey(one.Name));
        return new(
            tables.ToDictionary(
                one => prefix + one.Name,
                one => one.Indexes.Skip(1).Select(index => index.Definition!).ToArray()
            ),
            [
                .. from table in newTables
                where production.ContainsKey(prefix + table.Name)
                select TableDefinition.NoTable(prefix + table.Name),
                .. new ModelChange(context.Model, name, shapes, hasRows: _ => true).Refusals(newTables),
            ],
            [.. tables.Except(newTables).SelectMany(RulesOf)]
        );

        // Old rows read the default of a new column, which keeps any rule but a foreign key or a unique index.
        IEnumerable<string> RulesOf(Table table)
        {
            MemberShape[] stored = TableChange.MembersOf(shapes[table.Name]);
            IEnumerable<string> rules =
                from rule in new TableChange(table, name, shapes[table.Name]).NewRules
                where rule.BindsNewColumns || rule.Columns.Any(column => stored.Any(one => one.Name == column.Name))
                select rule.Name;
            IEnumerable<string> uniques =
                from index in table.Indexes.Skip(1)
                where index.IsUnique && !production[prefix + table.Name].Indexes.ContainsKey(index.Id)
                select $"{index.Name} is unique";
            return rules.Concat(uniques).Select(rule => $"{prefix}{table.Name}: {rule}");
        }
    }
}
