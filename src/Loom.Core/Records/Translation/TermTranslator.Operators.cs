using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The operators and comparisons.
internal sealed partial class TermTranslator
{
    private static TermKind? ArithmeticOf(ExpressionType type) =>
        type switch
        {
            ExpressionType.Add or ExpressionType.AddChecked => TermKind.Add,
            ExpressionType.Subtract or ExpressionType.SubtractChecked => TermKind.Subtract,
            ExpressionType.Multiply or ExpressionType.MultiplyChecked => TermKind.Multiply,
            ExpressionType.Divide => TermKind.Divide,
            ExpressionType.Modulo => TermKind.Remainder,
            ExpressionType.Or => TermKind.BitOr,
            _ => null,
        };

    private static Term ZeroOf(Type type) => Term.Of(ClrValues.ToScalar(TypeFacts.ZeroOf(ClrValues.Unwrap(type))));

    private static Term Compare(ExpressionType comparison, Term left, Term right) =>
        comparison switch
        {
            ExpressionType.Equal => Logic.Equal(left, right),
            ExpressionType.NotEqual => Logic.Not(Logic.Equal(left, right)),
            ExpressionType.LessThan => Logic.Less(left, right),
            ExpressionType.LessThanOrEqual => Logic.Less(left, right, orEqual: true),
            ExpressionType.GreaterThan => Logic.Less(right, left),
            _ => Logic.Less(right, left, orEqual: true),
        };

    /// <summary>
    /// Returns whether an operator is declared in a static class, as an extension. It is the application's code, although its
    /// operands may be types of .NET, as with a <c>&lt;</c> for strings.
    /// </summary>
    private static bool IsExtensionOperator(Expression expression) =>
        ((expression as BinaryExpression)?.Method ?? (expression as UnaryExpression)?.Method)?.DeclaringType
            is { IsAbstract: true, IsSealed: true };

    private static bool IsChecked(Expression node) =>
        node.NodeType
            is ExpressionType.AddChecked
                or ExpressionType.SubtractChecked
                or ExpressionType.MultiplyChecked
                or ExpressionType.NegateChecked
                or ExpressionType.ConvertChecked;

    /// <summary>Returns whether a result of this type can be checked. An index always wraps around, since it cannot throw.</summary>
    private bool CanCheck(Type type) => !uses.NeedsConstants && ClrValues.FormOf(type) == KeyForms.Integer;

    private Term Computed(TermKind kind, Term left, Term right, Type type, bool isChecked) =>
        isChecked && CanCheck(type)
            ? CheckedTerms.Compute(kind, left, right, type)
            : new Term(kind, left, right).WithType(type);

    private Term Negated(Term number, Type type, bool isChecked) =>
        Computed(TermKind.Subtract, ZeroOf(type), number, type, isChecked);

    private Term ResultOfOperator(Expression expression) =>
        expression switch
        {
            _ when IsExtensionOperator(expression) => throw Unknown(expression),
            UnaryExpression { NodeType: ExpressionType.ArrayLength } length => CountOf(
                SequenceOf(length.Operand),
                length
            ),
            UnaryExpression { NodeType: ExpressionType.Not, Method: null } not
                when ClrValues.Unwrap(not.Type) == typeof(bool) => Logic.Not(ValueOf(not.Operand)),
            UnaryExpression { NodeType: ExpressionType.Negate or ExpressionType.NegateChecked } minus
                when ClrValues.FormOf(minus.Type) is not null => Negated(
                ValueOf(minus.Operand),
                minus.Type,
                IsChecked(minus)
            ),
            ConditionalExpression choice => new(
                TermKind.If,
                ValueOf(choice.Test),
                ValueOf(choice.IfTrue),
                ValueOf(choice.IfFalse)
            ),
            TypeBinaryExpression { NodeType: ExpressionType.TypeIs } test => IsOfType(
                OperandOf(test.Expression),
                test.TypeOperand
            ) ?? throw Unknown(test),
            BinaryExpression binary => ResultOfBinary(binary),
            _ => throw Unknown(expression),
        };

