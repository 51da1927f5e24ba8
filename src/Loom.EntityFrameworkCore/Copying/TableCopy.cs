using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>A table of the source, and the table of the target that gets its rows.</summary>
/// <param name="columns">The columns that both have. The target's primary key comes first.</param>
internal sealed class TableCopy(ColumnCopy[] columns)
{
    // For each column that is set only after all inserts, the column whose value it has until then, or null for none.
    private readonly Dictionary<int, int?> postponed = [];

    public ColumnCopy[] Columns => columns;

    public IColumn[] From { get; } = Array.ConvertAll(columns, column => column.From);

    public IColumn[] To { get; } = Array.ConvertAll(columns, column => column.To);

    public ITable Source => From[0].Table;

    public ITable Target => To[0].Table;

    /// <summary>The number of rows in the source when the copy began.</summary>
    public long SourceRows { get; set; }

    /// <summary>The number of rows that the target has from an earlier call.</summary>
    public long EarlierRows { get; set; }

    public bool HasLinks => postponed.Count > 0;

    /// <summary>The columns that linking writes. A row version is among them, or the update would give it another value.</summary>
    public int[] Linked => [.. Enumerable.Range(0, To.Length).Where(i => postponed.ContainsKey(i) || IsVersion(To[i]))];

    /// <summary>Inserts a column as null, or with the value of another column, and sets it when all rows exist.</summary>
    public void Postpone(IColumn column, IColumn? standIn) =>
        postponed[Array.IndexOf(To, column)] = standIn is null ? null : Array.IndexOf(To, standIn);

    /// <summary>Turns a row of the source into the row that the target must have in the end.</summary>
    public object?[] Convert(object?[] row)
    {
        for (int i = 0; i < row.Length; i++)
        {
            row[i] = columns[i].Convert(row[i]);
        }

        return row;
    }

    /// <summary>Returns a row as it is inserted, when the rows to which it refers may not exist yet.</summary>
    public object?[] Unlinked(object?[] row)
    {
        object?[] unlinked = HasLinks ? [.. row] : row;
        foreach ((int column, int? standIn) in postponed)
        {
            unlinked[column] = row[column] is not null && standIn is { } other ? row[other] : null;
        }

        return unlinked;
    }

    public bool NeedsLink(object?[] row) => postponed.Keys.Any(column => row[column] is not null);

    public string KeyOf(object?[] row) =>
        Target.PrimaryKey!.Columns.Count is > 1 and int length
            ? ValueText.Join(columns.Take(length).Select((column, i) => column.TextOf(row[i])))
            : columns[0].TextOf(row[0]) ?? "";

    /// <summary>Returns whether a stored row is a given one, linked or not.</summary>
    /// <param name="stored">The row of the target.</param>
    /// <param name="row">The given row.</param>
    /// <param name="compared">The positions of the columns that count.</param>
    public bool Matches(object?[] stored, object?[] row, IEnumerable<int> compared)
    {
        object?[] unlinked = Unlinked(row);
        return compared.All(i => Has(row, i) || Has(unlinked, i));

        bool Has(object?[] given, int i) => columns[i].TextOf(stored[i]) == columns[i].TextOf(given[i]);
    }

    public override string ToString() => Source.SchemaQualifiedName;

    private static bool IsVersion(IColumn column) => column.PropertyMappings.Count > 0 && column.IsRowVersion;
}
