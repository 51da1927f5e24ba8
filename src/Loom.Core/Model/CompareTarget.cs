using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>What a compare looks at.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CompareTarget>))]
public enum CompareTarget
{
    /// <summary>Version of the key; 0 when absent.</summary>
    Version = 0,

    /// <summary>Create revision; 0 when absent.</summary>
    Create = 1,

    /// <summary>Mod revision; 0 when absent.</summary>
    Mod = 2,

    /// <summary>Value; an absent key fails every value compare.</summary>
    Value = 3,

    /// <summary>Lease id; 0 when none.</summary>
    Lease = 4,
}
