using Loom.Store.Model;

namespace Loom.LowLevel;

/// <summary>One condition of a transaction; over a range it must hold for all keys in it.</summary>
/// <param name="Range">The key or keys.</param>
/// <param name="Target">What is compared.</param>
/// <param name="Operator">How.</param>
/// <param name="Number">Operand of Version, Create, Mod, Lease.</param>
/// <param name="Value">Operand of Value.</param>
public sealed record Compare(
    KeyRange Range,
    CompareTarget Target,
    CompareOperator Operator,
    long Number = 0,
    ReadOnlyMemory<byte> Value = default
)
{
    /// <summary>The same condition: the bytes of range and operand count, not where they are.</summary>
    public bool Equals(Compare? other) =>
        other is not null
        && Range == other.Range
        && (Target, Operator, Number) == (other.Target, other.Operator, other.Number)
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Range.Start, Bytes.Hash(Value, Number));
}
