using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Keeps a <c>JsonSerializerContext</c> from storing computed properties, as <see cref="StateContract"/> does for reflection.</summary>
internal static class ContextState
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Changed = [];

    /// <summary>Returns the same metadata without computed properties. Metadata that is not a context's own stays as it is.</summary>
    public static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> type) =>
        type is { OriginatingResolver: JsonSerializerContext, IsReadOnly: true }
            ? (JsonTypeInfo<T>)Changed.GetValue(type.Options, Change).GetTypeInfo(typeof(T))
            : type;

    private static JsonSerializerOptions Change(JsonSerializerOptions options)
    {
        JsonSerializerOptions changed = new(options)
        {
            TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(DropComputed),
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
