using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Keeps what Loom knows about the members of a JSON object, beyond what the serializer's metadata can hold.</summary>
internal static class StateMembers
{
    private static readonly ConditionalWeakTable<JsonPropertyInfo, Notes> Known = [];

    /// <summary>Notes that a property has no field of its own. A read prefers the stored fields to its value.</summary>
    public static void Exclude(JsonPropertyInfo member) => Known.GetOrCreateValue(member).RepeatsState = true;

    /// <summary>Notes that the default of a member is written in an attribute or a parameter, and so is a constant.</summary>
    public static void NoteDeclaredDefault(JsonPropertyInfo member) =>
        Known.GetOrCreateValue(member).HasDeclaredDefault = true;

    public static bool HasDeclaredDefault(JsonPropertyInfo member) => Known.GetOrCreateValue(member).HasDeclaredDefault;

    /// <summary>Notes that each creator of an object gives this member its value, so that no initializer decides it.</summary>
    public static void NoteMandatory(JsonPropertyInfo member) => Known.GetOrCreateValue(member).IsMandatory = true;

    public static bool IsMandatory(JsonPropertyInfo member) => Known.GetOrCreateValue(member).IsMandatory;

    /// <summary>Notes that a member is required only because each new object draws its own value (<see cref="BlankObjects"/>).</summary>
    public static void NoteDrawn(JsonPropertyInfo member) => Known.GetOrCreateValue(member).IsDrawn = true;

    public static bool IsDrawn(JsonPropertyInfo member) => Known.GetOrCreateValue(member).IsDrawn;

    /// <summary>Notes that a read sets the field of a member directly, and which property or field shows it to a lambda.</summary>
    public static void NoteField(JsonPropertyInfo member, MemberInfo shownBy) =>
        Known.GetOrCreateValue(member).ShownBy = shownBy;

    public static bool IsFieldOf(JsonPropertyInfo member, MemberInfo source) =>
        Known.GetOrCreateValue(member).ShownBy?.HasSameMetadataDefinitionAs(source) == true;

    /// <summary>Returns whether the serializer writes a member whatever its value is.</summary>
    public static bool IsAlwaysWritten(JsonPropertyInfo member) =>
        member is { ShouldSerialize: null, IsExtensionData: false }
        && member.Options.DefaultIgnoreCondition == JsonIgnoreCondition.Never;

    /// <summary>Returns whether a read takes a part of the object's state from this member.</summary>
    public static bool Has(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member is { Get: not null, IsExtensionData: false }
        && JsonFaults.IsReadBack(member, owner)
        && !Known.GetOrCreateValue(member).RepeatsState;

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

    private sealed class Notes
    {
        public bool RepeatsState { get; set; }

        public bool HasDeclaredDefault { get; set; }

        public bool IsMandatory { get; set; }

        public bool IsDrawn { get; set; }

        public MemberInfo? ShownBy { get; set; }
    }
}
