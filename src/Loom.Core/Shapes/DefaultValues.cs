using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Compares the defaults of a member, each as JSON. Classes may differ in them only while each record has the member.</summary>
internal static class DefaultValues
{
    /// <summary>A longer default is not kept, and so not compared.</summary>
    public const int MaxChars = 1000;

    /// <summary>Returns whether a class gives a member another default than the stored shape has.</summary>
    public static bool Differ(MemberShape? stored, MemberShape? own) =>
        stored?.Default is { } before
        && own?.Default is { } now
        && before != now
        && !(Parse(before) is { } old && Agree(AsNewType(old, own), JsonElement.Parse(now)));

    /// <summary>Returns whether a value is exactly a stored default.</summary>
    public static bool IsSame(string? stored, JsonElement value) =>
        Parse(stored) is { } known && JsonElement.DeepEquals(known, value);

    /// <summary>Parses a stored default. It returns null if there is none, or if no class can have stored this text.</summary>
    public static JsonElement? Parse(string? stored)
    {
        try
        {
            return stored is null ? null : JsonElement.Parse(stored);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns a stored default as a member with a new type writes it, such as the name of an enum's 0.</summary>
    private static JsonElement AsNewType(JsonElement stored, MemberShape own)
    {
        if (own.Property is not { } property || FormerTypes.Of(property) is null)
        {
            return stored;
        }

        try
        {
            JsonTypeInfo held = StateMembers.ContractOf(property);
            object? value =
                stored.ValueKind == JsonValueKind.String && held.Type == typeof(DateTimeOffset)
                    ? new DateTimeOffset(stored.GetDateTime().Ticks, TimeSpan.Zero)
                    : stored.Deserialize(held);
            return JsonSerializer.SerializeToElement(value, held);
        }
        catch (Exception misfit) when (misfit is not OutOfMemoryException)
        {
            // The new type cannot read the old default, so the two differ.
            return stored;
        }
    }

    /// <summary>Compares objects only by the members that both have, because the class of a default may get more.</summary>
    private static bool Agree(JsonElement stored, JsonElement own) =>
        (stored.ValueKind, own.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) => own.EnumerateObject()
                .All(member => !stored.TryGetProperty(member.Name, out JsonElement old) || Agree(old, member.Value)),
            (JsonValueKind.Array, JsonValueKind.Array) => stored.GetArrayLength() == own.GetArrayLength()
                && stored.EnumerateArray().Zip(own.EnumerateArray()).All(pair => Agree(pair.First, pair.Second)),
            _ => JsonElement.DeepEquals(stored, own),
        };
}
