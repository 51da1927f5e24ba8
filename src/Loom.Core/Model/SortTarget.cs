using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>What a range is sorted by.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<SortTarget>))]
public enum SortTarget : byte
{
    /// <summary>The key.</summary>
    Key = 0,

    /// <summary>The version.</summary>
    Version = 1,

    /// <summary>The create revision.</summary>
    Create = 2,

    /// <summary>The mod revision.</summary>
    Mod = 3,

    /// <summary>The value.</summary>
    Value = 4,
}