    private Term ResultOfBinary(BinaryExpression binary) =>
        binary.NodeType switch
        {
            ExpressionType.AndAlso
            or ExpressionType.And
            or ExpressionType.OrElse
            or ExpressionType.Or when binary is { Method: null } && binary.Type == typeof(bool) => Junction(binary),
            ExpressionType.Equal
            or ExpressionType.NotEqual
            or ExpressionType.LessThan
            or ExpressionType.LessThanOrEqual
            or ExpressionType.GreaterThan
            or ExpressionType.GreaterThanOrEqual when binary.Type == typeof(bool) => Comparison(binary),
            ExpressionType.Coalesce
                when binary.Conversion is null && ClrValues.Unwrap(binary.Left.Type) == ClrValues.Unwrap(binary.Type) =>
                new(TermKind.Coalesce, ValueOf(binary.Left), ValueOf(binary.Right)),
            ExpressionType.Add when binary.Method?.DeclaringType == typeof(string) => new(
                TermKind.Concat,
                TextOf(binary.Left),
                TextOf(binary.Right)
            ),
            ExpressionType.And when ClrValues.FormOf(binary.Type) == KeyForms.Integer => Masked(
                binary.Left,
                binary.Right
            ),
            _ when ArithmeticOf(binary.NodeType) is { } kind && IsArithmetic(kind, binary) => Computed(
                kind,
                ValueOf(binary.Left),
                ValueOf(binary.Right),
                binary.Type,
                IsChecked(binary)
            ),
            _ => throw Unknown(binary),
        };

    /// <summary>Returns whether an operator is one of .NET on numbers or times. Any other would be the application's code.</summary>
    private static bool IsArithmetic(TermKind kind, BinaryExpression binary) =>
        (kind, Scalar.KindOf(ClrValues.FormOf(binary.Left.Type)), Scalar.KindOf(ClrValues.FormOf(binary.Right.Type)))
            is
                (_, >= ScalarKind.Integer and <= ScalarKind.Double, >= ScalarKind.Integer and <= ScalarKind.Double)
                or
                (
                    TermKind.Add
                        or TermKind.Subtract,
                    ScalarKind.Time
                        or ScalarKind.Duration,
                    ScalarKind.Time
                        or ScalarKind.Duration
                )
                or
                (TermKind.Multiply, ScalarKind.Duration, ScalarKind.Double);

    /// <summary>
    /// Translates <c>&amp;&amp;</c> and <c>||</c>. As in C#, a left side that decides keeps the right side from running, as
    /// in <c>filter == null || o.Name == filter.Name</c>.
    /// </summary>
    private Term Junction(BinaryExpression binary)
    {
        bool needsBoth = binary.NodeType is ExpressionType.AndAlso or ExpressionType.And;
        Term left = ValueOf(binary.Left);
        if (left.Kind == TermKind.Constant && left.Value.IsTrue != needsBoth)
        {
            return left;
        }

        return needsBoth ? Logic.And(left, ValueOf(binary.Right)) : Logic.Or(left, ValueOf(binary.Right));
    }

    private Term Comparison(BinaryExpression binary)
    {
        if (
            binary.Left is MethodCallExpression call
            && uses.IsValue(binary.Right)
            && binary.Right.Type == typeof(int)
            && SignOf(call) is { } sign
        )
        {
            return uses.ValueOf(binary.Right) is 0
                ? Compare(binary.NodeType, sign.Left, sign.Right)
                : throw new NotSupportedException($"The result of {Lambdas.Show(call)} can only be compared with 0.");
        }

        if (binary.NodeType is ExpressionType.Equal or ExpressionType.NotEqual)
        {
            Term equal =
                IsNullValue(binary.Right) ? IsNull(binary.Left)
                : IsNullValue(binary.Left) ? IsNull(binary.Right)
                : binary.Method is not null || binary.Left.Type.IsValueType
                    ? AreEqual(binary, binary.Left, binary.Right)
                : throw new NotSupportedException(
                    $"{Lambdas.Show(binary)} compares references, and no stored object is the same as another. Compare their properties."
                );
            return binary.NodeType == ExpressionType.Equal ? equal : Logic.Not(equal);
        }

        return
            HasKnownOrder(binary.Left.Type) && ClrValues.Unwrap(binary.Left.Type) == ClrValues.Unwrap(binary.Right.Type)
            ? Compare(binary.NodeType, ValueOf(binary.Left), ValueOf(binary.Right))
            : throw Unknown(binary);
    }

