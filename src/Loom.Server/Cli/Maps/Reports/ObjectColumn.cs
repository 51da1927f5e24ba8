using System.Text;
using System.Text.Json;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>A column of objects, which is a STRUCT in DuckDB. For a whole record, its members are the table's columns.</summary>
/// <param name="path">The place in the record, for notes.</param>
/// <param name="members">The members that the shape knows. Any others are left out.</param>
/// <param name="isOpen">Whether a class writes further members on purpose, as with <c>[JsonExtensionData]</c>.</param>
internal sealed class ObjectColumn(string path, ObjectMember[] members, bool isOpen) : Column(path)
{
    public IEnumerable<NamedColumn> Members => members.Select(member => member.Column);

    protected override string OwnSqlType =>
        $"STRUCT({string.Join(", ", Members.Select(one => $"{Sql.Name(one.Name)} {one.Values.SqlType}"))})";

    protected override IEnumerable<string> OwnNotes
    {
        get
        {
            IEnumerable<string> notes = members.SelectMany(member => member.Notes);
            return isOpen ? notes.Append($"the extension data of {Path} is left out") : notes;
        }
    }

    /// <summary>Writes the members of an object into the JSON object that the writer has open.</summary>
    public void WriteMembers(Utf8JsonWriter writer, JsonElement owner)
    {
        foreach (ObjectMember member in members)
        {
            member.Write(writer, owner);
        }
    }

    protected override bool TryWrite(Utf8JsonWriter writer, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            return false;
        }

        writer.WriteStartObject();
        WriteMembers(writer, value);
        writer.WriteEndObject();
        return true;
    }
}

/// <summary>A column with the name that it has in the table's file and in SQL.</summary>
internal sealed record NamedColumn(string Name, Column Values);

/// <summary>One member of an <see cref="ObjectColumn"/>. An object that lacks it gets the default from the shape.</summary>
internal sealed class ObjectMember(MemberShape shape, string path, NamedColumn column)
{
    private readonly byte[] storedName = Encoding.UTF8.GetBytes(shape.Name);
    private readonly JsonElement? defaultValue = DefaultValues.Parse(shape.Default);
    private long unknownValues;

    public NamedColumn Column => column;

    public IEnumerable<string> Notes =>
        unknownValues == 0
            ? column.Values.Notes
            : column.Values.Notes.Append(
                $"{path} is NULL in {unknownValues} places that lack it, because the shape knows no default"
            );

    public void Write(Utf8JsonWriter writer, JsonElement owner)
    {
        writer.WritePropertyName(column.Name);
        if (owner.TryGetProperty(storedName, out JsonElement stored))
        {
            column.Values.Write(writer, stored);
        }
        else if (defaultValue is { } known)
        {
            column.Values.Write(writer, known);
        }
        else
        {
            unknownValues++;
            writer.WriteNullValue();
        }
    }
}
