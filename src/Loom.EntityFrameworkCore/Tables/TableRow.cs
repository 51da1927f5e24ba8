using System.Buffers;
using System.Diagnostics;
using System.Text.Json;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>One version of a row. It finds a column in its JSON when that is first read.</summary>
/// <remarks>A scan lends one such object for all its rows. Whoever needs a lent row after the next one must copy it.</remarks>
internal sealed class TableRow : IHasWeight
{
    public const long Uncommitted = long.MaxValue;

    private static readonly byte[] NoColumns = [.. "{}"u8];

    private readonly Table table;
    private Scalar json;

    // Where the JSON of each column lies that has been found so far. No value starts at 0.
    private (int Start, int Length)[]? places;

    // The end of the last value that was found, or 0.
    private int behindLast;
    private bool isWalked;

    /// <param name="table">Its table.</param>
    /// <param name="id">Its primary key, as the end of its record's key.</param>
    /// <param name="stored">Its JSON.</param>
    /// <param name="revision">The revision that wrote it, or <see cref="Uncommitted"/>.</param>
    public TableRow(Table table, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored, long revision)
    {
        this.table = table;
        Assign(id, stored, revision);
    }

    /// <summary>Creates the object in which a scan lends its rows.</summary>
    public TableRow(Table table)
    {
        this.table = table;
        IsLent = true;
    }

    public Table Table => table;

    public ReadOnlyMemory<byte> Id { get; private set; }

    public ReadOnlyMemory<byte> Json { get; private set; }

    public long Revision { get; private set; }

    public bool IsLent { get; }

    public long Bytes => 200 + Id.Length + Json.Length + (8L * table.Columns.Length);

    public object? this[TableColumn column] => TryFind(column, out Scalar value) ? column.Read(value) : column.Missing;

    /// <summary>Creates a row that has only some columns, for a query that reads no others.</summary>
    public static TableRow OfValues(Table table, TableColumn[] columns, ReadOnlySpan<object?> values)
    {
        if (values.IsEmpty)
        {
            return new(table, default, NoColumns, 0);
        }

        ArrayBufferWriter<byte> buffer = new(64);
        buffer.Write("{"u8);
        for (int i = 0; i < values.Length; i++)
        {
            buffer.Write(columns[i].JsonStart.AsSpan(i == 0 ? 1 : 0));
            buffer.Write(columns[i].JsonOf(values[i]));
        }

        buffer.Write("}"u8);
        return new(table, default, buffer.WrittenMemory, 0);
    }

    /// <summary>Makes this lent object stand for another row.</summary>
    public TableRow Lend(ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored, long revision)
    {
        Debug.Assert(IsLent, "Others may hold a row that is not lent.");
        Assign(id, stored, revision);
        places.AsSpan().Clear();
        behindLast = 0;
        isWalked = false;
        return this;
    }

    /// <summary>Returns the whole row as an object that stays valid.</summary>
    public TableRow Owned() => IsLent ? new(table, Id.ToArray(), Json.ToArray(), Revision) : this;

    /// <summary>Reads a column without creating an object. A text lies in the row, and is valid as long as that.</summary>
    public Scalar ScalarOf(TableColumn column) =>
        !TryFind(column, out Scalar value) ? StoredJson.ScalarOf(column.Missing)
        : value.IsNull ? value
        : StoredScalars.Read(column.Term, value);

    /// <summary>Returns the size of the JSON that <see cref="CopyTo"/> writes.</summary>
    public int SizeOf(ReadOnlySpan<TableColumn> columns)
    {
        if (columns.Length == table.Columns.Length)
        {
            return json.Length;
        }

        int bytes = 1;
        foreach (TableColumn column in columns)
        {
            bytes += Locate(column) is (not 0, int length) ? column.JsonStart.Length + length : 0;
        }

        return Math.Max(2, bytes);
    }

    /// <summary>Writes the JSON of a row that has only some columns. The target must have its exact size.</summary>
    public void CopyTo(Span<byte> target, ReadOnlySpan<TableColumn> columns)
    {
        if (columns.Length == table.Columns.Length)
        {
            json.Bytes.CopyTo(target);
            return;
        }

        Span<byte> rest = target;
        foreach (TableColumn column in columns)
        {
            if (Locate(column) is (not 0 and int start, int length))
            {
                column.JsonStart.CopyTo(rest);
                json.Bytes.Slice(start, length).CopyTo(rest[column.JsonStart.Length..]);
                rest = rest[(column.JsonStart.Length + length)..];
            }
        }

        target[0] = (byte)'{';
        target[^1] = (byte)'}';
    }

