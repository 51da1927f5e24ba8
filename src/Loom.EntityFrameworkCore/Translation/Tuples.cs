using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage;
using static Microsoft.EntityFrameworkCore.Infrastructure.ExpressionExtensions;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Compares tuples and anonymous objects item by item, as SQL compares rows.</summary>
internal static class Tuples
{
    /// <summary>Returns the comparison of the items, or null if the operands are no tuples.</summary>
    public static Expression? Compare(BinaryExpression comparison)
    {
        if (
            comparison.Left.Type != comparison.Right.Type
            || ItemsOf(comparison.Left) is not { } left
            || ItemsOf(comparison.Right) is not { } right
        )
        {
            return null;
        }

        Expression allEqual = left.Zip(right, (one, other) => CreateEqualsExpression(one, other))
            .Aggregate(Expression.AndAlso);
        return comparison.NodeType == ExpressionType.Equal ? allEqual : Expression.Not(allEqual);
    }

    /// <summary>Returns the expressions of the items, or null if the operand does not show a tuple.</summary>
    public static Expression[]? ItemsOf(Expression operand) =>
        !IsTuple(operand.Type)
            ? null
            : operand switch
            {
                NewExpression { Arguments: [_, ..] items } => [.. items],
                MethodCallExpression { Method.Name: nameof(Tuple.Create) } call
                    when call.Method.DeclaringType!.Assembly == typeof(Tuple).Assembly => [.. call.Arguments],
                ConstantExpression { Value: { } value } =>
                [
                    .. ValuesOf(value).Zip(operand.Type.GenericTypeArguments, Expression.Constant),
                ],
                _ => null,
            };

    /// <summary>Returns a parameter that holds a list of tuples as a hash set of their stored values.</summary>
    /// <param name="context">The compilation.</param>
    /// <param name="list">The parameter with the list.</param>
    /// <param name="items">The values with which the items of each tuple are compared.</param>
    public static SqlExpression SetOf(
        QueryCompilationContext context,
        QueryParameterExpression list,
        SqlExpression[] items
    )
    {
        RelationalTypeMapping?[] mappings = Array.ConvertAll(items, item => item.TypeMapping);
        Func<QueryContext, HashSet<object?>> build = query =>
            new(
                from object? tuple in query.Parameters[list.Name] as IEnumerable ?? Array.Empty<object>()
                where tuple is not null
                select mappings.Zip(ValuesOf(tuple), Values.ToStored).ToArray(),
                ValueEquality.Instance
            );

        // One list may be compared with columns that store their values differently.
        QueryParameterExpression set = context.RegisterRuntimeParameter(
            $"{list.Name}_{Guid.NewGuid():N}",
            Expression.Lambda(
                Expression.Invoke(Expression.Constant(build), QueryCompilationContext.QueryContextParameter),
                QueryCompilationContext.QueryContextParameter
            )
        );
        return new SqlParameterExpression(set.Name, set.Type, new SetMapping());
    }

    /// <summary>A tuple with more than seven items nests the others.</summary>
    private static bool IsTuple(Type type) =>
        type.Assembly == typeof(Tuple).Assembly
            ? type.IsAssignableTo(typeof(ITuple)) && type.GenericTypeArguments.Length is > 0 and <= 7
            : type.IsGenericType && type.IsDefined(typeof(CompilerGeneratedAttribute));

    private static IEnumerable<object?> ValuesOf(object tuple) =>
        tuple is ITuple items
            ? Enumerable.Range(0, items.Length).Select(i => items[i])
            : from item in tuple.GetType().GetConstructors().Single().GetParameters()
            select tuple.GetType().GetProperty(item.Name!)!.GetValue(tuple);

    private sealed class SetMapping() : RelationalTypeMapping("set", typeof(HashSet<object?>))
    {
        protected override RelationalTypeMapping Clone(RelationalTypeMappingParameters parameters) => this;
    }
}
