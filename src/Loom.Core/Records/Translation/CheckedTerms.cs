using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Builds the terms for integers in a <c>checked</c> context, which fail where the plain ones wrap around.</summary>
/// <remarks>
/// They compute with decimals, which hold each integer exactly, and whose cast to an integer is always checked. So they need
/// no new kind of term, which an older member could not read.
/// </remarks>
internal static class CheckedTerms
{
    /// <summary>Returns the term for an operator on two integers of a type.</summary>
    public static Term Compute(TermKind kind, Term left, Term right, Type type) =>
        Cast(new Term(kind, ToDecimal(left), ToDecimal(right)).WithType(typeof(decimal)), type);

    /// <summary>Returns the term for the cast of an integer to another type of integer.</summary>
    public static Term CastInteger(Term number, Type type) => Cast(ToDecimal(number), type);

    /// <summary>Returns the term for the cast of a float or a double to a type of integer.</summary>
    public static Term CastDouble(Term number, Type type)
    {
        Term cast = Cast(number, type);
        double count = Math.ScaleB(1, cast.Bits);
        double least = cast.IsUnsigned ? 0 : -count / 2;

        // The cast cuts a fraction off. Below the least long, the next double is further away than 1.
        Term above = Term.Of(Scalar.Of(Math.Min(least - 1, Math.BitDecrement(least))));
        Term below = Term.Of(Scalar.Of(least + count));
        Term fits = Logic.Or(Logic.IsNull(number), Logic.And(Logic.Less(above, number), Logic.Less(number, below)));
        return new(TermKind.If, fits, cast, Cast(Term.Of(Scalar.Of(decimal.MaxValue)), type));
    }

    private static Term ToDecimal(Term integer) =>
        integer is { Kind: TermKind.Constant, Value.Kind: ScalarKind.Integer }
            ? Term.Of(Scalar.Of((decimal)integer.Value.Integer))
            : Cast(integer, typeof(decimal));

    private static Term Cast(Term number, Type type) => new Term(TermKind.Convert, number).WithType(type);
}