    private static bool HasKnownOrder(Type type) =>
        ClrValues.FormOf(type) is not null || ClrValues.Unwrap(type).Name == "Ulid";

    private bool IsNullValue(Expression expression) =>
        uses.IsValue(expression)
        && (!expression.Type.IsValueType || ClrValues.Unwrap(expression.Type) != expression.Type)
        && uses.ValueOf(expression) is null;

    private Term IsNull(Expression expression) =>
        OperandOf(expression) switch
        {
            JsonOperand stored when ClrValues.FormOf(stored.Type) is null => Logic.IsNull(stored.Term),
            TupleOperand or OpaqueOperand => Term.False,
            var value => Logic.IsNull(ComparedValueOf(value)),
        };

    /// <summary>Translates the equality of two single values, or of two tuples, of the same type.</summary>
    private Term AreEqual(Expression whole, Expression left, Expression right)
    {
        if ((HasName(left, right) ?? HasName(right, left)) is { } named)
        {
            return named;
        }

        Type type = ClrValues.Unwrap(left.Type);
        if (type != ClrValues.Unwrap(right.Type) || !(KeyFormat.IsTuple(type) || ClrValues.IsSingle(type)))
        {
            throw Unknown(whole);
        }

        return Logic.And(PartsOf(OperandOf(left)).Zip(PartsOf(OperandOf(right)), AreEqual));
    }

    /// <summary>Translates <c>o.Status.ToString() == text</c> as a comparison of the enum. It returns null for anything else.</summary>
    private Term? HasName(Expression call, Expression text)
    {
        if (
            call
                is not MethodCallExpression
                {
                    Method.Name: "ToString",
                    Arguments: [],
                    Object: { Type.IsEnum: true } value
                }
            || !uses.IsValue(text)
        )
        {
            return null;
        }

        string? name = uses.ValueOf(text) as string;
        bool exists = Enum.TryParse(value.Type, name, out object? member) && member.ToString() == name;
        return IsIn(OperandOf(value), exists ? [ClrValues.ToScalar(member)] : []);
    }

    private Term AreEqual(Operand left, Operand right) =>
        (left, right) switch
        {
            (_, ValueOperand { Term: { Kind: TermKind.Constant, Value.IsUnordered: false } constant }) => IsIn(
                left,
                [constant.Value]
            ),
            (ValueOperand { Term: { Kind: TermKind.Constant, Value.IsUnordered: false } constant }, _) => IsIn(
                right,
                [constant.Value]
            ),
            _ => Logic.Equal(ValueOf(left), ValueOf(right)),
        };

    private Term IsIn(Operand subject, IEnumerable<Scalar> values) =>
        Logic.In(
            ComparedValueOf(subject),
            StoredPlaces.NamesAt(subject) is { HasOneNameEach: true } names ? values.SelectMany(names.NamesOf) : values
        );

    /// <summary>Translates <c>&amp;</c> on integers, and on the flags of an enum.</summary>
    private Term Masked(Expression left, Expression right)
    {
        if (uses.IsValue(left))
        {
            return Masked(right, left);
        }

        Operand flags = OperandOf(left);
        Term mask = ValueOf(right);
        Term value =
            mask.Kind == TermKind.Constant && StoredPlaces.NamesAt(flags) is { } names
                ? names.FlagsAt(((JsonOperand)flags).Term, mask.Value.Integer)
                : ValueOf(flags);
        return new(TermKind.BitAnd, value, mask);
    }
}
