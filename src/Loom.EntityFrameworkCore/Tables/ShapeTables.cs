using Loom.Core.Model;
using Loom.Core.Shapes;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Builds tables from their stored shapes, so that a model can keep the rules of tables and columns that it lacks.</summary>
internal static class ShapeTables
{
    /// <summary>The version of the map under which a table's shape has its columns.</summary>
    public const int Version = 1;

    /// <param name="shapes">The shapes of all tables of a database, by the names of those.</param>
    /// <param name="indexesOf">Returns the indexes that the store has for a table.</param>
    public static Dictionary<string, Table> Build(
        IReadOnlyDictionary<string, MapShape> shapes,
        Func<Table, StoredIndex[]> indexesOf
    )
    {
        Dictionary<string, Table> tables = shapes.ToDictionary(one => one.Key, one => TableOf(one.Key, one.Value));
        Reference[] references =
        [
            .. from child in tables.Values
            from key in shapes[child.Name].Table!.References ?? []
            let parent = tables.GetValueOrDefault(key.Parent)
            where parent is not null && key.ParentColumns.All(name => parent.Find(name) is not null)
            let columns = Array.ConvertAll(key.Columns, name => child[name])
            select new Reference(
                key.Name,
                columns,
                IndexOn(child, columns, isExact: false),
                IndexOn(parent, Array.ConvertAll(key.ParentColumns, name => parent[name]), isExact: true),
                Enum.TryParse(key.OnDelete, out ReferentialAction action) ? action : ReferentialAction.Restrict
            ),
        ];
        foreach (Table table in tables.Values)
        {
            table.Parents = Array.FindAll(references, one => one.Child == table);
            table.Children = Array.FindAll(references, one => one.Parent == table);
        }

        return tables;

        // If the store has no such index, a read of it scans the table.
        TableIndex IndexOn(Table table, TableColumn[] columns, bool isExact)
        {
            if (table.Indexes.FirstOrDefault(one => Serves(one.Columns)) is { } known)
            {
                return known;
            }

            IndexDefinition found = indexesOf(table)
                .OrderByDescending(one => one.IsBuilt)
                .Select(one => one.Definition)
                .FirstOrDefault(one => one.Selector.Where is null && Serves(ColumnsOf(table, one)))
                ?? TableIndex.Define(columns[0].Name, columns, isUnique: false, filter: null);
            return table.Adopt(found, ColumnsOf(table, found));

            bool Serves(TableColumn[] indexed) =>
                isExact ? indexed.SequenceEqual(columns) : indexed.AsSpan().StartsWith(columns);
        }
    }

    /// <summary>Returns the columns of an index, or none if it reads one in another form than the table has now.</summary>
    private static TableColumn[] ColumnsOf(Table table, IndexDefinition index)
    {
        TableColumn[] columns =
        [
            .. from part in index.Selector.Parts
            let column = part.Operands is [{ Name: { } name }] ? table.Find(name) : null
            where column is not null && column.Form == part.Form
            select column,
        ];
        return columns.Length == index.Selector.Parts.Length ? columns : [];
    }

    private static Table TableOf(string name, MapShape shape)
    {
        TypeShape[] types = shape.Versions[Version].Types;
        return new(name, [.. types[0].Members!.Select(ColumnOf)], shape.Table!);

        // A column only gets wider, so its last form reads all values. That of JSON is no type of .NET.
        TableColumn ColumnOf(MemberShape member, int ordinal)
        {
            string form = types[member.Type!.Value].Forms.Select(one => one.TrimEnd('?')).Distinct().Last();
            return new(name, member, ordinal, typeof(int).Assembly.GetType($"System.{form}"));
        }
    }
}
