namespace Loom.Core.Model;

/// <summary>Tells from a term alone whether a record can give it an <see cref="ArithmeticFailure"/>. In doubt it can.</summary>
internal static class FailingTerms
{
    /// <summary>Returns whether this term, or one inside it, can fail. Null stands for no term.</summary>
    public static bool MayFail(Term? term) => term?.Has(MayFailItself) == true;

    /// <summary>Returns whether a term is null for each record on which it fails, so that an index on it lists those.</summary>
    public static bool FailsAsNull(Term term)
    {
        bool passesNullOn =
            term.Kind
            is (>= TermKind.Add and <= TermKind.AddMonths)
                or TermKind.Convert
                or TermKind.TimePart
                or TermKind.NewDate;

        // The least integer divided by -1 wraps around in an index.
        bool wraps = Arithmetic.Divides(term) && term.FormKind == ScalarKind.Integer && MayFailItself(term);
        return !MayFail(term) || (passesNullOn && !wraps && Array.TrueForAll(term.Operands, FailsAsNull));
    }

    private static bool MayFailItself(Term term) =>
        term.Kind switch
        {
            TermKind.Subtract when KindOf(term.Operands[1]) == ScalarKind.Time => false,
            TermKind.Add or TermKind.Subtract or TermKind.Multiply => !IsIntegerOrDouble(term),
            TermKind.Divide or TermKind.Remainder => term.FormKind != ScalarKind.Double
                && !IsSafeDivisor(term.Operands[1]),
            TermKind.AddMonths or TermKind.NewDate => true,
            TermKind.Convert when term.FormKind == ScalarKind.Integer => !IsIntegerOrDouble(term.Operands[0]),
            TermKind.Convert when term.FormKind == ScalarKind.Decimal => KindOf(term.Operands[0]) != ScalarKind.Integer,
            _ => false,
        };

    private static bool IsSafeDivisor(Term divisor) =>
        divisor is { Kind: TermKind.Constant, Value: var value }
        && (
            value.Kind == ScalarKind.Integer
                ? value.Integer >= 1
                : value.Kind == ScalarKind.Decimal && value.Decimal >= 1
        );

    private static bool IsIntegerOrDouble(Term term) => KindOf(term) is ScalarKind.Integer or ScalarKind.Double;

    private static ScalarKind KindOf(Term term) =>
        term.Kind switch
        {
            TermKind.Constant => term.Value.Kind,
            TermKind.Length or TermKind.Count => ScalarKind.Integer,
            _ => term.FormKind,
        };
}
