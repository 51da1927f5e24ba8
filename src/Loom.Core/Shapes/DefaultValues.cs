using System.Text.Json;

namespace Loom.Core.Shapes;

/// <summary>Compares the defaults of a member, each as JSON. Classes may differ in them only while each record has the member.</summary>
internal static class DefaultValues
{
    /// <summary>A longer default is not kept, and so not compared.</summary>
    public const int MaxChars = 1000;

    /// <summary>Once a member has had this many defaults, as with the name of each machine, any is accepted.</summary>
    private const int MaxDefaults = 8;

    /// <summary>Returns whether a class brings a default that differs from all stored ones.</summary>
    public static bool IsNew(string[]? stored, string[]? own) =>
        stored is { Length: > 0 and < MaxDefaults }
        && own is [var value, ..]
        && !Array.Exists(stored, one => Agree(one, value));

    /// <summary>Returns all defaults. That is <paramref name="stored"/> itself if the class brings no other.</summary>
    public static string[]? Unite(string[]? stored, string[]? own) =>
        IsNew(stored, own) ? [.. stored!, own![0]] : stored ?? own;

    private static bool Agree(string? stored, string own)
    {
        try
        {
            return stored == own || Agree(JsonElement.Parse(stored ?? ""), JsonElement.Parse(own));
        }
        catch (JsonException)
        {
            // No class has stored this.
            return false;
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
