using System.Text;
using System.Text.Json.Nodes;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Reads and changes the parts of a JSON column. A step of a path is the name of a member, or an index.</summary>
internal static class JsonPaths
{
    public static Scalar Parse(object? json) =>
        json is string text ? Scalar.OfJson(Encoding.UTF8.GetBytes(text.Trim())) : Scalar.Null;

    /// <summary>Returns a member of an object, or null if there is none.</summary>
    public static Scalar Member(in Scalar owner, Term name) => Find(owner, name) ?? Scalar.Null;

    /// <summary>Reads a property of an object. If that is older than a required number or flag, it has the default, as its entity does.</summary>
    public static object? ReadMember(in Scalar owner, Term name, RelationalTypeMapping mapping, bool isRequired) =>
        Find(owner, name) is { } member ? Read(member, mapping)
        : isRequired && owner.Bytes is [(byte)'{', ..] && mapping.ClrType.IsValueType && !IsDocument(mapping)
            ? Values.ToStored(mapping, Activator.CreateInstance(mapping.ClrType))
        : null;

    private static Scalar? Find(in Scalar owner, Term name)
    {
        if (owner.Bytes is [(byte)'{', ..])
        {
            for (JsonItems items = new(owner); items.MoveNext(); )
            {
                if (items.Current.IsNamedBy(name, owner))
                {
                    return items.Current.ValueIn(owner);
                }
            }
        }

        return null;
    }

    /// <summary>Returns the elements of an array. Any other value has none.</summary>
    public static IEnumerable<Scalar> Elements(Scalar array)
    {
        for (int position = 0; array.Bytes is [(byte)'[', ..] && Next(ref position) is { } element; )
        {
            yield return element;
        }

        Scalar? Next(ref int position)
        {
            JsonItems items = new(array, position);
            if (!items.MoveNext())
            {
                return null;
            }

            position = items.Position;
            return items.Current.ValueIn(array);
        }
    }

    /// <summary>Converts a part of a document to the value with which a query computes.</summary>
    public static object? Read(in Scalar part, RelationalTypeMapping mapping)
    {
        if (part.IsNull)
        {
            return null;
        }

        string json = Encoding.UTF8.GetString(part.Bytes);
        if (IsDocument(mapping) && json is ['[' or '{', ..])
        {
            return json;
        }

        return mapping.JsonValueReaderWriter is { } reader
            ? Values.ToStored(mapping, reader.FromJsonString(json))
            : StoredJson.ReaderOf(Values.StoredTypeOf(mapping))(part);
    }

    /// <summary>Converts a value with which a query computes to a part of a document.</summary>
    public static string Write(object? stored, RelationalTypeMapping mapping)
    {
        if (stored is null || IsDocument(mapping))
        {
            return (string?)stored ?? "null";
        }

        // A converter may store a value for null, and the writer of the property takes no null.
        object own = Values.Cast(stored, Values.StoredTypeOf(mapping));
        return (mapping.Converter is { } converter ? converter.ConvertFromProvider(own) : own) is { } value
            ? mapping.JsonValueReaderWriter!.ToJsonString(value)
            : Encoding.UTF8.GetString(StoredJson.Write(own));
    }

    /// <summary>Returns a document with one part replaced. As in PostgreSQL, nothing changes if the owner of that part is gone.</summary>
    public static string? Set(string? document, ReadOnlySpan<object?> path, string part)
    {
        JsonNode? root = document is null ? null : JsonNode.Parse(document);
        JsonNode? owner = root;
        foreach (object? step in path[..^1])
        {
            owner = (owner, step) switch
            {
                (JsonObject members, string name) => members[name],
                (JsonArray elements, int index) => elements.ElementAtOrDefault(index),
                _ => null,
            };
        }

        switch (owner, path[^1])
        {
            case (JsonObject members, string name):
                members[name] = JsonNode.Parse(part);
                break;
            case (JsonArray elements, int index) when (uint)index < elements.Count:
                elements[index] = JsonNode.Parse(part);
                break;
        }

        return root?.ToJsonString();
    }

    private static bool IsDocument(RelationalTypeMapping mapping) =>
        mapping is StructuralJsonTypeMapping || mapping.ElementTypeMapping is not null;
}
