using Loom.Core.Model;

namespace Loom.LowLevel;

/// <summary>
/// One condition of a <see cref="Transaction"/>. <see cref="Conditions"/> has the short way to write one.
/// </summary>
public sealed record Compare
{
    /// <summary>Creates a condition on a number, or on a value.</summary>
    public Compare(
        KeyRange range,
        CompareTarget target,
        CompareOperator @operator,
        long number = 0,
        ReadOnlyMemory<byte> value = default
    )
    {
        Range = range;
        Target = target;
        Operator = @operator;
        Number = number;
        Value = value;
    }

    /// <summary>The key, or a range for all of whose keys the condition must hold.</summary>
    public KeyRange Range { get; init; }

    /// <summary>Which property of the key is compared.</summary>
    public CompareTarget Target { get; init; }

    /// <summary>How the property is compared with the operand.</summary>
    public CompareOperator Operator { get; init; }

    /// <summary>The number with which the condition compares a key's version, revision or lease.</summary>
    public long Number { get; init; }

    /// <summary>The bytes with which the condition compares a key's value.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>What the range selects. By default, that is keys.</summary>
    internal RangeSource Source { get; init; }

    /// <summary>Whether the condition needs stored values, and not only the index of keys.</summary>
    internal bool ReadsValues => Target == CompareTarget.Value || Source == RangeSource.Matches;

    /// <summary>
    /// Returns whether both are the same condition. The range and the operand are compared by the content of their
    /// bytes.
    /// </summary>
    public bool Equals(Compare? other) =>
        other is not null
        && Range == other.Range
        && (Target, Operator, Number, Source) == (other.Target, other.Operator, other.Number, other.Source)
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Range.Start, Bytes.Hash(Value, Number));
}
