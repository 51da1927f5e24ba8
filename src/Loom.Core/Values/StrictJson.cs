using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>
/// Makes metadata whose read fails if a value has an unknown member. That is the only way to learn of one that costs other
/// values nothing.
/// </summary>
internal static class StrictJson
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Changed = [];

    public static JsonTypeInfo<T> Of<T>(JsonTypeInfo<T> type) =>
        Changed.GetValue(type.Options, Change).GetTypeInfo<T>();

    private static JsonSerializerOptions Change(JsonSerializerOptions options)
    {
        JsonSerializerOptions changed = new(options) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow };
        changed.MakeReadOnly();
        return changed;
    }
}
