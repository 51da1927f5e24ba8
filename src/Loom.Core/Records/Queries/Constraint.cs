using Loom.Core.Model;

namespace Loom.Core.Records;

internal enum ConstraintKind
{
    /// <summary>The subject is one of the values.</summary>
    OneOf,
    Above,
    AtLeast,
    Below,
    AtMost,
    StartsWith,

    /// <summary>The subject starts with the value if case and accents are ignored, as they are in the order of an index.</summary>
    StartsInAnyCase,
    NotNull,
}

/// <summary>One way to read a condition: as a limit on the value of one term, which the order of an index can serve.</summary>
/// <param name="Condition">The condition. It holds exactly if the limit does, except for one from <see cref="ImpliedBy"/>.</param>
/// <param name="Subject">The term.</param>
/// <param name="Kind">The kind of limit.</param>
/// <param name="Values">The constants. A bound has one.</param>
internal sealed record Constraint(Term Condition, Term Subject, ConstraintKind Kind, params Scalar[] Values)
{
    private bool ExcludesNull => Kind != ConstraintKind.OneOf || !Values.Contains(Scalar.Null);

    /// <summary>Returns all ways to read a condition, the most telling first.</summary>
    public static IEnumerable<Constraint> Of(Term condition)
    {
        if (OnValue(condition) is { } onValue)
        {
            yield return onValue;
        }

        // An index may hold the result of a condition, or that of its opposite.
        yield return new(condition, condition, ConstraintKind.OneOf, Scalar.Of(true));
        yield return new(condition, Logic.Not(condition), ConstraintKind.OneOf, Scalar.Of(false));
    }

    /// <summary>
    /// Returns the limits that a condition of a query sets. Beside those that say the same, there may be wider ones: a search
    /// that ignores case can use an index on the plain text, or on the text in lower case.
    /// </summary>
    public static IEnumerable<Constraint> ImpliedBy(Term condition)
    {
        if (
            OnValue(condition)
            is not {
                Kind: ConstraintKind.OneOf or ConstraintKind.StartsWith,
                Subject: { Kind: TermKind.Lower or TermKind.Upper, Operands: [var text] },
                Values: [var sought]
            }
        )
        {
            return Of(condition);
        }

        // Only for ASCII is it certain that a change of case leaves the place in the order as it is.
        int other = sought.Bytes.IndexOfAnyExceptInRange((byte)0, (byte)0x7F);
        Scalar start = other < 0 ? sought : sought.Slice(ScalarKind.Text, 0, other);
        Term[] subjects = start.Length == 0 ? [] : [text, new(TermKind.Lower, text)];
        return Of(condition)
            .Concat(
                subjects.Select(subject => new Constraint(condition, subject, ConstraintKind.StartsInAnyCase, start))
            );
    }

    /// <summary>Returns whether each record that meets this constraint meets the other too.</summary>
    public bool Implies(Constraint other) =>
        Subject.Equals(other.Subject)
        && (Kind, other.Kind) switch
        {
            (_, ConstraintKind.NotNull) => ExcludesNull,
            (ConstraintKind.OneOf, _) => Array.TrueForAll(Values, other.Allows),
            (ConstraintKind.Above or ConstraintKind.AtLeast, ConstraintKind.Above or ConstraintKind.AtLeast)
            or (ConstraintKind.Below or ConstraintKind.AtMost, ConstraintKind.Below or ConstraintKind.AtMost) =>
                other.Allows(Values[0]) || (Kind == other.Kind && Values[0].Equals(other.Values[0])),
            _ => false,
        };

    /// <summary>Returns whether no record meets both this constraint and another.</summary>
    public bool Excludes(Constraint other) =>
        Kind == ConstraintKind.OneOf && Subject.Equals(other.Subject) && !Array.Exists(Values, other.Allows);

    private static Constraint? OnValue(Term condition) =>
        condition switch
        {
            { Kind: TermKind.In, Operands: [var subject] } => new(
                condition,
                subject,
                ConstraintKind.OneOf,
                condition.Values!
            ),
            {
                Kind: TermKind.Not,
                Operands: [{ Kind: TermKind.In, Values: [{ IsNull: true }], Operands: [var subject] }]
            } => new(condition, subject, ConstraintKind.NotNull),
            {
                Kind: TermKind.Less or TermKind.LessOrEqual,
                Operands: [var subject, { Kind: TermKind.Constant } bound]
            } => new(
                condition,
                subject,
                condition.Kind == TermKind.Less ? ConstraintKind.Below : ConstraintKind.AtMost,
                bound.Value
            ),
            {
                Kind: TermKind.Less or TermKind.LessOrEqual,
                Operands: [{ Kind: TermKind.Constant } bound, var subject]
            } => new(
                condition,
                subject,
                condition.Kind == TermKind.Less ? ConstraintKind.Above : ConstraintKind.AtLeast,
                bound.Value
            ),
            { Kind: TermKind.StartsWith, Operands: [var subject, { Kind: TermKind.Constant } prefix] } => new(
                condition,
                subject,
                ConstraintKind.StartsWith,
                prefix.Value
            ),
            _ => null,
        };

    private bool Allows(Scalar value) =>
        Kind switch
        {
            ConstraintKind.OneOf => Values.Contains(value),
            ConstraintKind.NotNull => !value.IsNull,
            _ when value.IsUnordered => false,
            ConstraintKind.Above => Scalar.Compare(value, Values[0]) > 0,
            ConstraintKind.AtLeast => Scalar.Compare(value, Values[0]) >= 0,
            ConstraintKind.Below => Scalar.Compare(value, Values[0]) < 0,
            ConstraintKind.AtMost => Scalar.Compare(value, Values[0]) <= 0,
            _ => value.Bytes.StartsWith(Values[0].Bytes),
        };
}
