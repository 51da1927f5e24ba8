using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Gives a <c>JsonSerializerContext</c> the rules that <see cref="StateContract"/> has for reflection: it stores no computed
/// properties, and a property that a record lacks gets its default.</summary>
internal static class ContextState
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Changed = [];

    /// <summary>Returns the same metadata with those rules. Metadata that is not a context's own stays as it is.</summary>
    public static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> type) =>
        type is { OriginatingResolver: JsonSerializerContext, IsReadOnly: true }
            ? Changed.GetValue(type.Options, Change).GetTypeInfo<T>()
            : type;

    private static JsonSerializerOptions Change(JsonSerializerOptions options)
    {
        JsonSerializerOptions changed = new(options)
        {
            TypeInfoResolver = options
                .TypeInfoResolver!.WithAddedModifier(DropComputed)
                .WithAddedModifier(UseDefaults)
                .WithAddedModifier(BlankObjects.RequireDrawnMembers),
        };
        changed.MakeReadOnly();
        return changed;
    }

    private static void DropComputed(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties.Where(one => IsComputed(one, type)).ToArray())
        {
            type.Properties.Remove(member);
        }
    }

    private static void UseDefaults(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties.Where(one => one.Get is not null))
        {
            bool isDeclared = TryFindDeclared(member, out object? value);
            if (isDeclared || member.AssociatedParameter is { HasDefaultValue: true, DefaultValue: not null })
            {
                StateMembers.NoteDeclaredDefault(member);
            }

            if (isDeclared && member is { AssociatedParameter: null, Set: { } set })
            {
                // The serializer calls this after the constructor, and before it sets the stored properties.
                type.OnDeserializing += target => set(target, value is Array array ? array.Clone() : value);
            }

            bool hasDefault = member.PropertyType.IsValueType || member.IsGetNullable;
            bool isExplicit =
                member.AttributeProvider?.IsDefined(typeof(JsonRequiredAttribute), inherit: false) == true;
            if (member.IsRequired && hasDefault && !isExplicit)
            {
                member.IsRequired = false;
                StateMembers.NoteMandatory(member);
            }
        }
    }

    /// <summary>Returns the advice, without its full stop, for a struct whose constructor a context does not call.</summary>
    public static string MarkConstructor(Type owner) =>
        $"Put [method: JsonConstructor] on {TypeFacts.NameOf(owner)}, or on its constructor if that is no primary one";

    /// <summary>Returns whether a property or its constructor parameter has a <c>[DefaultValue]</c>.</summary>
    public static bool TryFindDeclared(JsonPropertyInfo member, out object? value) =>
        DeclaredDefaults.TryFind(
            member.PropertyType,
            $"{TypeFacts.NameOf(member.DeclaringType)}.{JsonFaults.NameOf(member)}",
            [member.AttributeProvider, member.AssociatedParameter?.AttributeProvider],
            out value
        );

    /// <summary>An override stays, because an index on the abstract property could not tell that a derived type computes it.</summary>
    private static bool IsComputed(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member
            is {
                Set: null,
                AssociatedParameter: null,
                AttributeProvider: PropertyInfo { CanWrite: false, GetMethod.IsVirtual: false } source
            }
        && !source.IsDefined(typeof(JsonAttribute))
        && (owner.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling)
            != JsonObjectCreationHandling.Populate
        && !Array.Exists(StateField.Of(owner.Type), field => field.Name == source.Name);
}
