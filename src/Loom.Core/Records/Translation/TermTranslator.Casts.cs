using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The casts between numbers, and the tests and casts of derived types.
internal sealed partial class TermTranslator
{
    /// <summary>Returns whether a cast between types of numbers changes no value, as one from int to long does.</summary>
    private static bool KeepsValue(Type from, Type to)
    {
        Term narrow = Term.True.WithType(from);
        Term wide = Term.True.WithType(to);
        if (narrow.FormKind != ScalarKind.Integer || wide.FormKind != ScalarKind.Integer)
        {
            return from == typeof(float) && to == typeof(double);
        }

        return narrow.IsUnsigned == wide.IsUnsigned
            ? narrow.Bits <= wide.Bits
            : narrow.IsUnsigned && narrow.Bits < wide.Bits;
    }

    private static bool IsNumber(Type type) =>
        Scalar.KindOf(ClrValues.FormOf(type)) is >= ScalarKind.Integer and <= ScalarKind.Double;

    /// <summary>Returns the condition that a stored object has a type or one derived from it, or null if nothing stores that.</summary>
    private static Term? IsOfType(Operand operand, Type type)
    {
        if (operand is not JsonOperand stored)
        {
            return null;
        }

        if (type.IsAssignableFrom(stored.Type))
        {
            return Logic.Not(Logic.IsNull(stored.Term));
        }

        if (stored.Inner.PolymorphismOptions is not { } derived)
        {
            return null;
        }

        Term name = new(TermKind.Member, stored.Term) { Name = derived.TypeDiscriminatorPropertyName };
        object?[] ids =
        [
            .. derived
                .DerivedTypes.Where(one => type.IsAssignableFrom(one.DerivedType))
                .Select(one => one.TypeDiscriminator),
        ];

        // The types of one base may be told apart by strings or by numbers, but a term reads only one of the two.
        return derived.DerivedTypes.All(one => one.TypeDiscriminator is not int) && !ids.Contains(null)
                ? Logic.In(new(TermKind.Read, name) { Form = KeyForms.String }, ids.Select(ClrValues.ToScalar))
            : !ids.Contains(null) && Array.TrueForAll(ids, id => id is int)
                ? Logic.In(
                    name,
                    ids.Select(id => Scalar.OfJson(Encoding.UTF8.GetBytes(FormattableString.Invariant($"{id}"))))
                )
            : null;
    }

    /// <summary>Returns the place of an object as a derived type. It is null in each record that has another type there.</summary>
    private static JsonOperand? AsType(Operand operand, Type type) =>
        operand is JsonOperand stored
        && IsOfType(stored, type) is { } test
        && stored.Inner.Options.TryGetTypeInfo(type, out JsonTypeInfo? contract)
            ? new(new(TermKind.If, test, stored.Term, Term.Of(Scalar.Null)), contract)
            {
                Base = stored.Base ?? stored.Inner,
            }
            : null;

    private Operand OperandOfCast(UnaryExpression cast)
    {
        Type from = ClrValues.Unwrap(cast.Operand.Type);
        Type to = ClrValues.Unwrap(cast.Type);
        bool isOfRuntime = cast.Method is null || TypeFacts.IsScalar(cast.Method.DeclaringType!);
        if (isOfRuntime && (to.IsAssignableFrom(from) || KeepsValue(from, to)))
        {
            return OperandOf(cast.Operand);
        }

        if (isOfRuntime && IsNumber(from) && IsNumber(to))
        {
            Term number = ValueOf(cast.Operand);
            return new ValueOperand(
                (IsChecked(cast) && CanCheck(to), Scalar.KindOf(ClrValues.FormOf(from))) switch
                {
                    (true, ScalarKind.Integer) => CheckedTerms.CastInteger(number, to),
                    (true, ScalarKind.Double) => CheckedTerms.CastDouble(number, to),
                    _ => new Term(TermKind.Convert, number).WithType(to),
                }
            );
        }

        // C# would take a DateTime without a kind as local time. In Loom it counts as UTC on every server.
        if (from == typeof(DateTime) && to == typeof(DateTimeOffset))
        {
            return new ValueOperand(ValueOf(cast.Operand));
        }

        return (cast.Method is null && !to.IsValueType ? AsType(OperandOf(cast.Operand), to) : null)
            ?? throw Unknown(cast);
    }
}
