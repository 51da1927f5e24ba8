using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// Serializes the requests for the timings of writes, and their responses. Members may run different versions, so only
/// ever add optional fields.
/// </summary>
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
    /// <summary>Returns the items in a member's response, or a sentence that says why there are none.</summary>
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
            // This is reported as a problem below, so that one bad response does not lose those of the other members.
        }

        return (null, $"{response.Member.Name} gave a response that this version cannot read.");
    }
}

/// <summary>
/// Identifies a log entry. It needs the term, because a member that followed an earlier leader may have another entry
/// at the same index.
/// </summary>
internal readonly record struct EntryName(long Index, long Term);

internal sealed record SlowestWritesRequest(int Count, TimeSpan Within, bool ShowsKeys);

/// <summary>
/// A report, and how long ago its write started. The receiver converts that age into a time of its own clock.
/// </summary>
internal sealed record AgedReport(TimeSpan Age, WriteReport Report);
