using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Translates the parts of a lambda that EF Core leaves to a provider, other than calls and properties.</summary>
internal sealed class ScalarTranslator(
    RelationalSqlTranslatingExpressionVisitorDependencies dependencies,
    QueryCompilationContext context,
    QueryableMethodTranslatingExpressionVisitor queries
) : RelationalSqlTranslatingExpressionVisitor(dependencies, context, queries)
{
    private static readonly MethodInfo ElementAt = ((Func<IEnumerable<byte>, int, byte>)Enumerable.ElementAt).Method;

    private readonly QueryCompilationContext compilation = context;
    private readonly CallTranslator calls = new(dependencies.SqlExpressionFactory, dependencies.TypeMappingSource);

    public override SqlExpression GenerateGreatest(IReadOnlyList<SqlExpression> expressions, Type resultType) =>
        calls.Call(
            Functions.Greatest,
            resultType,
            expressions,
            Microsoft.EntityFrameworkCore.Query.ExpressionExtensions.InferTypeMapping(expressions)
        );

    public override SqlExpression GenerateLeast(IReadOnlyList<SqlExpression> expressions, Type resultType) =>
        calls.Call(
            Functions.Least,
            resultType,
            expressions,
            Microsoft.EntityFrameworkCore.Query.ExpressionExtensions.InferTypeMapping(expressions)
        );

    /// <summary>EF Core gives the difference of two dates the type of a date, so the operators of times become calls.</summary>
    protected override Expression VisitBinary(BinaryExpression binaryExpression) =>
        binaryExpression switch
        {
            { NodeType: ExpressionType.ArrayIndex } when binaryExpression.Left.Type == typeof(byte[]) => Call(
                ElementAt,
                [binaryExpression.Left, binaryExpression.Right]
            ),
            {
                NodeType: ExpressionType.Add
                    or ExpressionType.Subtract
                    or ExpressionType.Multiply
                    or ExpressionType.Divide,
                Method:
                {
                    DeclaringType:
                    {
                        Namespace: nameof(System),
                        Name: nameof(DateTime) or nameof(DateTimeOffset) or nameof(TimeSpan) or nameof(TimeOnly)
                    }
                } method,
            } => Call(method, [binaryExpression.Left, binaryExpression.Right]),
            { NodeType: ExpressionType.Equal or ExpressionType.NotEqual }
                when Tuples.Compare(binaryExpression) is { } byItems => Visit(byItems),
            _ => base.VisitBinary(binaryExpression),
        };

    protected override Expression VisitUnary(UnaryExpression unaryExpression) =>
        unaryExpression.NodeType == ExpressionType.ArrayLength
        && unaryExpression.Operand.Type == typeof(byte[])
        && Visit(unaryExpression.Operand) is SqlExpression bytes
            ? calls.Call(Functions.ByteLength, typeof(int), [bytes])
            : base.VisitUnary(unaryExpression);

    protected override Expression VisitNew(NewExpression newExpression)
    {
        Expression known = base.VisitNew(newExpression);
        return
            known == QueryCompilationContext.NotTranslatedExpression
            && newExpression
                is {
                    Constructor: { } constructor,
                    Type: { IsValueType: true, Namespace: nameof(System), IsGenericType: false }
                }
            ? Call(constructor, newExpression.Arguments)
            : known;
    }

    protected override Expression VisitMethodCall(MethodCallExpression methodCallExpression)
    {
        if (
            methodCallExpression
                is {
                    Method.Name: nameof(string.Join),
                    Arguments: [var separator, NewArrayExpression { Expressions: [_, ..] parts } array]
                }
            && methodCallExpression.Method.DeclaringType == typeof(string)
            && array.Type == typeof(string[])
            && TryVisit([separator, .. parts]) is { } all
            && Array.TrueForAll(all, one => one.TypeMapping?.Converter is null)
        )
        {
            return calls.Call(Functions.ConcatWithSeparator, typeof(string), all);
        }

        if (
            methodCallExpression.Method is { Name: nameof(DbFunctionsExtensions.Like) } like
            && like.DeclaringType == typeof(DbFunctionsExtensions)
            && QueryOptions.Of(compilation).LikeIgnoresCase
        )
        {
            return base.VisitMethodCall(
                Expression.Call(
                    typeof(LoomDbFunctionsExtensions),
                    nameof(LoomDbFunctionsExtensions.ILike),
                    [typeof(string)],
                    [.. methodCallExpression.Arguments]
                )
            );
        }

        return TryContainsTuple(methodCallExpression) ?? base.VisitMethodCall(methodCallExpression);
    }

    private SqlExpression? TryContainsTuple(MethodCallExpression call)
    {
        if (
            call is not { Method.Name: nameof(Queryable.Contains), Arguments: [var source, var tuple] }
            || ListOf(source) is not { } list
            || Tuples.ItemsOf(tuple) is not { } items
            || TryVisit(items) is not { } values
        )
        {
            return null;
        }

        ISqlExpressionFactory sql = Dependencies.SqlExpressionFactory;
        SqlExpression[] all = [Tuples.SetOf(compilation, list, values), .. values.Select(sql.ApplyDefaultTypeMapping)!];
        return sql.Function(Functions.InTuples, all, nullable: false, all.Select(_ => false), typeof(bool));

        static QueryParameterExpression? ListOf(Expression source) =>
            source switch
            {
                ParameterQueryRootExpression root => root.QueryParameterExpression,
                _ => source as QueryParameterExpression,
            };
    }

    private Expression Call(MethodBase method, IEnumerable<Expression> arguments) =>
        (TryVisit(arguments) is { } all ? calls.Translate(method, instance: null, all) : null)
        ?? QueryCompilationContext.NotTranslatedExpression;

    private SqlExpression[]? TryVisit(IEnumerable<Expression> arguments)
    {
        Expression[] visited = [.. arguments.Select(one => Visit(one))];
        return Array.TrueForAll(visited, one => one is SqlExpression) ? [.. visited.Cast<SqlExpression>()] : null;
    }

    internal sealed class Factory(RelationalSqlTranslatingExpressionVisitorDependencies dependencies)
        : IRelationalSqlTranslatingExpressionVisitorFactory
    {
        public RelationalSqlTranslatingExpressionVisitor Create(
            QueryCompilationContext queryCompilationContext,
            QueryableMethodTranslatingExpressionVisitor queryableMethodTranslatingExpressionVisitor
        ) => new ScalarTranslator(dependencies, queryCompilationContext, queryableMethodTranslatingExpressionVisitor);
    }
}
