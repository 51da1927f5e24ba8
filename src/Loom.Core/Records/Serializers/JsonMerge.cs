using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Copies the JSON members that a type does not know from a stored value into the value that replaces it. So a write
/// by an older version of an application keeps what a newer version has added.
/// </summary>
/// <remarks>
/// Each unknown member must go back into the object that it came from. An object is matched by its property name or its
/// dictionary key. An element of a list has neither, so it is matched by its known members. A member that has its default needs
/// no match, because a record without it reads the same. If the match of another is not certain, the write drops the members that
/// are declared as removed, and fails if it is still not certain.
/// </remarks>
internal sealed class JsonMerge(string key, UnknownMembers shape, bool keepsRemoved)
{
    private readonly List<Change> changes = [];

    /// <summary>
    /// Returns the JSON <paramref name="next"/>, extended by the members of the JSON <paramref name="stored"/> that
    /// <paramref name="type"/> does not know, so that a write does not drop them.
    /// </summary>
    /// <exception cref="LoomException">
    /// OutdatedMap: it is not certain to which object a member belongs now, or a new object lacks a member that others require.
    /// </exception>
    public static byte[] Keep(
        JsonMemberNames type,
        string key,
        ReadOnlyMemory<byte> stored,
        byte[] next,
        UnknownMembers shape
    )
    {
        byte[] merged =
            !stored.IsEmpty && (shape.HasOpenClass || type.MayHaveUnknown(stored.Span))
                ? Merge(type, key, stored, next, shape)
                : next;
        if (shape.HasRequired)
        {
            RequireComplete(type, key, merged, shape);
        }

        return merged;
    }

    private static byte[] Merge(
        JsonMemberNames type,
        string key,
        ReadOnlyMemory<byte> stored,
        byte[] next,
        UnknownMembers shape
    )
    {
        using JsonDocument? old = TryParse(stored, type.Parsing);
        if (old is null || (!shape.HasOpenClass && type.FirstUnknown(old.RootElement, countsAll: true) is null))
        {
            return next;
        }

        // Each write numbers the references anew, so one inside an unknown member would lead to another object.
        if (type.Type.Options.ReferenceHandler is { } references && references != ReferenceHandler.IgnoreCycles)
        {
            return type.FirstUnknown(old.RootElement) is { } unknown
                ? throw TypedErrors.CannotKeep(key, unknown, "JSON with a ReferenceHandler")
                : next;
        }

        (JsonNode merged, Change? uncertain) = new JsonMerge(key, shape, keepsRemoved: true).Run(
            type,
            old.RootElement,
            next
        );
        if (uncertain is not null)
        {
            (merged, uncertain) = new JsonMerge(key, shape, keepsRemoved: false).Run(type, old.RootElement, next);
        }

        return uncertain is { } change
            ? throw TypedErrors.Unmatched(key, change.Unknown!, change.Type)
            : type.Write(merged);
    }

    /// <summary>Throws if an object lacks a member without which another class cannot read it, as an INSERT without a NOT NULL column does.</summary>
    private static void RequireComplete(JsonMemberNames root, string key, byte[] json, UnknownMembers shape)
    {
        foreach ((JsonMemberNames type, JsonObject value) in root.ObjectsIn(root.Parse(json)))
        {
            if (shape.RequiredOf(type.Type.Type).FirstOrDefault(name => !value.ContainsKey(name)) is { } missing)
            {
                throw TypedErrors.LacksRequired(key, missing, type.Type.Type);
            }
        }
    }

    private (JsonNode Merged, Change? Uncertain) Run(JsonMemberNames type, JsonElement stored, byte[] next)
    {
        JsonNode merged = type.Parse(next)!;
        Visit(type, stored, merged);
        return (merged, FindUncertain());
    }

