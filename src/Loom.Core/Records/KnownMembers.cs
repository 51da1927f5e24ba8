using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Values;

namespace Loom.Store.Records;

/// <summary>
/// The names that a type reads from JSON. It needs only the serializer's metadata, so it works in a native program.
/// A type with its own converter has none, and is trusted.
/// </summary>
/// <param name="type">An object or a collection.</param>
/// <param name="isDerived">A discriminator has chosen this type, so the type knows that name too.</param>
/// <param name="tag">The name of the discriminator.</param>
internal sealed class KnownMembers(JsonTypeInfo type, string? tag, bool isDerived = false)
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, KnownMembers> All = [];

    private readonly bool takesAll =
        type.Kind == JsonTypeInfoKind.Object && type.Properties.Any(member => member.IsExtensionData);

    public JsonTypeInfo Type => type;

    /// <summary>The name of the discriminator. Null: the type has no derived types.</summary>
    public string? Tag => tag;

    /// <summary>Null: this is no collection, or its elements have no members.</summary>
    public KnownMembers? Element => field ??= type.ElementType is { } element ? Inner(element) : null;

    // Made at the first use, because a type may hold itself. A member with [JsonIgnore] has no accessors.
    private Dictionary<string, Member> Members =>
        field ??= type
            .Properties.Where(one => !one.IsExtensionData && (one.Get is not null || one.Set is not null))
            .ToDictionary(
                one => one.Name,
                one => new Member(one.Name, IsNested(one, type) ? Inner(one.PropertyType) : null),
                type.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal
            );

    // The name of each property in UTF-8, and what Find returns for it.
    private (byte[] Name, Member? Member)[] InOrder =>
        field ??=
            type.Kind == JsonTypeInfoKind.Object
                ? [.. type.Properties.Select(one => (Encoding.UTF8.GetBytes(one.Name), Find(one.Name)))]
                : [];

    private Dictionary<string, KnownMembers> Derived =>
        field ??= type.PolymorphismOptions!.DerivedTypes.Where(one => one.TypeDiscriminator is not null)
            .ToDictionary(
                one => one.TypeDiscriminator!.ToString()!,
                one => new KnownMembers(type.Options.GetTypeInfo(one.DerivedType), tag, isDerived: true)
            );

    /// <summary>Null: values of the type have no members.</summary>
    public static KnownMembers? Of(JsonTypeInfo type) =>
        type.Kind == JsonTypeInfoKind.None ? null
        : TypeFacts.OptionalOf(type.Type) is { } inner ? Of(type.Options.GetTypeInfo(inner))
        : All.GetValue(type, static one => new(one, one.PolymorphismOptions?.TypeDiscriminatorPropertyName));

    /// <summary>Whether a member is written and read back by the metadata of its type, and not by a converter of its own.</summary>
    public static bool IsNested(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member is { Get: not null, CustomConverter: null } && JsonFaults.IsReadBack(member, owner);

    /// <summary>The derived type that a discriminator names, or else this one.</summary>
    public KnownMembers Named(string? name) => name is null ? this : Derived.GetValueOrDefault(name, this);

    /// <summary>The type that reads a stored object.</summary>
    public KnownMembers ReaderOf(JsonElement stored) =>
        tag is not null && stored.TryGetProperty(tag, out JsonElement name) ? Named(name.ToString()) : this;

    /// <summary>Null: the type skips a member of this name.</summary>
    public Member? Find(string name) =>
        (isDerived && name == tag) || (type.Options.ReferenceHandler is not null && name is "$id" or "$ref")
            ? new(name, null)
        : type.Kind == JsonTypeInfoKind.Dictionary ? new(name, Element)
        : type.Kind != JsonTypeInfoKind.Object ? new(name, name == "$values" ? this : null)
        : Members.TryGetValue(name, out Member known) ? known
        : takesAll ? new(name, null)
        : null;

    /// <summary>The name of a member that the type skips, at any depth. Null: it reads the whole value.</summary>
    public string? FirstUnknown(JsonElement stored)
    {
        if (stored.ValueKind != JsonValueKind.Object)
        {
            return stored.ValueKind == JsonValueKind.Array && Element is { } element
                ? stored.EnumerateArray().Select(element.FirstUnknown).FirstOrDefault(name => name is not null)
                : null;
        }

        KnownMembers reader = ReaderOf(stored);
        int place = 0;
        foreach (JsonProperty member in stored.EnumerateObject())
        {
            Member? known = reader.Find(member, place++);
            string? unknown = known is null ? member.Name : known.Value.Inner?.FirstUnknown(member.Value);
            if (unknown is not null)
            {
                return unknown;
            }
        }

        return null;
    }

    /// <summary>A stored object usually has its members in the order of the type. Their names then need no strings.</summary>
    private Member? Find(JsonProperty stored, int place) =>
        place < InOrder.Length && stored.NameEquals(InOrder[place].Name) ? InOrder[place].Member : Find(stored.Name);

    private KnownMembers? Inner(Type inner) => Of(type.Options.GetTypeInfo(inner));

    /// <param name="Name">As the type writes it. The stored name may differ in case.</param>
    /// <param name="Inner">Null: its value has no members.</param>
    internal readonly record struct Member(string Name, KnownMembers? Inner);
}
