using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>The rows of <c>HasData</c>, which a new target has already. The source may have changed or deleted them.</summary>
internal sealed class TargetSeeds
{
    private readonly CopyEnd target;
    private readonly InsertDataOperation[] seeds;

    // The same rows from a second build of the model. A value that differs, such as a new Guid, cannot be compared.
    private readonly InsertDataOperation[] twins;

    public TargetSeeds(CopyEnd target)
    {
        this.target = target;
        DbContext context = target.Context;
        seeds = InsertsOf(context.GetService<IDesignTimeModel>().Model);
#pragma warning disable EF1001 // EF Core's own migrator does the same. The package is pinned to one major version.
        twins =
            seeds.Length > 0 && context.GetService<IModelSource>() is ModelSource models
                ? InsertsOf(models.CreateModel(context, context.GetService<ModelCreationDependencies>(), true))
                : seeds;
#pragma warning restore EF1001
    }

    /// <summary>Returns the stored rows of a table that are still as <c>HasData</c> gave them.</summary>
    public async Task<List<object?[]>> FindAsync(TableCopy table)
    {
        Dictionary<string, (object?[] Row, int[] Given)> own = RowsOf(table, seeds);
        Dictionary<string, (object?[] Row, int[] Given)> again = RowsOf(table, twins);
        List<object?[]> stored = await target
            .FindAsync(table.To, [.. own.Values.Select(seed => seed.Row)])
            .ConfigureAwait(false);
        return stored.FindAll(row =>
            own.TryGetValue(table.KeyOf(row), out (object?[] Row, int[] Given) seed)
            && again.TryGetValue(table.KeyOf(row), out (object?[] Row, int[] Given) twin)
            && table.Matches(row, seed.Row, seed.Given.Where(i => table.Matches(twin.Row, seed.Row, [i])))
        );
    }

    private static Dictionary<string, (object?[] Row, int[] Given)> RowsOf(
        TableCopy table,
        InsertDataOperation[] inserts
    )
    {
        Dictionary<string, (object?[], int[])> rows = [];
        foreach (
            InsertDataOperation insert in inserts.Where(one =>
                one.Table == table.Target.Name && one.Schema == table.Target.Schema
            )
        )
        {
            int[] places = Array.ConvertAll(table.To, column => Array.IndexOf(insert.Columns, column.Name));
            int[] given = [.. Enumerable.Range(0, places.Length).Where(i => places[i] >= 0)];
            for (int number = 0; number < insert.Values.GetLength(0); number++)
            {
                object?[] row = new object?[places.Length];
                foreach (int i in given)
                {
                    row[i] = table.Columns[i].Fit(insert.Values[number, places[i]]);
                }

                rows[table.KeyOf(row)] = (row, given);
            }
        }

        return rows;
    }

    private InsertDataOperation[] InsertsOf(IModel design) =>
        [
            .. target
                .Context.GetService<IMigrationsModelDiffer>()
                .GetDifferences(null, design.GetRelationalModel())
                .OfType<InsertDataOperation>(),
        ];
}
