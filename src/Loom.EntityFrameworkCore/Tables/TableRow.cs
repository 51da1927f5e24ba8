using System.Buffers;
using System.Text.Json;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>One version of a row. It finds a column in its JSON when that is first read.</summary>
/// <param name="table">Its table.</param>
/// <param name="id">Its primary key, as the end of its record's key.</param>
/// <param name="stored">Its JSON.</param>
/// <param name="revision">The revision that wrote it, or <see cref="Uncommitted"/>.</param>
internal sealed class TableRow(Table table, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored, long revision)
    : IHasWeight
{
    public const long Uncommitted = long.MaxValue;

    private readonly Scalar json = Scalar.OfJson(stored);

    // Where each column's JSON starts and ends, for the members that have been walked so far. No value starts at 0.
    private (int Start, int Length)[]? places;
    private int walked;
    private int nextOrdinal;

    public Table Table => table;

    public ReadOnlyMemory<byte> Id => id;

    public ReadOnlyMemory<byte> Json => stored;

    public long Revision => revision;

    public long Bytes => 200 + id.Length + stored.Length + (8L * table.Columns.Length);

    public object? this[TableColumn column] => TryFind(column, out Scalar value) ? column.Read(value) : column.Missing;

    /// <summary>Creates a row. A column that the values lack is null.</summary>
    /// <exception cref="LoomDbException">A value does not fit its column.</exception>
    public static TableRow Create(Table table, IReadOnlyDictionary<TableColumn, object?> values)
    {
        object?[] fitted = Array.ConvertAll(table.Columns, column =>
            column.Limits.Fit(values.GetValueOrDefault(column))
        );
        ArrayBufferWriter<byte> buffer = new(256);
        using (Utf8JsonWriter writer = new(buffer, StoredJson.WriterOptions))
        {
            writer.WriteStartObject();
            foreach (TableColumn column in table.Columns)
            {
                Write(writer, column, fitted[column.Ordinal]);
            }

            writer.WriteEndObject();
        }

        byte[] id = table.Key.Encode(Array.ConvertAll(table.Key.Columns, column => fitted[column.Ordinal]));
        return new(table, id, buffer.WrittenSpan.ToArray(), Uncommitted);
    }

    /// <summary>Returns whether the row stores a column, which it does not if it is older than that.</summary>
    public bool Has(TableColumn column) => TryFind(column, out _);

    public object?[] ValuesOf(TableColumn[] columns) => Array.ConvertAll(columns, column => this[column]);

    /// <summary>Returns the row with some columns changed. All other members stay, also those that this model lacks.</summary>
    /// <exception cref="LoomDbException">A value does not fit its column.</exception>
    public TableRow With(IReadOnlyDictionary<TableColumn, object?> values)
    {
        ArrayBufferWriter<byte> buffer = new(stored.Length + 512);
        using (Utf8JsonWriter writer = new(buffer, StoredJson.WriterOptions))
        {
            writer.WriteStartObject();
            int ordinal = 0;
            for (JsonItems items = new(json); items.MoveNext(); )
            {
                JsonItem member = items.Current;
                if (ColumnOf(member, ref ordinal) is { } column && values.TryGetValue(column, out object? value))
                {
                    Write(writer, column, column.Limits.Fit(value));
                }
                else
                {
                    writer.WritePropertyName(StoredScalars.ReadText(member.NameIn(json)).Bytes);
                    writer.WriteRawValue(
                        json.Bytes.Slice(member.ValueStart, member.ValueLength),
                        skipInputValidation: true
                    );
                }
            }

            foreach ((TableColumn column, object? value) in values)
            {
                if (!TryFind(column, out _))
                {
                    Write(writer, column, column.Limits.Fit(value));
                }
            }

            writer.WriteEndObject();
        }

        return new(table, id, buffer.WrittenSpan.ToArray(), Uncommitted);
    }

    private static void Write(Utf8JsonWriter writer, TableColumn column, object? value)
    {
        writer.WritePropertyName(column.Name);
        if (column.IsJson && value is string document)
        {
            writer.WriteRawValue(document);
        }
        else
        {
            StoredJson.Write(writer, value);
        }
    }

    private bool TryFind(TableColumn column, out Scalar value)
    {
        places ??= new (int, int)[table.Columns.Length];
        if (places[column.Ordinal].Start == 0)
        {
            for (JsonItems items = new(json, walked); places[column.Ordinal].Start == 0 && items.MoveNext(); )
            {
                walked = items.Position;
                if (ColumnOf(items.Current, ref nextOrdinal) is { } found)
                {
                    places[found.Ordinal] = (items.Current.ValueStart, items.Current.ValueLength);
                }
            }
        }

        (int start, int length) = places[column.Ordinal];
        value = start == 0 || json.Bytes[start] == 'n' ? Scalar.Null : json.Slice(ScalarKind.Json, start, length);
        return start != 0;
    }

    /// <summary>Finds the column of a member. Rows mostly have the order of the model, so the search starts behind the last.</summary>
    private TableColumn? ColumnOf(in JsonItem member, ref int next)
    {
        TableColumn[] columns = table.Columns;
        for (int i = 0; i < columns.Length; i++)
        {
            TableColumn column = columns[next + i < columns.Length ? next + i : next + i - columns.Length];
            if (member.IsNamedBy(column.Member, json))
            {
                next = column.Ordinal + 1;
                return column;
            }
        }

        return null;
    }
}
