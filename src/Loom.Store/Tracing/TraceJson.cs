using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>The requests about writes and their responses. Members differ in version: only add optional fields.</summary>
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(EntryName[]))]
[JsonSerializable(typeof(EntryReport[]))]
[JsonSerializable(typeof(SlowestWritesRequest))]
[JsonSerializable(typeof(AgedReport[]))]
internal sealed partial class TraceJson : JsonSerializerContext
{
    /// <summary>The items of a member's response, or the sentence that says why there are none.</summary>
    public static (T[]? Items, string? Problem) Read<T>(MemberResponse response, JsonTypeInfo<T[]> type)
    {
        if (response.Problem is not null)
        {
            return (null, response.Problem);
        }

        try
        {
            if (
                JsonSerializer.Deserialize(response.Bytes.Span, type) is { } items
                && items.All(item => item is not null)
            )
            {
                return (items, null);
            }
        }
        catch (JsonException)
        {
            // Told below: one member's response must not cost those of the others.
        }

        return (null, $"{response.Member.Name} gave a response that this version cannot read.");
    }
}

/// <summary>The index alone may name another entry on a member that followed an earlier leader.</summary>
internal readonly record struct EntryName(long Index, long Term);

internal sealed record SlowestWritesRequest(int Count, TimeSpan Within, bool ShowsKeys);

/// <summary>A report, and how long ago its write began. The caller turns that into a time of its own clock.</summary>
internal sealed record AgedReport(TimeSpan Age, WriteReport Report);
