using System.Text.Json.Serialization;

namespace Loom;

/// <summary>Says whether a write that failed with an error may still have been applied.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<WriteOutcome>))]
public enum WriteOutcome : byte
{
    /// <summary>The write was not applied and never will be, so it is safe to retry it as a new write.</summary>
    NotApplied = 1,

    /// <summary>The write may have been applied, or may still be applied later.</summary>
    Unknown = 2,
}
