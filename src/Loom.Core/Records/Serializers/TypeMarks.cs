using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Makes the read of a record fail in a class that would otherwise get a wrong value from it.</summary>
/// <remarks>
/// An old server has checked the shape at its start, and learns nothing of a later release. So the record itself must tell it.
/// Two members do that, and both are stored formats:
/// <list type="bullet">
/// <item><c>"$type":"refund"</c> is the serializer's name of a derived type. A class without derived types would skip it.</item>
/// <item><c>"Price$unreadableAs":"Double"</c> is a <em>mark</em>. A class whose <c>Price</c> has a former type writes it beside each
/// value that the former type would misread (<see cref="ChangedType"/>).</item>
/// </list>
/// </remarks>
internal sealed class TypeMarks(JsonMemberNames root)
{
    public const string Suffix = "$unreadableAs";

    private readonly ChangedType[] changes = [.. root.AllTypes().SelectMany(type => type.Changes.Values)];

    /// <summary>Whether <see cref="AfterWrite"/> may change what the serializer has written.</summary>
    public bool ChangesWrites => Array.Exists(changes, static one => one.ChecksWrites);

    public static bool IsMark(string name) => name.EndsWith(Suffix, StringComparison.Ordinal);

    /// <summary>Returns the JSON to store for a value that was just serialized.</summary>
    public byte[] AfterWrite(byte[] json)
    {
        if (!ChangesWrites)
        {
            return json;
        }

        JsonNode record = root.Parse(json)!;
        foreach ((JsonMemberNames type, JsonObject value) in root.ObjectsIn(record))
        {
            foreach ((string name, ChangedType change) in type.Changes)
            {
                change.NormalizeTimes(value[name]);
                change.RestoreNumbers(value[name]);
                if (change.IsMisreadByFormer(value[name]))
                {
                    value[name + Suffix] = change.FormerName;
                }
            }
        }

        return root.Write(record);
    }

    /// <summary>Returns the JSON to deserialize for a stored value.</summary>
    /// <exception cref="JsonException">This class would read another value than was stored.</exception>
    public ReadOnlyMemory<byte> BeforeRead(ReadOnlyMemory<byte> json)
    {
        bool mayHaveMark = json.Span.Contains((byte)'$') && root.MayHaveUnknown(json.Span);
        if (
            (!mayHaveMark && !Array.Exists(changes, static one => one.ChecksReads))
            || root.Parse(json.Span) is not { } record
        )
        {
            return json;
        }

        foreach ((JsonMemberNames type, JsonObject value) in root.ObjectsIn(record))
        {
            RequireKnownType(type, value);
            RemoveMarks(type, value);
            foreach ((string name, ChangedType change) in type.Changes.Where(one => one.Value.ChecksReads))
            {
                change.NormalizeTimes(value[name]);
                if (change.IsMisreadByPresent(value[name]))
                {
                    throw new JsonException(MisreadOldValue(type.Type, name, change));
                }
            }
        }

        return root.Write(record);
    }

    private static void RequireKnownType(JsonMemberNames type, JsonObject value)
    {
        if (
            value[ShapeForms.UsualDiscriminator]?.ToString() is { } derived
            && type.LacksDerivedType(ShapeForms.UsualDiscriminator, derived)
        )
        {
            throw new JsonException(
                $"It has the derived type {KeyText.Show(derived)}, which {TypeFacts.NameOf(type.Type.Type)} of this process lacks. This class can replace it only after a delete. A class that needs only the base's properties can say so with a string property that has [JsonPropertyName(\"$type\")]."
            );
        }
    }

    /// <summary>Checks the marks of the members that a type reads, and removes them so that it need not skip them.</summary>
    private static void RemoveMarks(JsonMemberNames type, JsonObject value)
    {
        foreach ((string mark, JsonNode? refused) in value.Where(one => IsMark(one.Key)).ToArray())
        {
            if (type.Find(mark[..^Suffix.Length])?.Source is not { } member)
            {
                continue;
            }

            if (refused?.ToString() == ChangedType.NameOf(member.PropertyType))
            {
                throw new JsonException(
                    $"A newer release has given {TypeFacts.NameOf(type.Type.Type)}.{JsonFaults.NameOf(member)} another type, and has stored a value that the type {refused} would change."
                );
            }

            value.Remove(mark);
        }
    }

    private static string MisreadOldValue(JsonTypeInfo owner, string name, ChangedType change) =>
        $"{TypeFacts.NameOf(owner.Type)}.{name} has a value of its former type {change.FormerName} that its new type would change. If that is an enum, give its member the exact stored text with [JsonStringEnumMemberName].";
}