    /// <summary>
    /// Parses a stored value, or returns null if it is not JSON. That happens if a typed value is put in the place of other bytes.
    /// </summary>
    private static JsonDocument? TryParse(ReadOnlyMemory<byte> stored, JsonDocumentOptions parsing)
    {
        try
        {
            return JsonDocument.Parse(stored, parsing);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns a new value as <see cref="AsWritten"/> would, which knows nothing of the changes that <see cref="TypeMarks"/> makes.</summary>
    private static string TextOf(JsonMemberNames type, JsonNode? value)
    {
        string text = value?.ToJsonString() ?? "null";
        return type.Marks.ChangesWrites ? AsWritten(type, JsonElement.Parse(text, type.Parsing)) : text;
    }

    /// <summary>Returns the JSON that this type would write for a stored value that it has not changed.</summary>
    private static string AsWritten(JsonMemberNames type, JsonElement stored)
    {
        try
        {
            ReadOnlyMemory<byte> json = type.Marks.BeforeRead(JsonMarshal.GetRawUtf8Value(stored).ToArray());
            return JsonSerializer.SerializeToNode(JsonFormat.Read(json.Span, type.Type), type.Type)?.ToJsonString()
                ?? "null";
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A getter may throw on an old value. That must not stop the update that fixes the value.
            return stored.GetRawText();
        }
    }

    /// <summary>
    /// Returns an updated JSON object whose unknown members cannot safely be kept, because the update may have moved
    /// the object, or null if there is none. An object may have moved if its old value is now in another place, or its
    /// place has the old value of another object. Null counts as a value, so this also finds an object that is gone
    /// while another is new.
    /// </summary>
    private Change? FindUncertain()
    {
        HashSet<(Type, string?)> left = [.. changes.Select(change => (change.Type, change.Before))];
        HashSet<(Type, string?)> came = [.. changes.Select(change => (change.Type, change.After))];
        return changes.Find(one =>
            one.Unknown is not null && (came.Contains((one.Type, one.Before)) || left.Contains((one.Type, one.After)))
        );
    }

    /// <summary>
    /// Copies the JSON members that <paramref name="type"/> does not know from a stored value into the new value at the
    /// same place of the document. For a removed value <paramref name="next"/> is null, and for a new value
    /// <paramref name="stored"/> is the default.
    /// </summary>
    private void Visit(JsonMemberNames? type, JsonElement stored, JsonNode? next)
    {
        if (type?.Element is { } element && (stored.ValueKind == JsonValueKind.Array || next is JsonArray))
        {
            JsonElement[] elements = stored.ValueKind == JsonValueKind.Array ? [.. stored.EnumerateArray()] : [];
            VisitList(element, elements, next as JsonArray ?? []);
        }
        else if (type is not null)
        {
            VisitObject(type, stored, next as JsonObject);
        }
    }

    /// <summary>Returns the type that reads a stored object, or null if that has a derived type which was declared as removed.</summary>
    /// <exception cref="LoomException">OutdatedMap: it has a derived type that only a newer release knows.</exception>
    private JsonMemberNames? ReaderOf(JsonMemberNames type, JsonElement stored)
    {
        JsonMemberNames reader = type.ReaderOf(stored);
        string tag = type.Tag ?? ShapeForms.UsualDiscriminator;
        if (!stored.TryGetProperty(tag, out JsonElement derived) || !reader.LacksDerivedType(tag, derived.ToString()))
        {
            return reader;
        }

        return type.HasRemoved(derived.ToString())
            ? null
            : throw TypedErrors.NewerType(key, derived.ToString(), type.Type.Type);
    }

    private void VisitObject(JsonMemberNames type, JsonElement stored, JsonObject? next)
    {
        JsonMemberNames? reader = stored.ValueKind == JsonValueKind.Object ? ReaderOf(type, stored) : null;
        JsonMemberNames? writer = next is null ? null : type.Named(type.Tag is { } tag ? next[tag]?.ToString() : null);
        if (reader is not null && writer is not null && reader != writer)
        {
            // A value of another derived type is another object.
            VisitObject(type, stored, null);
            VisitObject(type, default, next);
        }
        else if ((reader ?? writer) is { } actual)
        {
            string? before = reader is null ? null : AsWritten(type, stored);
            string? after = next is null ? null : TextOf(type, next);
            string? unknown = VisitMembers(actual, reader is null ? [] : [.. stored.EnumerateObject()], next ?? []);
            if (before != after)
            {
                // A derived value may move to a place of its own type, or of its base type.
                changes.Add(new Change(type.Type.Type, before, after, unknown));
                changes.Add(new Change(actual.Type.Type, before, after, unknown));
            }
        }
    }

    /// <summary>
    /// Copies the members that <paramref name="type"/> does not know from one stored JSON object into the object that
    /// replaces it, and does the same inside the members that it knows.
    /// </summary>
    /// <returns>The name of an unknown member of this object itself that must not get lost, or null if it has none.</returns>
    private string? VisitMembers(JsonMemberNames type, JsonProperty[] stored, JsonObject next)
    {
        HashSet<string> added = [.. next.Select(member => member.Key)];
        string? unknown = null;
        foreach ((int place, JsonProperty member) in stored.Index())
        {
            if (type.Find(member.Name) is { } known)
            {
                // Extension data brings a member along only if the object was read, and not if it is a new one.
                if (!added.Remove(known.Name) && known.Source is null && shape.Lists(type.Type.Type, member.Name))
                {
                    next[member.Name] = type.Parse(JsonMarshal.GetRawUtf8Value(member.Value));
                }

                Visit(known.Inner, member.Value, next[known.Name]);
                continue;
            }

            if (!IsKept(type, member.Name))
            {
                continue;
            }

            if (!shape.IsDefault(type.Type.Type, member.Name, member.Value))
            {
                unknown ??= member.Name;
            }

            // The unknown member keeps its position, because a type discriminator must stay first.
            next.Remove(member.Name);
            next.Insert(
                Math.Min(place, next.Count),
                member.Name,
                type.Parse(JsonMarshal.GetRawUtf8Value(member.Value))
            );
        }

        foreach (string name in added)
        {
            Visit(type.Find(name)?.Inner, default, next[name]);
        }

        return unknown;
    }

    /// <summary>Returns whether an unknown member goes into the new value. The mark of a type goes where its member goes.</summary>
    private bool IsKept(JsonMemberNames type, string name) =>
        TypeMarks.IsMark(name)
            ? name[..^TypeMarks.Suffix.Length] is var marked && type.Find(marked) is null && IsKept(type, marked)
            : !type.Erases(name) && (keepsRemoved || !type.HasRemoved(name));

    private void VisitList(JsonMemberNames type, JsonElement[] stored, JsonArray next)
    {
        // If the number of equal elements has changed, nothing tells which of them are the old ones.
        ILookup<string, int> places = Enumerable.Range(0, next.Count).ToLookup(place => TextOf(type, next[place]));
        Dictionary<int, int> found = Enumerable
            .Range(0, stored.Length)
            .GroupBy(place => AsWritten(type, stored[place]))
            .Where(equal => equal.Count() == places[equal.Key].Count())
            .SelectMany(equal => equal.Zip(places[equal.Key]))
            .ToDictionary();
        if (found.Count < stored.Length && found.Count < next.Count)
        {
            // Elements were changed, and one of them may now look as another did before.
            found = found.Where(pair => pair.Key == pair.Value).ToDictionary();
        }

        for (int place = 0; place < stored.Length; place++)
        {
            Visit(type, stored[place], found.TryGetValue(place, out int now) ? next[now] : null);
        }

        foreach (int place in Enumerable.Range(0, next.Count).Except(found.Values))
        {
            Visit(type, default, next[place]);
        }
    }

    /// <summary>
    /// How an update has changed the object at one place of a JSON document: the members that its type knows, as JSON
    /// before and after, and the name of one that it does not know. A side is null if the place has no object then.
    /// </summary>
    private sealed record Change(Type Type, string? Before, string? After, string? Unknown);
}
