using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>How a condition compares a property of a key with its operand.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CompareOperator>))]
public enum CompareOperator
{
    /// <summary>The property must equal the operand.</summary>
    Equal = 0,

    /// <summary>The property must be greater than the operand.</summary>
    Greater = 1,

    /// <summary>The property must be less than the operand.</summary>
    Less = 2,

    /// <summary>The property must differ from the operand.</summary>
    NotEqual = 3,
}
