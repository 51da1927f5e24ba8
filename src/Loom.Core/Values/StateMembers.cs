using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Tells the members of a JSON object that hold its state from those that only repeat it.</summary>
internal static class StateMembers
{
    private static readonly ConditionalWeakTable<JsonPropertyInfo, object> Repeating = [];

    /// <summary>Notes that a property has no field of its own. A read prefers the stored fields to its value.</summary>
    public static void Exclude(JsonPropertyInfo member) => Repeating.AddOrUpdate(member, member);

    /// <summary>Returns whether a read takes a part of the object's state from this member.</summary>
    public static bool Has(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member is { Get: not null, IsExtensionData: false }
        && JsonFaults.IsReadBack(member, owner)
        && !Repeating.TryGetValue(member, out _);

    /// <summary>Returns how a member's value is serialized, which its own <c>[JsonConverter]</c> may decide.</summary>
    public static JsonTypeInfo ContractOf(JsonPropertyInfo member)
    {
        JsonSerializerOptions options = member.Options;
        if (member.CustomConverter is { } converter)
        {
            options = new(options);
            options.Converters.Insert(0, converter);
            options.MakeReadOnly();
        }

        return options.GetTypeInfo(member.PropertyType);
    }
}
