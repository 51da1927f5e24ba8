using System.Text.Json.Serialization;

namespace Loom;

/// <summary>What happened to a key.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<WatchEventKind>))]
public enum WatchEventKind
{
    /// <summary>It was put.</summary>
    Put,

    /// <summary>It was deleted.</summary>
    Delete,
}
