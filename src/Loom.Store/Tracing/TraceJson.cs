using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>The questions about writes and their answers. Members differ in version: only add optional fields.</summary>
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(EntryName[]))]
[JsonSerializable(typeof(EntryFacts[]))]
[JsonSerializable(typeof(SlowestQuestion))]
[JsonSerializable(typeof(AgedReport[]))]
internal sealed partial class TraceJson : JsonSerializerContext
{
    /// <summary>The items of a member's answer, or the sentence that says why there are none.</summary>
    public static (T[]? Items, string? Problem) Read<T>(MemberAnswer answer, JsonTypeInfo<T[]> type)
    {
        if (answer.Problem is not null)
        {
            return (null, answer.Problem);
        }

        try
        {
            if (JsonSerializer.Deserialize(answer.Bytes.Span, type) is { } items && items.All(item => item is not null))
            {
                return (items, null);
            }
        }
        catch (JsonException)
        {
            // Told below: one member's answer must not cost those of the others.
        }

        return (null, $"{answer.Member.Name} gave an answer that this version cannot read.");
    }
}

/// <summary>The index alone may name another entry on a member that followed an earlier leader.</summary>
internal readonly record struct EntryName(long Index, long Term);

internal sealed record SlowestQuestion(int Count, TimeSpan Within, bool ShowsKeys);

/// <summary>A report, and how long ago its write began. The asker turns that into a time of its own clock.</summary>
internal sealed record AgedReport(TimeSpan Age, WriteReport Report);
