using System.Numerics;

namespace Loom.Core.Model;

/// <summary>Computes the operators and casts of numbers as C# does. Where C# would throw, the result is null.</summary>
/// <remarks>
/// An index stores that null, so that it refuses no write. A query fails instead (<see cref="Evaluator.Failure"/>).
/// </remarks>
internal static class Arithmetic
{
    /// <summary>Computes an operator on two values that are not null. An overflow is charged as an exception.</summary>
    public static Scalar Apply(Term term, in Scalar left, in Scalar right, Action<long>? charge)
    {
        try
        {
            return (left.Kind, right.Kind) switch
            {
                (ScalarKind.Integer, ScalarKind.Integer) => OfIntegers(term, left.Integer, right.Integer),
                (ScalarKind.Decimal, ScalarKind.Decimal) => Divides(term) && right.Decimal == 0
                    ? Scalar.Null
                    : Scalar.Of(Compute(term.Kind, left.Decimal, right.Decimal)),
                (ScalarKind.Double, ScalarKind.Double) => Rounded(term, Compute(term.Kind, left.Double, right.Double)),
                _ => TimeFunctions.Apply(term.Kind, left, right),
            };
        }
        catch (Exception outside) when (outside is OverflowException or ArgumentOutOfRangeException)
        {
            charge?.Invoke(Evaluator.ExceptionBytes);
            return Scalar.Null;
        }
    }

    /// <summary>Casts a number to the form of a term. An overflow is charged as an exception.</summary>
    public static Scalar Convert(Term term, in Scalar value, Action<long>? charge)
    {
        try
        {
            return (value.Kind, term.FormKind) switch
            {
                (ScalarKind.Integer, ScalarKind.Integer) => Wrapped(term, value.Integer),
                (ScalarKind.Integer, ScalarKind.Decimal) => Scalar.Of((decimal)value.Integer),
                (ScalarKind.Integer, ScalarKind.Double) => NearestOfInteger(term, value.Integer),
                (ScalarKind.Decimal, ScalarKind.Integer) => Exact(term, (Int128)value.Decimal),
                (ScalarKind.Decimal, ScalarKind.Double) => Nearest(term, value.Decimal),
                (ScalarKind.Double, ScalarKind.Integer) => Saturated(term, value.Double),
                (ScalarKind.Double, ScalarKind.Decimal) => Scalar.Of((decimal)value.Double),
                (ScalarKind.Double, ScalarKind.Double) => Rounded(term, value.Double),
                _ => throw new FormatException($"A value of the kind {value.Kind} cannot be cast to {term.Form}."),
            };
        }
        catch (OverflowException)
        {
            charge?.Invoke(Evaluator.ExceptionBytes);
            return Scalar.Null;
        }
    }

    public static bool Divides(Term term) => term.Kind is TermKind.Divide or TermKind.Remainder;

    /// <summary>Returns why C# would throw for an operator, given its operands, which are not null, and its result.</summary>
    public static ArithmeticFailure FailureOf(Term term, in Scalar left, in Scalar right, in Scalar result)
    {
        if (result.IsNull)
        {
            bool isByZero =
                Divides(term) && (right.Kind == ScalarKind.Integer ? right.Integer == 0 : right.Decimal == 0);
            return isByZero ? ArithmeticFailure.DivideByZero : ArithmeticFailure.Overflow;
        }

        // .NET throws for the least integer and -1 even in an unchecked context.
        bool wraps =
            Divides(term)
            && right.Kind == ScalarKind.Integer
            && right.Integer == -1
            && Wrapped(term, -left.Integer).Integer != -left.Integer;
        return wraps ? ArithmeticFailure.Overflow : ArithmeticFailure.None;
    }

    private static Scalar OfIntegers(Term term, Int128 left, Int128 right) =>
        term.Kind switch
        {
            _ when Divides(term) && right == 0 => Scalar.Null,
            TermKind.BitAnd => Scalar.Of(left & right),
            TermKind.BitOr => Scalar.Of(left | right),
            _ => Wrapped(term, Compute(term.Kind, left, right)),
        };

    private static T Compute<T>(TermKind kind, T left, T right)
        where T : INumber<T> =>
        kind switch
        {
            TermKind.Add => left + right,
            TermKind.Subtract => left - right,
            TermKind.Multiply => left * right,
            TermKind.Divide => left / right,
            TermKind.Remainder => left % right,
            _ => throw new FormatException($"{kind} is no operator of these numbers."),
        };

    private static Scalar Rounded(Term term, double value) =>
        Scalar.Of(term.Form == KeyForms.Float ? (float)value : value);

    /// <summary>Returns the nearest float or double. A detour through a double would round a float twice.</summary>
    private static Scalar Nearest<T>(Term term, T value)
        where T : INumber<T> =>
        term.Form == KeyForms.Float ? Scalar.Of(float.CreateChecked(value)) : Scalar.Of(double.CreateChecked(value));

    /// <summary>.NET rounds an Int128 to a float twice, so a value that fits is cast from 64 bits, as in the caller's C#.</summary>
    private static Scalar NearestOfInteger(Term term, Int128 value) =>
        value < long.MinValue || value > ulong.MaxValue ? Rounded(term, (double)value)
        : value < 0 ? Nearest(term, (long)value)
        : Nearest(term, (ulong)value);

    private static Scalar Wrapped(Term term, Int128 value)
    {
        int unused = 64 - term.Bits;
        ulong shifted = (ulong)value << unused;
        return term.IsUnsigned ? Scalar.Of((Int128)(shifted >> unused)) : Scalar.Of((long)shifted >> unused);
    }

    private static Scalar Exact(Term term, Int128 value) =>
        Wrapped(term, value).Integer == value ? Scalar.Of(value) : Scalar.Null;

    /// <summary>Cuts off the fraction. A value that the type cannot hold becomes its nearest limit, and NaN becomes 0.</summary>
    private static Scalar Saturated(Term term, double value)
    {
        Int128 count = Int128.One << term.Bits;
        Int128 least = term.IsUnsigned ? 0 : -count / 2;
        return Scalar.Of(Int128.Clamp(Int128.CreateSaturating(value), least, least + count - 1));
    }
}
