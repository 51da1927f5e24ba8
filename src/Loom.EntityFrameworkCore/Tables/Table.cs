using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>A table of a model, as a map. It belongs to no database, because EF Core shares plans between databases.</summary>
internal sealed class Table
{
    /// <summary>The annotation of an entity type with the names of the columns that it has given up.</summary>
    public const string RemovedColumnsAnnotation = "Loom:RemovedColumns";

    /// <summary>Follows the name of a column in that of the index of the rows which its backfill has not reached.</summary>
    public const string Unfilled = "_unfilled";

    private static readonly ConditionalWeakTable<ITable, Table> All = [];

    private readonly Dictionary<string, TableColumn> byName;
    private readonly List<TableIndex> indexes = [];
    private readonly ITable? source;

    /// <summary>Creates a table from its stored shape, for a writer whose model lacks it or some of its rules.</summary>
    public Table(string name, TableColumn[] columns, TableShape shape)
    {
        Name = name;
        Columns = columns;
        byName = Columns.ToDictionary(column => column.Name);
        Versions = [];
        indexes.Add(new(this, $"PK_{name}", Array.ConvertAll(shape.Key, one => byName[one]), definition: null, 0));
    }

    private Table(ITable source)
    {
        this.source = source;
        Name = MapNameOf(source);
        Columns = [.. source.Columns.Select((column, ordinal) => new TableColumn(column, ordinal))];
        byName = Columns.ToDictionary(column => column.Name);
        Versions = Array.FindAll(Columns, column => column.Default.Kind == DefaultKind.RowVersion);
        indexes.Add(new(this, source.PrimaryKey!.Name, Own(source.PrimaryKey.Columns), definition: null, 0));
        foreach (IUniqueConstraint key in source.UniqueConstraints.Where(one => one != source.PrimaryKey))
        {
            AddIndex(key.Name, Own(key.Columns), isUnique: true);
        }

        foreach (ITableIndex index in source.Indexes)
        {
            AddIndex(index);
        }

        // A delete must find its children.
        foreach (IForeignKeyConstraint key in source.ForeignKeyConstraints)
        {
            if (FindIndexOn(Own(key.Columns)) is null)
            {
                AddIndex(key.Name, Own(key.Columns), isUnique: false);
            }
        }

        foreach (TableColumn column in Columns.Where(one => one.Backfill is not null))
        {
            AddIndex(column.Name + Unfilled, Key.Columns[..1], isUnique: false, column.IsUnfilled);
            UnfilledRows[column] = indexes[^1];
        }
    }

    public ITable Source => source ?? throw new InvalidOperationException($"{this} is a table of another model.");

    /// <summary>Whether it comes from a stored shape, and so has no <see cref="Source"/>.</summary>
    public bool IsOfShape => source is null;

    /// <summary>For each column with a backfill, the index of the rows that have no value for it.</summary>
    public Dictionary<TableColumn, TableIndex> UnfilledRows { get; } = [];

    /// <summary>The name of its map, without that of the database.</summary>
    public string Name { get; }

    public TableColumn[] Columns { get; }

    /// <summary>The columns that each write of a row gives another value.</summary>
    public TableColumn[] Versions { get; }

    /// <summary>Its primary key, and then its indexes.</summary>
    public IReadOnlyList<TableIndex> Indexes => indexes;

    public TableIndex Key => indexes[0];

    /// <summary>Its foreign keys.</summary>
    public Reference[] Parents
    {
        get => field ??= [.. Source.ForeignKeyConstraints.Select(Describe)];
        set;
    }

    /// <summary>The foreign keys that refer to it.</summary>
    public Reference[] Children
    {
        get => field ??= [.. Source.ReferencingForeignKeyConstraints.Select(Describe)];
        set;
    }

    /// <summary>The columns, and the paths inside JSON, that its entities have given up.</summary>
    public IEnumerable<string> RemovedColumns =>
        Source.EntityTypeMappings.SelectMany(one =>
            one.TypeBase[RemovedColumnsAnnotation] is string names ? names.Split('\n') : []
        );

    public TableColumn this[string name] => byName[name];

    public static Table Of(ITableBase source) =>
        source is ITable { PrimaryKey: not null } table
            ? All.GetValue(table, static one => new(one))
            : throw new NotSupportedException(
                $"'{source.Name}' is a view or has no key, and Loom stores only tables with a primary key. Give it a key, or write the view as a LINQ query."
            );

    /// <summary>Returns the tables of a model that Loom can store.</summary>
    public static Table[] AllOf(IModel model) =>
        [
            .. Microsoft
                .EntityFrameworkCore.RelationalModelExtensions.GetRelationalModel(model)
                .Tables.Where(one => one.PrimaryKey is not null)
                .Select(Of),
        ];

