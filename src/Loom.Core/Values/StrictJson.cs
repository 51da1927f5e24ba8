using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>
/// Makes metadata whose read fails if a value lacks a mandatory member (<see cref="StateMembers.NoteMandatory"/>). That is the only way
/// to learn of a missing member that costs a complete value nothing.
/// </summary>
internal static class StrictJson
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Changed = [];

    public static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> type) =>
        Changed.GetValue(type.Options, Change).GetTypeInfo<T>();

    private static JsonSerializerOptions Change(JsonSerializerOptions options)
    {
        JsonSerializerOptions changed = new(options)
        {
            TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(Require),
        };
        changed.MakeReadOnly();
        return changed;
    }

    private static void Require(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties.Where(StateMembers.IsMandatory))
        {
            member.IsRequired = true;
        }
    }
}
