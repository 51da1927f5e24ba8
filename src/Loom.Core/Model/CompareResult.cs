using System.Text.Json.Serialization;

namespace Loom.Store;

/// <summary>How a compare relates its target to the operand.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CompareResult>))]
public enum CompareResult
{
    /// <summary>Equal.</summary>
    Equal = 0,

    /// <summary>Greater.</summary>
    Greater = 1,

    /// <summary>Less.</summary>
    Less = 2,

    /// <summary>Not equal.</summary>
    NotEqual = 3,
}
