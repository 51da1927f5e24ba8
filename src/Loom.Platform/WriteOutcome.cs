using System.Text.Json.Serialization;

namespace Loom;

/// <summary>What is known of a write that failed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<WriteOutcome>))]
public enum WriteOutcome : byte
{
    /// <summary>It was not and will not be applied: safe to retry as a new write.</summary>
    NotApplied = 1,

    /// <summary>It may have been applied, or may still be.</summary>
    Unknown = 2,
}
