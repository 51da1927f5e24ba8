#pragma warning disable CS0660, CS0661

using System.Diagnostics.CodeAnalysis;

namespace Loom.LowLevel;

/// <summary>
/// The left side of a condition on a number. There are no ≤ and ≥ in the protocol: use &lt; and &gt;.
/// </summary>
[SuppressMessage("Usage", "CA2231", Justification = "the operators build conditions, they do not compare operands")]
// the operators build conditions: equality of the struct itself stays the default
public readonly struct CompareNumber
{
    private readonly KeyRange range;
    private readonly CompareTarget target;

    internal CompareNumber(KeyRange range, CompareTarget target)
    {
        this.range = range;
        this.target = target;
    }

    /// <summary>Equal.</summary>
    public static Compare operator ==(CompareNumber left, long right) => left.With(CompareOperator.Equal, right);

    /// <summary>Not equal.</summary>
    public static Compare operator !=(CompareNumber left, long right) => left.With(CompareOperator.NotEqual, right);

    /// <summary>Less.</summary>
    public static Compare operator <(CompareNumber left, long right) => left.With(CompareOperator.Less, right);

    /// <summary>Greater.</summary>
    public static Compare operator >(CompareNumber left, long right) => left.With(CompareOperator.Greater, right);

    /// <summary>Equal to a revision.</summary>
    public static Compare operator ==(CompareNumber left, Revision right) => left == right.Number;

    /// <summary>Not equal to a revision.</summary>
    public static Compare operator !=(CompareNumber left, Revision right) => left != right.Number;

    /// <summary>Less than a revision.</summary>
    public static Compare operator <(CompareNumber left, Revision right) => left < right.Number;

    /// <summary>Greater than a revision.</summary>
    public static Compare operator >(CompareNumber left, Revision right) => left > right.Number;

    /// <summary>The key has this lease.</summary>
    public static Compare operator ==(CompareNumber left, LeaseId right) => left == right.Number;

    /// <summary>The key does not have this lease.</summary>
    public static Compare operator !=(CompareNumber left, LeaseId right) => left != right.Number;

    private Compare With(CompareOperator result, long number) => new(range, target, result, number);
}
