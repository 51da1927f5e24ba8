using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>The columns for the key of a record: <c>_key</c>, or <c>_key1</c>, <c>_key2</c> and so on for a tuple.</summary>
internal sealed class KeyColumns
{
    private readonly List<Part> parts = [];
    private readonly bool hasShape;

    /// <param name="key">The shape of the key. If it is null, the key is one text, as <c>loom map records</c> prints it.</param>
    /// <param name="names">The names of the table's columns. Those of the key are added.</param>
    /// <param name="scale">The scale of the export's decimals.</param>
    public KeyColumns(ValueShape? key, SqlNames names, SharedScale scale)
    {
        hasShape = key is not null;
        string[] forms = key?.Types[0].Forms[^1].Split(", ") ?? [KeyForms.String];
        for (int i = 0; i < forms.Length; i++)
        {
            string name = names.Take(forms.Length == 1 ? "_key" : $"_key{i + 1}");
            ScalarColumn values = EnumAt(key, i) is { } type
                ? ScalarColumns.OfEnum(type, name)
                : ScalarColumns.Of(ValueFormOf(forms[i]), name, scale);
            parts.Add(new(name, forms[i], values));
        }
    }

    public IEnumerable<NamedColumn> Columns => parts.Select(part => new NamedColumn(part.Name, part.Values));

    /// <summary>Writes a stored key, which has no prefix of its map, into the JSON object that the writer has open.</summary>
    /// <exception cref="FormatException">The key does not have the parts that the shape names.</exception>
    public void Write(Utf8JsonWriter writer, ReadOnlySpan<byte> id)
    {
        if (!hasShape)
        {
            writer.WriteString(parts[0].Name, RecordKeyText.Show(id));
            return;
        }

        string[] stored = KeyText.Strict.GetString(id).Split(KeyPart.Separator);
        if (stored.Length != parts.Count)
        {
            throw new FormatException($"its key has {stored.Length} parts, and not {parts.Count}");
        }

        for (int i = 0; i < stored.Length; i++)
        {
            writer.WritePropertyName(parts[i].Name);
            parts[i].Values.Write(writer, TextOf(parts[i].Form, stored[i]));
        }
    }

    /// <summary>Returns the enum that a part of the key is, or null if it is none.</summary>
    private static TypeShape? EnumAt(ValueShape? key, int index)
    {
        MemberShape? part = key?.Types[0].Members?.FirstOrDefault(one => one.Name == $"{index + 1}");
        TypeShape? type = part is null ? null : key!.Types[part.Type!.Value];
        return type?.Cases is null ? null : type;
    }

    /// <summary>A part of a key gets the column of the same type in a record, so that a report can join the two.</summary>
    private static string ValueFormOf(string keyForm) =>
        keyForm switch
        {
            KeyForms.Integer => nameof(Int64),
            KeyForms.Bool => nameof(Boolean),
            KeyForms.Guid => nameof(Guid),
            KeyForms.Date => nameof(DateOnly),
            KeyForms.Time => nameof(DateTime),
            KeyForms.TimeOfDay => nameof(TimeOnly),

            // A table's key may also be a fraction or a duration. That stays in its stored form, as its row has the value too.
            _ => nameof(String),
        };

    private static string TextOf(string keyForm, string stored) =>
        keyForm switch
        {
            KeyForms.Integer => RecordKeyText.ShowInteger(stored)
                ?? throw new FormatException("its key has a text in place of an integer"),
            KeyForms.String => (string)KeyPart.Read(typeof(string), stored),
            _ => stored,
        };

    private sealed record Part(string Name, string Form, ScalarColumn Values);
}
