using System.Text;
using Loom.Core.Model;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>A way to reach the rows of a table in order: its primary key, or one of the store's indexes.</summary>
/// <remarks>
/// A position is the place of a row in that order. For the key it is the row's id, and for an index it is the indexed
/// value, a zero and the id (<see cref="MapKeys"/>).
/// </remarks>
internal sealed class TableIndex
{
    public TableIndex(Table table, string name, TableColumn[] columns, IndexDefinition? definition, int ordinal)
    {
        Table = table;
        Name = name;
        Columns = columns;
        Definition = definition;
        Ordinal = ordinal;
        Id = definition?.Id ?? "";
        MapKeys keys = new(table.Name);
        Prefix = definition is null ? keys.Record([]) : keys.EntryPrefix(Id);
    }

    public Table Table { get; }

    /// <summary>Its name in the model.</summary>
    public string Name { get; }

    public TableColumn[] Columns { get; }

    /// <summary>Its definition in the store's catalog, or null for the primary key.</summary>
    public IndexDefinition? Definition { get; }

    public string Id { get; }

    /// <summary>Its place in <see cref="Table.Indexes"/>.</summary>
    public int Ordinal { get; }

    /// <summary>What stands between the name of a database and a position, in a request to the store.</summary>
    public byte[] Prefix { get; }

    public bool IsKey => Definition is null;

    /// <summary>The column of each part of a position. The entries of one value lie in the order of their ids.</summary>
    public TableColumn[] PositionColumns => IsKey ? Columns : [.. Columns, .. Table.Key.Columns];

    public bool IsUnique => Definition?.IsUnique ?? true;

    /// <summary>Whether it lacks the rows that do not pass a filter, so that no query may use it.</summary>
    public bool IsFiltered => Definition?.Selector.Where is not null;

    /// <summary>Returns whether a column has the order of queries here. Keys hold text by its bytes instead.</summary>
    public bool Orders(TableColumn column) => CanOrder(column) && (!IsKey || column.Form != KeyForms.String);

    /// <summary>Returns whether an index on a column has the order of queries.</summary>
    public static bool CanOrder(TableColumn column) => column.Form != KeyForms.String || column.Type == typeof(string);

    /// <summary>Encodes the values of its first columns.</summary>
    public byte[] Encode(ReadOnlySpan<object?> values)
    {
        byte[] all = values.IsEmpty ? [] : Columns[0].Encode(values[0], !IsKey);
        for (int i = 1; i < values.Length; i++)
        {
            all = [.. all, 0, .. Columns[i].Encode(values[i], !IsKey)];
        }

        return all;
    }

    /// <summary>Returns the positions of the rows that have these values in its first columns, but not a whole primary key.</summary>
    public PositionRange RangeOf(ReadOnlySpan<object?> values) =>
        values.IsEmpty ? PositionRange.All : PositionRange.Under(Encode(values));

    /// <summary>Returns the position of a row, or null if the filter leaves it out.</summary>
    public byte[]? PositionOf(TableRow row) =>
        IsKey ? row.Id.ToArray()
        : ValueOf(row) is { } value ? [.. value.Span, 0, .. row.Id.Span]
        : null;

    /// <summary>Returns the value that the store computes for a row in this index, or null if the filter leaves it out.</summary>
    public ReadOnlyMemory<byte>? ValueOf(TableRow row)
    {
        Evaluator evaluator = new();
        evaluator.Load(row.Id, row.Json);
        if (new SelectorRun(evaluator).ValuesOf(Definition!.Selector) is [var only])
        {
            return only;
        }

        return null;
    }

    public override string ToString() => $"{Name} ({string.Join(", ", Columns.Select(one => one.Name))})";

    /// <summary>Defines an index. Its name in the catalog may differ from that in the model, which has fewer rules.</summary>
    public static IndexDefinition Define(string name, TableColumn[] columns, bool isUnique, Term? filter)
    {
        const int MaxNameChars = 100;
        string allowed = new StringBuilder(name).Replace('/', '_').Replace('.', '_').ToString();
        return new(
            string.Concat(allowed.EnumerateRunes().Take(MaxNameChars / (Ascii.IsValid(allowed) ? 1 : 2))),
            string.Join(", ", columns.Select(one => one.Form)),
            isUnique,
            new([.. columns.Select(one => one.Term)], Where: filter)
        );
    }
}

/// <summary>The positions from <paramref name="Start"/> up to, but not including, <paramref name="End"/>.</summary>
internal readonly record struct PositionRange(byte[] Start, byte[] End)
{
    /// <summary>All positions. They are UTF-8, which has no byte FF.</summary>
    public static PositionRange All { get; } = new([], [0xFF]);

    public bool IsEmpty => Start.AsSpan().SequenceCompareTo(End) >= 0;

    /// <summary>Returns the positions that go on behind a value and the separator.</summary>
    public static PositionRange Under(ReadOnlySpan<byte> value) => new([.. value, 0], [.. value, 1]);

    /// <summary>Returns the part that a scan has read when it has arrived at a position.</summary>
    public PositionRange Through(ReadOnlySpan<byte> position, bool isDescending) =>
        isDescending ? this with { Start = position.ToArray() } : this with { End = [.. position, 0] };

    public bool Contains(ReadOnlySpan<byte> position) =>
        position.SequenceCompareTo(Start) >= 0 && position.SequenceCompareTo(End) < 0;
}
