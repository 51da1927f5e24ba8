#pragma warning disable CS0660, CS0661

using System.Diagnostics.CodeAnalysis;

namespace Loom.LowLevel;

/// <summary>
/// The left side of a condition on a number, such as a key's version. The protocol has no ≤ and ≥, so use &lt; and
/// &gt;.
/// </summary>
[SuppressMessage("Usage", "CA2231", Justification = "the operators build conditions, they do not compare operands")]
// The operators build conditions, so the struct keeps its default equality.
public readonly struct CompareNumber
{
    private readonly KeyRange range;
    private readonly CompareTarget target;

    internal CompareNumber(KeyRange range, CompareTarget target)
    {
        this.range = range;
        this.target = target;
    }

    /// <summary>Creates the condition that the key's number equals <paramref name="right"/>.</summary>
    public static Compare operator ==(CompareNumber left, long right) => left.With(CompareOperator.Equal, right);

    /// <summary>Creates the condition that the key's number differs from <paramref name="right"/>.</summary>
    public static Compare operator !=(CompareNumber left, long right) => left.With(CompareOperator.NotEqual, right);

    /// <summary>Creates the condition that the key's number is less than <paramref name="right"/>.</summary>
    public static Compare operator <(CompareNumber left, long right) => left.With(CompareOperator.Less, right);

    /// <summary>Creates the condition that the key's number is greater than <paramref name="right"/>.</summary>
    public static Compare operator >(CompareNumber left, long right) => left.With(CompareOperator.Greater, right);

    /// <summary>Creates the condition that the key's revision equals <paramref name="right"/>.</summary>
    public static Compare operator ==(CompareNumber left, Revision right) => left == right.Number;

    /// <summary>Creates the condition that the key's revision differs from <paramref name="right"/>.</summary>
    public static Compare operator !=(CompareNumber left, Revision right) => left != right.Number;

    /// <summary>Creates the condition that the key's revision is older than <paramref name="right"/>.</summary>
    public static Compare operator <(CompareNumber left, Revision right) => left < right.Number;

    /// <summary>Creates the condition that the key's revision is newer than <paramref name="right"/>.</summary>
    public static Compare operator >(CompareNumber left, Revision right) => left > right.Number;

    /// <summary>Creates the condition that the key has this lease.</summary>
    public static Compare operator ==(CompareNumber left, LeaseId right) => left == right.Number;

    /// <summary>Creates the condition that the key does not have this lease.</summary>
    public static Compare operator !=(CompareNumber left, LeaseId right) => left != right.Number;

    private Compare With(CompareOperator result, long number) => new(range, target, result, number);
}
