using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>How a compare relates its target to the operand.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CompareOperator>))]
public enum CompareOperator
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
