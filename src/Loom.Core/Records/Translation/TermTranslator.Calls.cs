using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The methods of strings, numbers, enums and times.
internal sealed partial class TermTranslator
{
    private static Term Upper(Term text) =>
        text is { Kind: TermKind.Constant, Value: var value }
            ? Term.Of(value.IsNull ? value : TextFunctions.ToUpper(value))
            : new(TermKind.Upper, text);

    private static Term IsEmpty(Term text) => Logic.In(text, Scalar.Null, Scalar.Of(""));

    /// <summary>Returns the object of a call, if it has one, followed by its arguments.</summary>
    private static Expression[] InputsOf(MethodCallExpression call) =>
        call.Object is null ? [.. call.Arguments] : [call.Object, .. call.Arguments];

    private static Expression Unboxed(Expression expression) =>
        expression is UnaryExpression { NodeType: ExpressionType.Convert, Method: null, Type.IsValueType: false } box
        && box.Type.IsAssignableFrom(box.Operand.Type)
            ? box.Operand
            : expression;

    private static TimeSpan? UnitOf(string method) =>
        method switch
        {
            "AddDays" => TimeSpan.FromDays(1),
            "AddHours" => TimeSpan.FromHours(1),
            "AddMinutes" => TimeSpan.FromMinutes(1),
            "AddSeconds" => TimeSpan.FromSeconds(1),
            _ => null,
        };

    private Operand OperandOfCall(MethodCallExpression call)
    {
        Type owner = call.Method.DeclaringType!;
        Expression[] inputs = InputsOf(call);
        return (call.Method.Name, inputs) switch
        {
            _ when owner == typeof(string) => new ValueOperand(ResultOfString(call, inputs)),
            ("Equals", [var left, var right]) when !IsCollection(left.Type) => new ValueOperand(
                ResultOfEquals(call, Unboxed(left), Unboxed(right))
            ),
            _ when !TypeFacts.IsOfRuntime(owner) => throw Unknown(call),
            ("Create", [_, ..]) when owner == typeof(ValueTuple) => new TupleOperand(
                Array.ConvertAll(inputs, OperandOf)
            ),
            (_, [var first, ..]) when IsCollection(Lambdas.WithoutSpan(first).Type) => OperandOfCollectionCall(
                call,
                Lambdas.WithoutSpan(first),
                inputs[1..]
            ),
            _ => new ValueOperand(ResultOfValue(call, inputs)),
        };
    }

    private Term ResultOfEquals(MethodCallExpression call, Expression left, Expression right)
    {
        // Unlike ==, Equals finds a NaN equal to itself.
        bool mayBeNaN = Scalar.KindOf(ClrValues.FormOf(left.Type)) == ScalarKind.Double;
        return IsNullValue(right) ? IsNull(left)
            : mayBeNaN ? throw Unknown(call)
            : AreEqual(call, left, right);
    }

    private Term ResultOfValue(MethodCallExpression call, Expression[] inputs)
    {
        Type owner = call.Method.DeclaringType!;
        bool isDate = Scalar.KindOf(ClrValues.FormOf(owner)) is ScalarKind.Time or ScalarKind.Date;
        return (call.Method.Name, inputs) switch
        {
            ("HasFlag", [var flags, var flag]) when owner == typeof(Enum) => Logic.Equal(
                Masked(Unboxed(flags), Unboxed(flag)),
                ValueOf(flag)
            ),
            ("GetValueOrDefault", [var value])
                when TypeFacts.Is(owner, typeof(Nullable<>)) && ClrValues.FormOf(owner) is not null => new(
                TermKind.Coalesce,
                ValueOf(value),
                ZeroOf(owner)
            ),
            ("GetValueOrDefault", [var value, var other]) when TypeFacts.Is(owner, typeof(Nullable<>)) => new(
                TermKind.Coalesce,
                ValueOf(value),
                ValueOf(other)
            ),
            ("Abs", [var value]) when owner == typeof(Math) => AbsoluteOf(ValueOf(value), call.Type),
            ("FromDateTime", [var time]) when owner == typeof(DateOnly) => new(TermKind.TimePart, ValueOf(time))
            {
                Name = TimeFunctions.DateOnlyPart,
            },
            ("AddMonths", [var time, var months]) when isDate => new(
                TermKind.AddMonths,
                ValueOf(time),
                ValueOf(months)
            ),
            ("AddYears", [var time, var years]) when isDate => new(
                TermKind.AddMonths,
                ValueOf(time),
                new Term(TermKind.Multiply, ValueOf(years), Term.Of(Scalar.Of(12))).WithType(typeof(long))
            ),
            (var name, [var time, var count]) when isDate && UnitOf(name) is { } unit => Later(
                ValueOf(time),
                unit,
                count
            ),
            _ => throw Unknown(call),
        };
    }

