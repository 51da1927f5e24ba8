#pragma warning disable CS0660, CS0661

using System.Diagnostics.CodeAnalysis;
using Loom.Store.Model;

namespace Loom.LowLevel;

/// <summary>
/// The left side of a condition on a value: bytes compare as unsigned, a prefix before what it begins.
/// </summary>
[SuppressMessage("Usage", "CA2231", Justification = "the operators build conditions, they do not compare operands")]
public readonly struct CompareValue
{
    private readonly KeyRange range;

    internal CompareValue(KeyRange range) => this.range = range;

    /// <summary>Equal.</summary>
    public static Compare operator ==(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Equal, right);

    /// <summary>Not equal (and the key exists).</summary>
    public static Compare operator !=(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.NotEqual, right);

    /// <summary>Equal to a text, as a put stores it. For a JSON string that another client wrote, compare bytes.</summary>
    public static Compare operator ==(CompareValue left, string right) => left == Bytes.Strict.GetBytes(right);

    /// <summary>Not equal to a text, as a put stores it (and the key exists).</summary>
    public static Compare operator !=(CompareValue left, string right) => left != Bytes.Strict.GetBytes(right);

    /// <summary>Less.</summary>
    public static Compare operator <(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Less, right);

    /// <summary>Greater.</summary>
    public static Compare operator >(CompareValue left, ReadOnlyMemory<byte> right) =>
        left.With(CompareOperator.Greater, right);

    private Compare With(CompareOperator result, ReadOnlyMemory<byte> value) =>
        new(range, CompareTarget.Value, result, 0, value);
}
