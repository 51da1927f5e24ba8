#pragma warning disable CS0660, CS0661

using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom.LowLevel;

/// <summary>
/// The left side of a condition on a key's value. Values are compared as unsigned bytes, and a value sorts before any
/// longer one that starts with it.
/// </summary>
[SuppressMessage("Usage", "CA2231", Justification = "the operators build conditions, they do not compare operands")]
public readonly struct CompareValue
{
    private readonly KeyRange range;

    internal CompareValue(KeyRange range) => this.range = range;

    /// <summary>Creates the condition that the value equals these bytes.</summary>
    public static Compare operator ==(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Equal, right);

    /// <summary>Creates the condition that the key exists and its value differs from these bytes.</summary>
    public static Compare operator !=(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.NotEqual, right);

    /// <summary>
    /// Creates the condition that the value equals a text, as a put stores it. For a JSON string that another client
    /// wrote, compare bytes.
    /// </summary>
    public static Compare operator ==(CompareValue left, string right) => left == Bytes.Strict.GetBytes(right);

    /// <summary>
    /// Creates the condition that the key exists and its value differs from a text, as a put stores it.
    /// </summary>
    public static Compare operator !=(CompareValue left, string right) => left != Bytes.Strict.GetBytes(right);

    /// <summary>Creates the condition that the value sorts before these bytes.</summary>
    public static Compare operator <(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Less, right);

    /// <summary>Creates the condition that the value sorts after these bytes.</summary>
    public static Compare operator >(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Greater, right);

    private Compare With(CompareOperator result, ReadOnlyMemory<byte> value) =>
        new(range, CompareTarget.Value, result, 0, value);
}