    private Term AbsoluteOf(Term number, Type type) =>
        new(TermKind.If, Logic.Less(number, ZeroOf(type)), Negated(number, type, isChecked: true), number);

    /// <summary>
    /// Translates <c>AddDays</c> and its kin. They add the whole units and then the fraction, and cut off what is less than a
    /// tick. A product of the unit and the count would be rounded, so 19.99 seconds would end one tick later than in C#.
    /// </summary>
    private Term Later(Term time, TimeSpan unit, Expression count)
    {
        Term units = ValueOf(count);
        if (IsWhole(count, units))
        {
            return new(TermKind.Add, time, DurationOf(unit, units));
        }

        Term whole = Cast<long>(units);
        Term fraction = new Term(TermKind.Subtract, units, Cast<double>(whole)).WithType(typeof(double));
        Term ticks = new Term(TermKind.Multiply, fraction, Term.Of(Scalar.Of((double)unit.Ticks))).WithType(
            typeof(double)
        );
        Term afterWhole = new(TermKind.Add, time, DurationOf(unit, whole));
        return new(TermKind.Add, afterWhole, DurationOf(TimeSpan.FromTicks(1), Cast<long>(ticks)));
    }

    private static bool IsWhole(Expression count, Term units)
    {
        Type source = count is UnaryExpression { NodeType: ExpressionType.Convert } cast
            ? cast.Operand.Type
            : count.Type;
        return Scalar.KindOf(ClrValues.FormOf(source)) == ScalarKind.Integer
            || (
                units is { Kind: TermKind.Constant, Value.Kind: ScalarKind.Double }
                && double.IsInteger(units.Value.Double)
            );
    }

    private static Term Cast<T>(Term number) => new Term(TermKind.Convert, number).WithType(typeof(T));

    private static Term DurationOf(TimeSpan unit, Term count) =>
        new(TermKind.Multiply, Term.Of(Scalar.Of(unit)), Cast<double>(count));

