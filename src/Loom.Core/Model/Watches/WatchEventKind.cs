using System.Text.Json.Serialization;

namespace Loom;

/// <summary>What happened to a key.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<WatchEventKind>))]
public enum WatchEventKind
{
    /// <summary>The key was put.</summary>
    Put,

    /// <summary>The key was deleted.</summary>
    Delete,
}