    /// <summary>Returns the key or an index that has all rows, and starts with these columns.</summary>
    public TableIndex? FindIndexOn(TableColumn[] columns) =>
        indexes.Find(index => !index.IsFiltered && index.Columns.AsSpan().StartsWith(columns));

    public TableColumn? Find(string name) => byName.GetValueOrDefault(name);

    /// <summary>Adds an index of the store to a table that comes from a shape.</summary>
    public TableIndex Adopt(IndexDefinition definition, TableColumn[] columns)
    {
        indexes.Add(new(this, definition.Name, columns, definition, indexes.Count));
        return indexes[^1];
    }

    public override string ToString() => source?.Name ?? Name;

    /// <summary>Escapes what a map's name must not have, as a URL does. This is a stored format.</summary>
    private static string MapNameOf(ITable table)
    {
        string name = (table.Schema is null ? table.Name : $"{table.Schema}.{table.Name}")
            .Replace("%", "%25", StringComparison.Ordinal)
            .Replace("/", "%2F", StringComparison.Ordinal);
        return MapKeys.IsName(new MapKeys(name).Name) ? name : $"%{(int)name[0]:X2}{name[1..]}";
    }

    private static Reference Describe(IForeignKeyConstraint key)
    {
        Table child = Of(key.Table);
        Table parent = Of(key.PrincipalTable);
        TableColumn[] from = child.Own(key.Columns);
        TableColumn[] to = parent.Own(key.PrincipalColumns);
        TableIndex parentIndex = parent.indexes.First(one =>
            one is { IsUnique: true, IsFiltered: false } && one.Columns.SequenceEqual(to)
        );
        return new(key.Name, from, child.FindIndexOn(from)!, parentIndex, key.OnDeleteAction);
    }

    private TableColumn[] Own(IReadOnlyList<IColumn> columns) => [.. columns.Select(column => byName[column.Name])];

    private void AddIndex(ITableIndex index)
    {
        TableColumn[] columns = Own(index.Columns);

        // The validator lets only a plain index on JSON pass, which changes no result.
        if (Array.Exists(columns, column => column.IsJson))
        {
            return;
        }

        // A filter changes a result only in a unique index. Queries get an index that has all rows.
        Term? filter = index is { IsUnique: true, Filter: { } sql } ? ParseFilter(index.Name, sql, columns) : null;

        // The rows that wait for a backfill all read the same default, which must not count as a duplicate.
        foreach (
            TableColumn column in columns.Where(one =>
                index.IsUnique && one is { Backfill: not null, Missing: not null }
            )
        )
        {
            Term isFilled = new(TermKind.Not, column.IsUnfilled);
            filter = filter is null ? isFilled : new(TermKind.And, filter, isFilled);
        }

        AddIndex(index.Name, columns, index.IsUnique, filter);
        if (filter is not null && FindIndexOn(columns) is null)
        {
            AddIndex($"{index.Name}_all", columns, isUnique: false);
        }
    }

    private Term? ParseFilter(string index, string sql, TableColumn[] columns)
    {
        try
        {
            return IndexFilter.Parse(sql, Columns, columns);
        }
        catch (FormatException fault)
        {
            throw new NotSupportedException(
                $"Loom cannot compute the filter {sql} of the unique index {index}, because {fault.Message}. Compare columns with literals or with NULL, and join those tests with AND, OR and NOT. For any other condition, keep its result in a bool column.",
                fault
            );
        }
    }

    private void AddIndex(string name, TableColumn[] columns, bool isUnique, Term? filter = null) =>
        indexes.Add(new(this, name, columns, TableIndex.Define(name, columns, isUnique, filter), indexes.Count));
}

/// <summary>A foreign key.</summary>
/// <param name="Name">The name of the constraint.</param>
/// <param name="Columns">Its columns in the child.</param>
/// <param name="ChildIndex">An index of the child that starts with those columns.</param>
/// <param name="ParentIndex">The primary or alternate key to which it refers.</param>
/// <param name="OnDelete">What the delete of a parent does to its children.</param>
internal sealed record Reference(
    string Name,
    TableColumn[] Columns,
    TableIndex ChildIndex,
    TableIndex ParentIndex,
    ReferentialAction OnDelete
)
{
    public Table Child => ChildIndex.Table;

    public Table Parent => ParentIndex.Table;

    /// <summary>Its rule in words, which is the same in each model that has it.</summary>
    public string Rule => RuleOf(Columns.Select(one => one.Name), Parent.Name);

    /// <summary>This is a stored format.</summary>
    public static string RuleOf(IEnumerable<string> columns, string parent) =>
        $"{string.Join(", ", columns)} refers to a row of {parent}";
}