    private Term ResultOfString(MethodCallExpression call, Expression[] inputs)
    {
        bool ignoresCase = TakeComparison(call, ref inputs);
        return (call.Method.Name, inputs) switch
        {
            // A culture would make the result differ between servers, so ToLower counts as ToLowerInvariant, as in SQL.
            ("ToLower" or "ToLowerInvariant", [var text]) => new(TermKind.Lower, TextOf(text)),
            ("ToUpper" or "ToUpperInvariant", [var text]) => new(TermKind.Upper, TextOf(text)),
            ("Trim", [var text]) => new(TermKind.Trim, TextOf(text)),
            ("IsNullOrEmpty", [var text]) => IsEmpty(TextOf(text)),
            ("IsNullOrWhiteSpace", [var text]) => IsEmpty(new(TermKind.Trim, TextOf(text))),
            ("Equals", [var left, var right]) => Logic.Equal(Cased(left), Cased(right)),
            ("Contains", [var text, var part]) => new(TermKind.Contains, Cased(text), Sought(part)),
            ("StartsWith", [var text, var part]) => new(TermKind.StartsWith, Cased(text), Sought(part)),
            ("EndsWith", [var text, var part]) => new(TermKind.EndsWith, Cased(text), Sought(part)),
            ("IndexOf", [var text, var part]) => new(TermKind.IndexOf, Cased(text), Sought(part)),
            ("Replace", [var text, var old, var other]) when !ignoresCase => new(
                TermKind.Replace,
                TextOf(text),
                Sought(old),
                Sought(other)
            ),
            ("Substring", [var text, var start]) => new(
                TermKind.Substring,
                TextOf(text),
                ValueOf(start),
                Term.Of(Scalar.Of(int.MaxValue))
            ),
            ("Substring", [var text, var start, var length]) => new(
                TermKind.Substring,
                TextOf(text),
                ValueOf(start),
                ValueOf(length)
            ),
            ("Concat", [_, _, ..]) => inputs
                .Select(TextOf)
                .Aggregate((left, right) => new(TermKind.Concat, left, right)),
            _ => throw Unknown(call),
        };

        Term Cased(Expression text) => ignoresCase ? Upper(TextOf(text)) : TextOf(text);

        Term Sought(Expression part) =>
            IsNullValue(part) ? throw QueryErrors.NullVariable(Lambdas.Show(part)) : Cased(part);
    }

    /// <summary>Takes a last <see cref="StringComparison"/> off the inputs of a call, and returns whether it ignores case.</summary>
    private bool TakeComparison(MethodCallExpression call, ref Expression[] inputs)
    {
        if (inputs is not [.., var last] || last.Type != typeof(StringComparison))
        {
            return false;
        }

        inputs = inputs[..^1];
        object? comparison = uses.IsValue(last) ? uses.ValueOf(last) : throw Unknown(call);
        return comparison
            is StringComparison.OrdinalIgnoreCase
                or StringComparison.InvariantCultureIgnoreCase
                or StringComparison.CurrentCultureIgnoreCase;
    }

    /// <summary>Translates a string. Any other value would become text by the culture of a process.</summary>
    private Term TextOf(Expression expression) =>
        Unboxed(expression) is var text
        && (text.Type == typeof(string) || (text.Type == typeof(char) && uses.IsValue(text)))
            ? ValueOf(text)
            : throw Unknown(expression);

    /// <summary>
    /// For a call such as <c>a.CompareTo(b)</c>, returns two terms that compare as its result compares with 0. It returns null
    /// for any other call.
    /// </summary>
    private (Term Left, Term Right)? SignOf(MethodCallExpression call)
    {
        Type owner = call.Method.DeclaringType!;
        bool isText = owner == typeof(string);
        return (call.Method.Name, InputsOf(call)) switch
        {
            ("CompareOrdinal", [var left, var right]) when isText => Ordinal(left, right),
            ("Compare", [var left, var right, ConstantExpression { Value: StringComparison.Ordinal }]) when isText =>
                Ordinal(left, right),
            ("Compare" or "CompareTo", [var left, var right]) when isText => (
                WithNullFirst(left),
                WithNullFirst(right)
            ),
            ("Compare" or "CompareTo", [var left, var right])
                when left.Type == owner
                    && right.Type == owner
                    && HasKnownOrder(owner)
                    && Scalar.KindOf(ClrValues.FormOf(owner)) != ScalarKind.Double => (ValueOf(left), ValueOf(right)),
            _ => null,
        };

        (Term, Term) Ordinal(Expression left, Expression right) =>
            (new(TermKind.CompareOrdinal, TextOf(left), TextOf(right)), ZeroOf(typeof(int)));

        // These methods put null before all text, where < is false for it. A bool sorts there too.
        Term WithNullFirst(Expression text) =>
            TextOf(text) is var term
            && (
                text == call.Object
                || term is { Kind: TermKind.Key } or { Kind: TermKind.Constant, Value.IsNull: false }
            )
                ? term
                : new(TermKind.Coalesce, term, Term.False);
    }
}
