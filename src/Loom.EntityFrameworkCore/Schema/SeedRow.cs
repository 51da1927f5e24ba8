using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>A row of <c>HasData</c>.</summary>
/// <param name="Table">Its table.</param>
/// <param name="Given">The columns that it gives, with their stored values.</param>
internal sealed record SeedRow(Table Table, Dictionary<TableColumn, object?> Given)
{
    /// <summary>The columns that get another value whenever the model is built, such as the present time. Their first value stays.</summary>
    public TableColumn[] Varying { get; private init; } = [];

    private object?[] Key => [Table.Name, .. Table.Key.Columns.Select(one => Given.GetValueOrDefault(one))];

    /// <summary>Returns the rows of a context's model. It builds that model twice, to find the values that vary.</summary>
    /// <exception cref="LoomDbException">A key varies, so each start would add the row again.</exception>
    public static List<SeedRow> AllOf(DbContext context)
    {
        // Only the model that EF Core builds for migrations has the rows.
        IModel design = context.GetService<IDesignTimeModel>().Model;
        if (!design.GetEntityTypes().Any(one => one.GetSeedData().Any()))
        {
            return [];
        }

#pragma warning disable EF1001 // EF Core's own migrator does the same. The package is pinned to one major version.
        IModel again = ((ModelSource)context.GetService<IModelSource>()).CreateModel(
            context,
            context.GetService<ModelCreationDependencies>(),
            designTime: true
        );
#pragma warning restore EF1001
        Dictionary<object, SeedRow> twins = Read(context, again)
            .ToDictionary(object (one) => one.Key, ValueEquality.Instance);
        return [.. Read(context, design).Select(one => one.ComparedWith(twins.GetValueOrDefault(one.Key)))];
    }

    public TableRow ToRow() =>
        TableRow.Create(
            Table,
            Table.Columns.ToDictionary(one => one, one => Given.GetValueOrDefault(one, one.Missing))
        );

    private static IEnumerable<SeedRow> Read(DbContext context, IModel design) =>
        from insert in context
            .GetService<IMigrationsModelDiffer>()
            .GetDifferences(null, design.GetRelationalModel())
            .OfType<InsertDataOperation>()
        let table = Table.Of(context.Model.GetRelationalModel().FindTable(insert.Table, insert.Schema)!)
        from row in Enumerable.Range(0, insert.Values.GetLength(0))
        select new SeedRow(
            table,
            insert
                .Columns.Index()
                .ToDictionary(one => table[one.Item], one => Values.ToStored(null, insert.Values[row, one.Index]))
        );

    private SeedRow ComparedWith(SeedRow? twin) =>
        twin is null
            ? throw TableDefinition.Mismatch([
                $"A row of HasData for {Table} gets another key whenever the model is built, as from Guid.NewGuid() or new IdentityRole(name). Each start would add it again. Give it a constant key.",
            ])
            : this with
            {
                Varying =
                [
                    .. Given.Keys.Where(one => !ValueEquality.Same(Given[one], twin.Given.GetValueOrDefault(one))),
                ],
            };
}
