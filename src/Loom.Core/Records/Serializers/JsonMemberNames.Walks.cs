using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Records;

// The walks through a stored value, beside the types that read its parts.
internal sealed partial class JsonMemberNames
{
    /// <summary>How stored values are parsed. That is at least as lenient as any serializer that may have read them.</summary>
    public JsonDocumentOptions Parsing =>
        new()
        {
            MaxDepth = type.Options.MaxDepth,
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
        };

    public JsonNode? Parse(ReadOnlySpan<byte> json) => JsonNode.Parse(json, null, Parsing);

    public byte[] Write(JsonNode value) => Encoding.UTF8.GetBytes(value.ToJsonString(type.Options));

    /// <summary>Returns false if the type knows each member of a stored value. It is the quick test before a slower look.</summary>
    public bool MayHaveUnknown(ReadOnlySpan<byte> json)
    {
        try
        {
            Utf8JsonReader reader = new(json, new() { MaxDepth = type.Options.MaxDepth });
            return !reader.Read() || HasUnknown(ref reader);
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            return true;
        }
    }

    /// <summary>Returns this type and each type whose objects can occur inside its values.</summary>
    public HashSet<JsonMemberNames> AllTypes()
    {
        HashSet<JsonMemberNames> found = [];
        Stack<JsonMemberNames?> open = new([this]);
        while (open.TryPop(out JsonMemberNames? next))
        {
            if (next is not null && found.Add(next))
            {
                open.Push(next.Element);
                foreach (
                    JsonMemberNames? inner in next.Members.Values.Select(one => one.Inner).Concat(next.Derived.Values)
                )
                {
                    open.Push(inner);
                }
            }
        }

        return found;
    }

    /// <summary>Returns each object in a value that a class reads, with that class. The caller may change them afterwards.</summary>
    public List<(JsonMemberNames Type, JsonObject Value)> ObjectsIn(JsonNode? value)
    {
        List<(JsonMemberNames, JsonObject)> found = [];
        AddObjects(value, found);
        return found;
    }

    /// <summary>
    /// Returns the name of a member that the type skips, at any depth, or null if it reads the whole value.
    /// </summary>
    /// <param name="stored">The stored value.</param>
    /// <param name="countsAll">Whether to return a member that is declared as removed too, or the mark of a type.</param>
    public string? FirstUnknown(JsonElement stored, bool countsAll = false)
    {
        if (stored.ValueKind != JsonValueKind.Object)
        {
            return stored.ValueKind == JsonValueKind.Array && Element is { } element
                ? stored
                    .EnumerateArray()
                    .Select(one => element.FirstUnknown(one, countsAll))
                    .FirstOrDefault(name => name is not null)
                : null;
        }

        JsonMemberNames reader = ReaderOf(stored);
        foreach (JsonProperty member in stored.EnumerateObject())
        {
            string name = member.Name;
            if (reader.Find(name) is { } known)
            {
                if (known.Inner?.FirstUnknown(member.Value, countsAll) is { } inner)
                {
                    return inner;
                }
            }
            else if (countsAll || !(reader.HasRemoved(name) || TypeMarks.IsMark(name)))
            {
                return name;
            }
        }

        return null;
    }

    /// <summary>Returns a member of the type that a stored value lacks, at any depth, or null if it has all that count.</summary>
    /// <param name="stored">The stored value.</param>
    /// <param name="counts">Gets a type and one of its members, and returns whether to look for that member.</param>
    public JsonPropertyInfo? FirstMissing(JsonElement stored, Func<JsonTypeInfo, JsonPropertyInfo, bool> counts)
    {
        if (stored.ValueKind != JsonValueKind.Object)
        {
            return stored.ValueKind == JsonValueKind.Array && Element is { } element
                ? stored
                    .EnumerateArray()
                    .Select(one => element.FirstMissing(one, counts))
                    .FirstOrDefault(one => one is not null)
                : null;
        }

        JsonMemberNames reader = ReaderOf(stored);
        List<JsonPropertyInfo> missing = stored.TryGetProperty("$ref"u8, out _)
            ? []
            : [.. reader.Type.Properties.Where(one => counts(reader.Type, one))];
        foreach (JsonProperty member in stored.EnumerateObject())
        {
            Member? known = reader.Find(member.Name);
            if (known?.Inner?.FirstMissing(member.Value, counts) is { } inner)
            {
                return inner;
            }

            missing.Remove(known?.Source!);
        }

        return missing.FirstOrDefault();
    }

    private void AddObjects(JsonNode? value, List<(JsonMemberNames, JsonObject)> found)
    {
        if (value is JsonArray list)
        {
            foreach (JsonNode? element in list)
            {
                Element?.AddObjects(element, found);
            }
        }
        else if (value is JsonObject members)
        {
            JsonMemberNames reader = tag is null ? this : Named(members[tag]?.ToString());
            if (reader.Type.Kind == JsonTypeInfoKind.Object && !members.ContainsKey("$ref"))
            {
                found.Add((reader, members));
            }

            foreach ((string name, JsonNode? inner) in members)
            {
                reader.Find(name)?.Inner?.AddObjects(inner, found);
            }
        }
    }

    /// <summary>Reads the value at whose first token the reader stands, as far as the first unknown member.</summary>
    private bool HasUnknown(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.StartObject)
        {
            return HasUnknownInObject(ref reader);
        }

        if (reader.TokenType != JsonTokenType.StartArray || Element is not { } element)
        {
            reader.Skip();
            return false;
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            if (element.HasUnknown(ref reader))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasUnknownInObject(ref Utf8JsonReader reader)
    {
        JsonMemberNames actual = this;
        int place = 0;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (place == 0 && tag is not null && actual == this && reader.ValueTextEquals(tag))
            {
                reader.Read();
                actual = Named(
                    reader.TokenType == JsonTokenType.String
                        ? reader.GetString()
                        : Encoding.UTF8.GetString(reader.ValueSpan)
                );
                if (actual == this)
                {
                    return true;
                }

                continue;
            }

            // Stored objects usually have the type's order, and their names then need not be allocated as strings.
            (byte[] Name, Member? Member)[] inOrder = actual.InOrder;
            Member? known =
                place < inOrder.Length && reader.ValueTextEquals(inOrder[place].Name)
                    ? inOrder[place].Member
                    : actual.Find(reader.GetString()!);
            place++;
            reader.Read();
            if (known is null || known.Value.Inner?.HasUnknown(ref reader) == true)
            {
                return true;
            }

            // This does nothing where the inner type has read the value to its end.
            reader.Skip();
        }

        return false;
    }
}
