using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Joins, runs and shows the expressions of lambdas. It compiles only what it cannot interpret, so it is quick and works in a native program.</summary>
internal static class Lambdas
{
    /// <summary>Returns the body of a lambda, with these expressions in the places of its parameters.</summary>
    public static Expression Apply(LambdaExpression lambda, params Expression[] arguments) =>
        Replace(lambda.Body, node =>
            node is ParameterExpression parameter && lambda.Parameters.IndexOf(parameter) is >= 0 and var at
                ? arguments[at]
                : null
        );

    /// <summary>
    /// Replaces the nodes for which a function returns another. A member of an object that the expression itself creates
    /// becomes what was put into it, so <c>new { o.Price }.Price</c> is <c>o.Price</c>.
    /// </summary>
    public static Expression Replace(Expression expression, Func<Expression, Expression?> replacement) =>
        new Replacer(replacement).Visit(expression)!;

    /// <summary>Runs an expression that has no parameters, such as a captured variable.</summary>
    public static object? Evaluate(Expression expression)
    {
        if (expression is ConstantExpression constant)
        {
            return constant.Value;
        }

        if (
            expression is UnaryExpression { NodeType: ExpressionType.Convert, Method: null } cast
            && cast.Type.IsAssignableFrom(cast.Operand.Type)
        )
        {
            return Evaluate(cast.Operand);
        }

        if (
            expression is not MemberExpression member
            || Nullable.GetUnderlyingType(member.Expression?.Type ?? typeof(object)) is not null
        )
        {
            return Interpret(expression, [])([]);
        }

        object? owner = member.Expression is null
            ? null
            : Evaluate(member.Expression) ?? throw QueryErrors.NullVariable(Show(member.Expression));
        return member.Member is PropertyInfo property
            ? property.GetValue(owner, BindingFlags.DoNotWrapExceptions, null, null, null)
            : ((FieldInfo)member.Member).GetValue(owner);
    }

    /// <summary>Returns a function that runs an expression, given a value for each of these parameters.</summary>
    public static Func<object?[], object?> Interpret(Expression expression, List<ParameterExpression> parameters)
    {
        ParameterExpression values = Expression.Parameter(typeof(object?[]));
        Expression body = Replace(expression, Substitute);
        return Expression
            .Lambda<Func<object?[], object?>>(Expression.Convert(body, typeof(object)), values)
            .Compile(preferInterpretation: !MustBeCompiled(body));

        Expression? Substitute(Expression node) =>
            node switch
            {
                ParameterExpression parameter when parameters.IndexOf(parameter) is >= 0 and var at =>
                    Expression.Convert(Expression.ArrayIndex(values, Expression.Constant(at)), parameter.Type),

                // C# binds the Contains of an array to a span. It is too common to compile each lambda that has it.
                MethodCallExpression { Method.Name: "Contains", Arguments: [var span, var item, ..] } call
                    when WithoutSpan(span) != span => Expression.Invoke(
                    Expression.Constant((Func<object?, object?, object?, bool>)Contains),
                    Boxed(WithoutSpan(span)),
                    Boxed(item),
                    Boxed(call.Arguments.ElementAtOrDefault(2) ?? Expression.Constant(null))
                ),
                _ => null,
            };

        Expression Boxed(Expression part) => Expression.Convert(Replace(part, Substitute), typeof(object));
    }

    /// <summary>Returns the array that C# has converted to a span, or else the expression itself.</summary>
    public static Expression WithoutSpan(Expression expression) =>
        expression switch
        {
            MethodCallExpression { Type.IsByRefLike: true, Method.Name: "op_Implicit", Arguments: [var array] } =>
                WithoutSpan(array),
            UnaryExpression { Type.IsByRefLike: true, NodeType: ExpressionType.Convert } cast => WithoutSpan(
                cast.Operand
            ),
            _ => expression,
        };

    /// <summary>Returns the text of an expression for a message, with captured variables by their names.</summary>
    public static string Show(Expression expression) =>
        Replace(expression, static node =>
                node is MemberExpression { Expression: { } owner, Member: FieldInfo } variable
                && owner.Type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false)
                    ? Expression.Parameter(variable.Type, variable.Member.Name)
                    : null
            )
            .ToString();

    /// <summary>
    /// Returns whether an expression has a span, which the interpreter cannot hold. C# binds many calls on an array to a
    /// span, such as <c>Max</c> and <c>SequenceEqual</c>.
    /// </summary>
    /// <exception cref="NotSupportedException">It has one, and this is a native program, which can only interpret.</exception>
    private static bool MustBeCompiled(Expression expression)
    {
        bool hasSpan = false;
        Replace(expression, node =>
        {
            hasSpan |= node.Type.IsByRefLike;
            return null;
        });
        if (hasSpan && !RuntimeFeature.IsDynamicCodeSupported)
        {
            throw new NotSupportedException(
                "A native program cannot run a lambda that uses an array as a span. Put AsEnumerable() behind the array, as in array.AsEnumerable().Max()."
            );
        }

        return hasSpan;
    }

    private static bool Contains(object? array, object? item, object? comparer) =>
        array is IEnumerable items
        && items
            .Cast<object?>()
            .Any(one => comparer is null ? Equals(one, item) : ((IEqualityComparer)comparer).Equals(one, item));

    private sealed class Replacer(Func<Expression, Expression?> replacement) : ExpressionVisitor
    {
        public override Expression? Visit(Expression? node)
        {
            RuntimeHelpers.EnsureSufficientExecutionStack();
            return node is null ? null : replacement(node) ?? base.Visit(node);
        }

        protected override Expression VisitMember(MemberExpression node)
        {
            Expression? owner = Visit(node.Expression);
            Expression? given = owner switch
            {
                NewExpression { Members: { } members } made when members.IndexOf(node.Member) is >= 0 and var at =>
                    made.Arguments[at],
                NewExpression { Arguments: [var key, var value, var revision] } made
                    when TypeFacts.Is(made.Type, typeof(LoomRecord<,>)) => node.Member.Name switch
                {
                    "Key" => key,
                    "Value" => value,
                    _ => revision,
                },
                MemberInitExpression made when IsAutomatic(node.Member, made.Type) => made
                    .Bindings.OfType<MemberAssignment>()
                    .LastOrDefault(one => one.Member.Name == node.Member.Name)
                    ?.Expression,
                _ => null,
            };
            return given is null ? node.Update(owner)
                : given.Type == node.Type ? given
                : Expression.Convert(given, node.Type);
        }

        /// <summary>Returns whether a member gives back what was put into it. Code in an accessor may not.</summary>
        private static bool IsAutomatic(MemberInfo member, Type owner) =>
            member is not PropertyInfo property
            || (
                IsGenerated(property.GetMethod)
                && IsGenerated(property.SetMethod)
                && (member.DeclaringType == owner || property.GetMethod is not { IsVirtual: true, IsFinal: false })
            );

        private static bool IsGenerated(MethodInfo? accessor) =>
            accessor?.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false) != false;
    }
}
