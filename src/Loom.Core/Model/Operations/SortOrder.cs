using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>The direction in which the keys of a range read are sorted.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<SortOrder>))]
public enum SortOrder : byte
{
    /// <summary>No direction is asked for, and the keys come in key order.</summary>
    None = 0,

    /// <summary>Ascending by the sort target.</summary>
    Ascend = 1,

    /// <summary>Descending by the sort target.</summary>
    Descend = 2,
}
