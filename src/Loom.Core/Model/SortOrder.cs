using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>Order of a range's response.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<SortOrder>))]
public enum SortOrder : byte
{
    /// <summary>Key order.</summary>
    None = 0,

    /// <summary>Ascending by the sort target.</summary>
    Ascend = 1,

    /// <summary>Descending by the sort target.</summary>
    Descend = 2,
}
