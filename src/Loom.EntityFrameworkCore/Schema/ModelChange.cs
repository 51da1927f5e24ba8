using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Compares a model with the shapes of a database. It reads no store, so a test can give it the shapes of production.</summary>
/// <param name="model">The model.</param>
/// <param name="context">The name of its context class.</param>
/// <param name="shapes">The stored shapes, by the names of their tables.</param>
/// <param name="hasRows">Returns whether the table with a name has rows.</param>
internal sealed class ModelChange(
    IModel model,
    string context,
    IReadOnlyDictionary<string, MapShape> shapes,
    Func<string, bool> hasRows
)
{
    /// <summary>Returns the reasons why the model must not use the database, as far as the shapes tell.</summary>
    /// <param name="newTables">The tables of the model that are not stored yet.</param>
    public string[] Refusals(Table[] newTables)
    {
        TableChange[] changes =
        [
            .. from table in Table.AllOf(model)
            where shapes.ContainsKey(table.Name)
            select new TableChange(table, context, shapes[table.Name]),
        ];
        Table[] grown = [.. newTables.Union(changes.Where(one => one.Added is not null).Select(one => one.Table))];

        // A renamed table also breaks the foreign keys to it, and the advice for those would delete good rows.
        return new LostTables(model, context, shapes, hasRows).Refusals(newTables, grown).ToArray() is [_, ..] lost
            ? lost
            : [.. changes.SelectMany(one => one.Refusals(newTables, grown, hasRows(one.Table.Name)))];
    }
}
