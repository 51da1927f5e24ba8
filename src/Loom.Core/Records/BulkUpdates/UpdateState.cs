using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Records;

/// <summary>
/// How far a call of <c>UpdateInStepsAsync</c> has come. An update with a name stores this as JSON, in the same
/// transaction as each step (<see cref="NamedUpdate"/>).
/// </summary>
/// <param name="Query">A hash of the query's filter, which tells whether a later call means the same records.</param>
internal sealed record UpdateState(string Query)
{
    /// <summary>
    /// The id of the last record that the update has passed, in the order of the map's keys. It is null before the first
    /// step and after the last one.
    /// </summary>
    public byte[]? Position { get; init; }

    public bool IsDone { get; init; }

    /// <summary>How many records the update has read.</summary>
    public long Checked { get; init; }

    /// <summary>How many records it will have read at its end. Concurrent inserts and deletes make that an estimate.</summary>
    public long Total { get; init; }

    /// <summary>How many records it has written.</summary>
    public long Changed { get; init; }

    /// <summary>When its last step, or its error, was stored.</summary>
    public DateTimeOffset SavedAt { get; init; }

    /// <summary>The error that has stopped the update, or null if a step has succeeded since.</summary>
    public string? Error { get; init; }

    /// <summary>Parses a stored state. It returns null if the bytes are no state, because a caller has overwritten the key.</summary>
    public static UpdateState? Read(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            UpdateState? state = JsonSerializer.Deserialize(bytes.Span, UpdateJson.Default.UpdateState);
            return state is { Query: not null } ? state : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, UpdateJson.Default.UpdateState);
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(UpdateState))]
internal sealed partial class UpdateJson : JsonSerializerContext;