    /// <summary>Creates a row. A column that the values lack is null, unless the row is to be without it.</summary>
    /// <exception cref="LoomDbException">A value does not fit its column.</exception>
    public static TableRow Create(
        Table table,
        IReadOnlyDictionary<TableColumn, object?> values,
        TableColumn[]? without = null
    )
    {
        object?[] fitted = Array.ConvertAll(table.Columns, column =>
            without?.Contains(column) == true ? null : column.Limits.Fit(values.GetValueOrDefault(column))
        );
        ArrayBufferWriter<byte> buffer = new(256);
        using (Utf8JsonWriter writer = new(buffer, StoredJson.WriterOptions))
        {
            writer.WriteStartObject();
            foreach (TableColumn column in without is null ? table.Columns : table.Columns.Except(without))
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
        ArrayBufferWriter<byte> buffer = new(Json.Length + 512);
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
                    Copy(writer, member);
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

        return new(table, IsLent ? Id.ToArray() : Id, buffer.WrittenSpan.ToArray(), Uncommitted);
    }

    /// <summary>Returns the row as it would be if it were older than a column.</summary>
    public TableRow Without(TableColumn column)
    {
        ArrayBufferWriter<byte> buffer = new(Json.Length);
        using (Utf8JsonWriter writer = new(buffer, StoredJson.WriterOptions))
        {
            writer.WriteStartObject();
            for (JsonItems items = new(json); items.MoveNext(); )
            {
                if (!items.Current.IsNamedBy(column.Member, json))
                {
                    Copy(writer, items.Current);
                }
            }

            writer.WriteEndObject();
        }

        return new(table, Id, buffer.WrittenSpan.ToArray(), Uncommitted);
    }

    private void Copy(Utf8JsonWriter writer, in JsonItem member)
    {
        writer.WritePropertyName(StoredScalars.ReadText(member.NameIn(json)).Bytes);
        writer.WriteRawValue(json.Bytes.Slice(member.ValueStart, member.ValueLength), skipInputValidation: true);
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

    private void Assign(ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored, long revision)
    {
        Id = id;
        Json = stored;
        Revision = revision;
        json = Scalar.OfJson(stored);
    }

    private bool TryFind(TableColumn column, out Scalar value)
    {
        (int start, int length) = Locate(column);
        value = start == 0 || json.Bytes[start] == 'n' ? Scalar.Null : json.Slice(ScalarKind.Json, start, length);
        return start != 0;
    }

    /// <summary>Returns where the JSON of a column lies, or zeros if the row lacks it.</summary>
    private (int Start, int Length) Locate(TableColumn column)
    {
        places ??= new (int, int)[table.Columns.Length];
        ref (int Start, int Length) place = ref places[column.Ordinal];
        if (place.Start != 0 || isWalked)
        {
            return place;
        }

        ReadOnlySpan<byte> all = json.Bytes;
        if (Search(all, column.JsonStart) is > 0 and int start)
        {
            behindLast = JsonItems.EndOfValue(all, start);
            return place = (start, behindLast - start);
        }

        Walk(places);
        return place;
    }

    /// <summary>Finds a member without looking at the others. It returns where its value starts, or 0 if only a walk can tell.</summary>
    /// <remarks>A text escapes its quotes, so a name in quotes can only belong to the row, or to an object inside it.</remarks>
    private int Search(ReadOnlySpan<byte> all, ReadOnlySpan<byte> name)
    {
        // Mostly the member follows the last one. The first has a brace in the place of its comma.
        int at = behindLast;
        if (!all[(at + 1)..].StartsWith(name[1..]))
        {
            at = all[1..].StartsWith(name[1..]) ? 0 : all.IndexOf(name);
            if (at < 0 || all[1..(at + 1)].Contains((byte)'{'))
            {
                return 0;
            }
        }

        return all[at + name.Length] > ' ' ? at + name.Length : 0;
    }

    private void Walk((int Start, int Length)[] found)
    {
        int next = 0;
        for (JsonItems items = new(json); items.MoveNext(); )
        {
            if (ColumnOf(items.Current, ref next) is { } column)
            {
                found[column.Ordinal] = (items.Current.ValueStart, items.Current.ValueLength);
            }
        }

        isWalked = true;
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
