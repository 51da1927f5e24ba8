using System.Linq.Expressions;
using System.Runtime.CompilerServices;

namespace Loom.Core.Records;

/// <summary>
/// Rewrites the last <c>Select</c> of a query, which runs in C#, so that null passes through it as through a filter: as if
/// each dot were <c>?.</c>, which C# does not allow in an expression.
/// </summary>
/// <remarks>A value that may be missing travels as an object, because a native program cannot make new nullable types.</remarks>
/// <param name="neverNull">The parameters that always have a value.</param>
internal sealed class NullPropagation(params ParameterExpression[] neverNull) : ExpressionVisitor
{
    private static readonly ConstantExpression Null = Expression.Constant(null);

    public override Expression? Visit(Expression? node)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (node is null or { NodeType: ExpressionType.Quote })
        {
            return node;
        }

        if (node is BinaryExpression comparison && IsComparison(comparison) && HasPlainOperands(comparison))
        {
            return MeetsNull(comparison.Left) || MeetsNull(comparison.Right) ? Compared(comparison) : base.Visit(node);
        }

        if (!MeetsNull(node))
        {
            return base.Visit(node);
        }

        Type type = node.Type;
        Func<object> refuse = () => throw QueryErrors.NoValue(type);
        Expression value = CanBeNull(type)
            ? Boxed(node)
            : Expression.Coalesce(Boxed(node), Expression.Invoke(Expression.Constant(refuse)));
        return Expression.Convert(value, type);
    }

    private static bool CanBeNull(Type type) => !type.IsValueType || IsNullable(type);

    private static bool IsNullable(Type type) => Nullable.GetUnderlyingType(type) is not null;

    private static bool IsComparison(BinaryExpression binary) =>
        binary.Type == typeof(bool)
        && binary.NodeType
            is ExpressionType.Equal
                or ExpressionType.NotEqual
                or ExpressionType.LessThan
                or ExpressionType.LessThanOrEqual
                or ExpressionType.GreaterThan
                or ExpressionType.GreaterThanOrEqual;

    private static bool HasPlainOperands(BinaryExpression binary) =>
        !CanBeNull(binary.Left.Type) && !CanBeNull(binary.Right.Type);

    private static bool IsCallOnSequence(MethodCallExpression call) =>
        call.Method.DeclaringType == typeof(Enumerable)
        && call.Method.IsDefined(typeof(ExtensionAttribute), inherit: false);

    /// <summary>Returns the parts of a node of which a null makes the node null.</summary>
    private static Expression[] InputsOf(Expression node) =>
        node switch
        {
            MemberExpression { Expression: { } owner } member
                when !IsNullable(owner.Type) || member.Member.Name == "Value" => [owner],
            MethodCallExpression { Object: { } owner } when !IsNullable(owner.Type) => [owner],
            MethodCallExpression call when IsCallOnSequence(call) => [call.Arguments[0]],
            UnaryExpression unary when unary.NodeType == ExpressionType.ArrayLength || !CanBeNull(unary.Operand.Type) =>
                [unary.Operand],
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item => [item.Left],
            BinaryExpression binary when binary.Type != typeof(bool) && HasPlainOperands(binary) =>
            [
                binary.Left,
                binary.Right,
            ],
            _ => [],
        };

    /// <summary>Returns whether a value comes from the record. A captured variable that is null is a bug, and still throws.</summary>
    private static bool IsOfRecord(Expression node) =>
        node switch
        {
            ParameterExpression => true,
            UnaryExpression unary => IsOfRecord(unary.Operand),
            BinaryExpression { NodeType: ExpressionType.Coalesce } either => IsOfRecord(either.Right),
            ConditionalExpression choice => IsOfRecord(choice.IfTrue) || IsOfRecord(choice.IfFalse),
            _ => Array.Exists(InputsOf(node), IsOfRecord),
        };

    private static BinaryExpression IsNull(Expression boxed) => Expression.ReferenceEqual(boxed, Null);

    private bool MeetsNull(Expression node) =>
        !node.Type.IsByRefLike
        && InputsOf(node) is var inputs
        && !Array.Exists(inputs, static input => input.Type.IsByRefLike)
        && Array.Exists(inputs, MayBeNull);

    private bool MayBeNull(Expression node) =>
        (CanBeNull(node.Type) && Array.IndexOf<Expression>(neverNull, node) < 0 && IsOfRecord(node)) || MeetsNull(node);

    /// <summary>Returns an expression for the value of a node as an object, which is null if the node has met a null.</summary>
    private Expression Boxed(Expression node) =>
        MeetsNull(node)
            ? Guarded(node, InputsOf(node), static _ => Null)
            : Expression.Convert(Visit(node)!, typeof(object));

    /// <summary>Compares as C# compares nullable values: two nulls are equal, and a null is neither less nor greater.</summary>
    private UnaryExpression Compared(BinaryExpression comparison)
    {
        return Expression.Convert(Guarded(comparison, [comparison.Left, comparison.Right], WithNull), typeof(bool));

        Expression WithNull(ParameterExpression[] sides) =>
            comparison.NodeType switch
            {
                ExpressionType.Equal => Expression.ReferenceEqual(sides[0], sides[1]),
                ExpressionType.NotEqual => Expression.ReferenceNotEqual(sides[0], sides[1]),
                _ => Expression.Constant(false),
            };
    }

    /// <summary>Computes each input once, and the node only if none of them is null. The result is an object.</summary>
    private BlockExpression Guarded(
        Expression node,
        Expression[] inputs,
        Func<ParameterExpression[], Expression> withNull
    )
    {
        ParameterExpression[] boxes = Array.ConvertAll(inputs, static _ => Expression.Variable(typeof(object)));
        Expression[] values = [.. boxes.Zip(inputs, static (box, input) => Expression.Convert(box, input.Type))];
        Expression result = Expression.Condition(
            boxes.Select(IsNull).Aggregate(Expression.OrElse),
            Expression.Convert(withNull(boxes), typeof(object)),
            Expression.Convert(WithInputs(node, values), typeof(object))
        );
        IEnumerable<Expression> reads = boxes.Zip(inputs, (box, input) => Expression.Assign(box, Boxed(input)));
        return Expression.Block(boxes, reads.Append(result));
    }

    private Expression WithInputs(Expression node, Expression[] inputs) =>
        node switch
        {
            MemberExpression member => member.Update(inputs[0]),
            MethodCallExpression { Object: null } call => call.Update(
                null,
                call.Arguments.Skip(1).Select(argument => Visit(argument)!).Prepend(inputs[0])
            ),
            MethodCallExpression call => call.Update(inputs[0], Visit(call.Arguments)),
            UnaryExpression unary => unary.Update(inputs[0]),
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item => item.Update(
                inputs[0],
                null,
                Visit(item.Right)!
            ),
            _ => ((BinaryExpression)node).Update(inputs[0], null, inputs[1]),
        };
}
