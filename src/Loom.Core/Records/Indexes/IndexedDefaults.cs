using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Puts the <see cref="PropertyDefault"/> of a member into the form that the definition of an index holds.</summary>
internal static class IndexedDefaults
{
    /// <summary>Returns whether all records that lack a member have one value in it.</summary>
    /// <param name="owner">The type that has the member. Its derived types must all agree.</param>
    /// <param name="member">The member.</param>
    /// <param name="json">That value, or null if it is null or if there is none.</param>
    public static bool TryFind(JsonTypeInfo owner, JsonPropertyInfo member, out JsonElement? json)
    {
        json = null;
        JsonElement?[] defaults =
        [
            .. from type in TypesOf(owner)
            from same in type.Properties
            // A record without a required member cannot be read, so no query can miss it. A drawn member still
            // counts as one without a default, because the stored definitions of its indexes say so.
            where same.Name == member.Name && (!same.IsRequired || StateMembers.IsDrawn(same))
            select PropertyDefault.Of(same, type).Json,
        ];
        if (!Array.TrueForAll(defaults, one => one is { } value && JsonElement.DeepEquals(value, defaults[0]!.Value)))
        {
            return false;
        }

        if (defaults is [{ ValueKind: not JsonValueKind.Null } first, ..])
        {
            json = Shorten(first, StateMembers.ContractOf(member));
        }

        return true;
    }

    private static IEnumerable<JsonTypeInfo> TypesOf(JsonTypeInfo owner) =>
        (owner.PolymorphismOptions?.DerivedTypes ?? [])
            .Select(one => owner.Options.GetTypeInfo(one.DerivedType))
            .Prepend(owner)
            .Where(type => !type.Type.IsAbstract);

    /// <summary>
    /// Leaves those members out of an object that have their own default, which the index supplies anyway. So a new property
    /// of that object does not change the definition.
    /// </summary>
    private static JsonElement Shorten(JsonElement value, JsonTypeInfo held)
    {
        if (
            value.ValueKind != JsonValueKind.Object
            || held is not { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
        )
        {
            return value;
        }

        held = TypeFacts.OptionalOf(held.Type) is { } inner ? held.Options.GetTypeInfo(inner) : held;
        JsonObject rest = [];
        foreach (JsonPropertyInfo member in held.Properties.Where(one => one.Get is not null))
        {
            if (value.TryGetProperty(member.Name, out JsonElement stored) && !IsDefault(stored, member, held))
            {
                rest[member.Name] = JsonNode.Parse(Shorten(stored, StateMembers.ContractOf(member)).GetRawText());
            }
        }

        return JsonElement.Parse(rest.ToJsonString());
    }

    private static bool IsDefault(JsonElement value, JsonPropertyInfo member, JsonTypeInfo owner) =>
        PropertyDefault.Of(member, owner).Json is { } own && JsonElement.DeepEquals(own, value);
}
