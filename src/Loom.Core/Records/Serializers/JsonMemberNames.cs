using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Knows which JSON member names a type reads, so that the unknown members of a stored value can be found. It needs
/// only the serializer's metadata, so it works in a native program. A type with its own converter has no such metadata,
/// and is trusted.
/// </summary>
/// <param name="type">The metadata of an object or a collection.</param>
/// <param name="isDerived">Whether a type discriminator has chosen this type. The discriminator then counts as a known
/// member too.</param>
/// <param name="tag">The name of the discriminator.</param>
internal sealed partial class JsonMemberNames(JsonTypeInfo type, string? tag, bool isDerived = false)
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonMemberNames> All = [];

    private readonly bool takesAll =
        type.Kind == JsonTypeInfoKind.Object && type.Properties.Any(member => member.IsExtensionData);

    private readonly string[] removed = LoomRemovedAttribute.NamesOf(type.Type);
    private readonly string[] erased = LoomRemovedAttribute.ErasedBy(type.Type);

    public JsonTypeInfo Type => type;

    /// <summary>The name of the type discriminator, or null if the type has no derived types.</summary>
    public string? Tag => tag;

    /// <summary>
    /// The known members of a collection's elements. It is null if this is no collection, or its elements have no
    /// members.
    /// </summary>
    public JsonMemberNames? Element => field ??= type.ElementType is { } element ? Inner(element) : null;

    /// <summary>The members whose change of type needs a check of their values, by their stored names.</summary>
    public Dictionary<string, ChangedType> Changes =>
        field ??= (
            from member in type.Properties
            let change = member.Get is null ? null : ChangedType.Of(member)
            where change is not null
            select (member.Name, change)
        ).ToDictionary();

    /// <summary>The checks for a record of this type.</summary>
    public TypeMarks Marks => field ??= new(this);

    // This is built at its first use, because a type may hold itself. A member with [JsonIgnore] has no accessors.
    private Dictionary<string, Member> Members =>
        field ??= type
            .Properties.Where(one => !one.IsExtensionData && (one.Get is not null || one.Set is not null))
            .ToDictionary(
                one => one.Name,
                one => new Member(one.Name, IsNested(one, type) ? Inner(one.PropertyType) : null, one),
                type.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal
            );

    // The name of each property in UTF-8, and what Find returns for it.
    private (byte[] Name, Member? Member)[] InOrder =>
        field ??=
            type.Kind == JsonTypeInfoKind.Object
                ? [.. type.Properties.Select(one => (Encoding.UTF8.GetBytes(one.Name), Find(one.Name)))]
                : [];

    private Dictionary<string, JsonMemberNames> Derived =>
        field ??= (isDerived ? [] : type.PolymorphismOptions?.DerivedTypes ?? [])
            .Where(one => one.TypeDiscriminator is not null)
            .ToDictionary(
                one => one.TypeDiscriminator!.ToString()!,
                one => new JsonMemberNames(type.Options.GetTypeInfo(one.DerivedType), tag, isDerived: true)
            );

    /// <summary>Returns the known members of a type, or null if its values have no members.</summary>
    public static JsonMemberNames? Of(JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.None && !IsOptionalUnion(type))
        {
            return null;
        }

        if (TypeFacts.OptionalOf(type.Type) is { } inner)
        {
            return Of(type.Options.GetTypeInfo(inner));
        }

        return All.GetValue(type, static one => new(one, one.PolymorphismOptions?.TypeDiscriminatorPropertyName));
    }

    /// <summary>
    /// Returns whether a member is written and read back by the metadata of its type, and not by a converter of its
    /// own.
    /// </summary>
    public static bool IsNested(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member is { Get: not null, CustomConverter: null } && JsonFaults.IsReadBack(member, owner);

    /// <summary>Returns the derived type that a discriminator's value names, or this type if it names none.</summary>
    public JsonMemberNames Named(string? name) => name is null ? this : Derived.GetValueOrDefault(name, this);

    /// <summary>
    /// Returns the type as which a stored object is read: the one that its discriminator names, or this one.
    /// </summary>
    public JsonMemberNames ReaderOf(JsonElement stored) =>
        tag is not null && stored.TryGetProperty(tag, out JsonElement name) ? Named(name.ToString()) : this;

    /// <summary>
    /// Returns the JSON member with this name, or null if the type does not know it, and would skip it when it is
    /// deserialized.
    /// </summary>
    public Member? Find(string name)
    {
        bool isDiscriminator = isDerived && name == tag;
        bool isReference = type.Options.ReferenceHandler is not null && name is "$id" or "$ref";
        if (isDiscriminator || isReference)
        {
            return new Member(name, null);
        }

        if (type.Kind == JsonTypeInfoKind.Dictionary)
        {
            return new Member(name, Element);
        }

        if (type.Kind != JsonTypeInfoKind.Object)
        {
            return new Member(name, name == "$values" ? this : null);
        }

        if (Members.TryGetValue(name, out Member known))
        {
            return known;
        }

        return takesAll && name != ShapeForms.UsualDiscriminator && !TypeMarks.IsMark(name)
            ? new Member(name, null)
            : null;
    }

    /// <summary>Returns whether the type declares that it no longer needs a stored member.</summary>
    public bool HasRemoved(string name) => removed.Contains(name);

    /// <summary>Returns whether the type declares that each write drops a stored member.</summary>
    public bool Erases(string name) => erased.Contains(name);

    /// <summary>Returns whether a member of a stored object says that the object has a derived type which this process lacks.</summary>
    /// <param name="member">The name of the member.</param>
    /// <param name="value">Its value.</param>
    public bool LacksDerivedType(string member, string value)
    {
        if (
            member != (tag ?? ShapeForms.UsualDiscriminator)
            || type.PolymorphismOptions?.IgnoreUnrecognizedTypeDiscriminators == true
        )
        {
            return false;
        }

        // A derived class may be asked for directly. Its base class then has its name.
        return !isDerived && Find(member) is null && !HasNameInBaseType(value);
    }

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "An interface with derived types is in use, and so is kept."
    )]
    private bool HasNameInBaseType(string name)
    {
        List<Type> bases = [.. type.Type.GetInterfaces()];
        for (Type? next = type.Type.BaseType; next is not null; next = next.BaseType)
        {
            bases.Add(next);
        }

        return bases
                .SelectMany(one => one.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false))
                .Any(one => one.DerivedType == type.Type && one.TypeDiscriminator?.ToString() == name)
            || bases.Exists(one => HasInferredName(one, name));
    }

    /// <summary>Returns whether the serializer has found this type below a closed class by itself, and gives it that name.</summary>
    private bool HasInferredName(Type parent, string name) =>
        parent.IsDefined(typeof(IsClosedTypeAttribute), inherit: false)
        && type.Options.TryGetTypeInfo(parent, out JsonTypeInfo? closed)
        && closed.PolymorphismOptions?.DerivedTypes.Any(one =>
            one.DerivedType == type.Type && name.Equals(one.TypeDiscriminator)
        ) == true;

    /// <summary>A nullable object has the kind of that object. But a nullable union has no kind, as if it had a converter.</summary>
    private static bool IsOptionalUnion(JsonTypeInfo type) =>
        TypeFacts.OptionalOf(type.Type) is { } inner
        && type.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly
        && type.Options.TryGetTypeInfo(inner, out JsonTypeInfo? held)
        && held.Kind == JsonTypeInfoKind.Union;

    private JsonMemberNames? Inner(Type inner) => Of(type.Options.GetTypeInfo(inner));

    /// <summary>A JSON member that a type knows, and so reads when it is deserialized.</summary>
    /// <param name="Name">The name as the type writes it. The stored name may differ in case.</param>
    /// <param name="Inner">The known members of its value, or null if that value has no members.</param>
    /// <param name="Source">The property that reads it, or null if it is an entry of a dictionary or the like.</param>
    internal readonly record struct Member(string Name, JsonMemberNames? Inner, JsonPropertyInfo? Source = null);
}
