using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Store.Records;

/// <summary>
/// Checks that System.Text.Json would read back what it has written of a value. A type is checked once, with all types
/// in it. Each value is then checked for instances of derived types. A type with its own converter is trusted.
/// </summary>
internal sealed class JsonShape
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonShape> Checked = [];

    private readonly JsonTypeInfo type;
    private readonly List<(Func<object, object?> Get, JsonShape Shape)> members = [];
    private readonly Dictionary<Type, JsonShape> derived = [];
    private readonly JsonShape? element;

    /// <summary>A value of this type may be, or may hold, an instance of a derived type. True while it is not known.</summary>
    private readonly bool varies = true;

    /// <param name="type">The type to check.</param>
    /// <param name="known">The types that are checked already, or are being checked.</param>
    /// <param name="place">For a refusal: " in Order.Lines" if a member holds this type, else empty.</param>
    private JsonShape(JsonTypeInfo type, Dictionary<Type, JsonShape> known, string place = "")
    {
        (this.type, known[type.Type]) = (type, this);
        JsonShape Inner(Type inner, string within) =>
            known.GetValueOrDefault(Nullable.GetUnderlyingType(inner) ?? inner)
            ?? new JsonShape(InfoOf(inner, type), known, within);

        if (type.Kind == JsonTypeInfoKind.Object)
        {
            RequireReadable(type);
            foreach (JsonPropertyInfo member in type.Properties)
            {
                if (
                    member.Get is { } get
                    && IsNested(member, type)
                    && Inner(member.PropertyType, $" in {type.Type.Name}.{NameOf(member)}") is { varies: true } shape
                )
                {
                    members.Add((get, shape));
                }
            }

            foreach (JsonDerivedType named in type.PolymorphismOptions?.DerivedTypes ?? [])
            {
                if (named.TypeDiscriminator is not null && named.DerivedType != type.Type)
                {
                    derived[named.DerivedType] = Inner(named.DerivedType, place);
                }
            }
        }
        else if (type.ElementType is { } elementType)
        {
            RequireOrder(type.Type, place);
            RequireCreatable(type, place);
            element = Inner(elementType, place);
        }

        varies =
            type.Kind == JsonTypeInfoKind.Object ? !type.Type.IsSealed || members.Count > 0 : element?.varies == true;
    }

    /// <exception cref="NotSupportedException">A part of the value would be lost. The message names it.</exception>
    public static void Require<T>(JsonTypeInfo<T> type, T value)
    {
        JsonShape shape = Checked.GetValue(type, static root => new JsonShape(
            Nullable.GetUnderlyingType(root.Type) is null ? root : InfoOf(root.Type, root),
            []
        ));
        if (shape.varies)
        {
            // The serializer has refused a cycle already, unless it handles references.
            shape.Visit(value, type.Options.ReferenceHandler is null ? null : new(ReferenceEqualityComparer.Instance));
        }
    }

    /// <summary>The member is written and read back by the metadata of its type, and not by a converter of its own.</summary>
    public static bool IsNested(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member is { Get: not null, CustomConverter: null } && IsReadBack(member, owner);

    public static string NameOf(JsonPropertyInfo member) =>
        (member.AttributeProvider as MemberInfo)?.Name ?? member.Name;

    private static JsonTypeInfo InfoOf(Type inner, JsonTypeInfo outer) =>
        outer.Options.GetTypeInfo(Nullable.GetUnderlyingType(inner) ?? inner);

    private static bool IsReadBack(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member.Set is not null
        || member.AssociatedParameter is not null
        || (
            (
                member.ObjectCreationHandling
                ?? owner.PreferredPropertyObjectCreationHandling
                ?? owner.Options.PreferredObjectCreationHandling
            ) == JsonObjectCreationHandling.Populate
            && !member.PropertyType.IsValueType
            && InfoOf(member.PropertyType, owner).CreateObject is not null
        );

    private static void RequireReadable(JsonTypeInfo type)
    {
        // No value has an abstract type. Each is checked as the derived type that it has.
        if (type.Type.IsAbstract)
        {
            return;
        }

        if (type.CreateObject is null && type.Properties.All(member => member.AssociatedParameter is null))
        {
            throw LostMembers.Refuse(
                $"{type.Type.Name} could not be read back, because it has no constructor for JSON",
                "Give it one public constructor, or mark one with [JsonConstructor]."
            );
        }

        ILookup<bool, string> byLoss = type.Properties.ToLookup(
            member => member.Get is not null && !IsReadBack(member, type),
            NameOf
        );
        LostMembers.Require(
            type.Type,
            [.. byLoss[true]],
            byLoss[false],
            "Give it a public setter or a constructor parameter. If it is computed, mark it with [JsonIgnore]."
        );
        foreach (FieldInfo field in LostMembers.FieldsOf(type.Type))
        {
            if (
                field.IsPublic
                && !type.Properties.Any(member => NameOf(member) == field.Name)
                && !field.IsDefined(typeof(JsonIgnoreAttribute))
            )
            {
                throw LostMembers.Refuse(
                    $"The field {type.Type.Name}.{field.Name} would not be stored",
                    "Set IncludeFields in the JSON options, or mark the field with [JsonIgnore]."
                );
            }
        }
    }

    private static void RequireOrder(Type collection, string place)
    {
        Type? kind = collection.IsGenericType ? collection.GetGenericTypeDefinition() : null;
        if (
            kind == typeof(Stack<>)
            || kind == typeof(ConcurrentStack<>)
            || kind == typeof(ImmutableStack<>)
            || kind == typeof(IImmutableStack<>)
        )
        {
            throw LostMembers.Refuse($"A stack{place} would be read back in reverse order", "Use a list.");
        }
    }

    /// <summary>The metadata does not tell which collections the serializer can make, so it reads an empty one.</summary>
    private static void RequireCreatable(JsonTypeInfo collection, string place)
    {
        try
        {
            _ = JsonSerializer.Deserialize(collection.KeyType is null ? "[]"u8 : "{}"u8, collection);
        }
        catch (NotSupportedException)
        {
            throw LostMembers.Refuse(
                $"A {collection.Type.Name.Split('`')[0]}{place} could not be read back",
                "Use a list, an array or a dictionary. If the member is computed, mark it with [JsonIgnore]."
            );
        }
    }

    private void Visit(object? value, HashSet<object>? seen)
    {
        if (value is null || seen?.Add(value) == false)
        {
            return;
        }

        if (element is not null)
        {
            // A dictionary that is only generic gives pairs, which have no getter here.
            foreach (
                object? item in (value as IDictionary)?.Values
                    ?? (type.KeyType is null ? value as IEnumerable : null)
                    ?? Array.Empty<object>()
            )
            {
                element.Visit(item, seen);
            }

            return;
        }

        Type actual = value.GetType();
        JsonShape shape =
            actual == type.Type
                ? this
                : derived.GetValueOrDefault(actual)
                    ?? throw LostMembers.Derived(
                        type.Type,
                        actual,
                        $"Mark {type.Type.Name} with [JsonDerivedType(typeof({actual.Name}), \"name\")]."
                    );
        foreach ((Func<object, object?> get, JsonShape inner) in shape.members)
        {
            inner.Visit(get(value), seen);
        }
    }
}
