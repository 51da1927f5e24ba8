using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

internal enum BoundKind
{
    Equal,

    /// <summary>Equal, or both null.</summary>
    Same,

    /// <summary>At least the other value.</summary>
    Low,

    /// <summary>At most the other value.</summary>
    High,

    /// <summary>Starts with the other text.</summary>
    Start,

    /// <summary>One of the values of an IN.</summary>
    List,
}

/// <summary>A comparison between something of one table alone, and something that is known before that table is read.</summary>
internal sealed record Bound(SqlExpression Own, BoundKind Kind, SqlExpression Other)
{
    /// <summary>The condition in which it was found.</summary>
    public SqlExpression? Condition { get; init; }

    /// <summary>Whether it excludes the other value itself.</summary>
    public bool IsStrict =>
        Condition is SqlBinaryExpression { OperatorType: ExpressionType.LessThan or ExpressionType.GreaterThan };

    /// <summary>Returns whether it limits a column so that an index on that column may serve it.</summary>
    public bool Limits(TableColumn column)
    {
        // C# widens a small integer before it compares, which keeps the order.
        SqlExpression own =
            Own is SqlUnaryExpression { OperatorType: ExpressionType.Convert } cast
            && column.Form == KeyForms.Integer
            && cast.Type == typeof(long)
            && column.Type != typeof(ulong)
                ? cast.Operand
                : Own;
        if (own is not ColumnExpression named || named.Name != column.Name || column.IsJson)
        {
            return false;
        }

        IEnumerable<SqlExpression> others =
            Kind != BoundKind.List || Other is not InExpression list
                ? [Other]
                : list.Values ?? [list.Subquery!.Projection[0].Expression];
        return Kind == BoundKind.Start || others.All(other => HasFormOf(column, other));
    }

    /// <summary>A number of another kind has another encoding, and 1.5 has none among integers.</summary>
    private static bool HasFormOf(TableColumn column, SqlExpression value)
    {
        // The parameter of Find has the type object, and the mapping of its column.
        Type? type =
            value.TypeMapping is { } mapping && (mapping.Converter is not null || value.Type == typeof(object))
                ? Values.StoredTypeOf(mapping)
                : value.Type;
        return value is SqlConstantExpression { Value: null }
            || type == column.Type
            || (column.Form == KeyForms.Integer && KeyPart.FormOf(type, isIndexed: true) == column.Form);
    }
}

/// <summary>Finds the bounds that some conditions set for the rows of one table.</summary>
internal sealed class TableBounds
{
    private readonly PlanContext plan;
    private readonly string alias;

    public TableBounds(PlanContext plan, string alias, IEnumerable<SqlExpression> conditions)
    {
        this.plan = plan;
        this.alias = alias;
        Bounds =
        [
            .. conditions
                .Where(one => !PlanContext.IsRandom(one))
                .Select(one => BoundOf(one) is { } bound ? bound with { Condition = one } : null)
                .OfType<Bound>(),
        ];
    }

    public List<Bound> Bounds { get; }

    public IEnumerable<Bound> Equalities => Bounds.Where(one => one.Kind is BoundKind.Equal or BoundKind.Same);

    /// <summary>Splits a condition into those that must all hold.</summary>
    public static List<SqlExpression> Split(SqlExpression? condition)
    {
        List<SqlExpression> parts = [];
        Stack<SqlExpression> open = new(condition is null ? [] : [condition]);
        while (open.TryPop(out SqlExpression? next))
        {
            if (next is SqlBinaryExpression { OperatorType: ExpressionType.AndAlso } both)
            {
                open.Push(both.Right);
                open.Push(both.Left);
            }
            else
            {
                parts.Add(next);
            }
        }

        return parts;
    }

    /// <summary>Returns the condition that two values are equal or both null, in the form that EF Core gives it.</summary>
    public static SqlExpression Same(SqlExpression left, SqlExpression right) =>
        Binary(
            ExpressionType.OrElse,
            Binary(ExpressionType.Equal, left, right),
            Binary(ExpressionType.AndAlso, IsNull(left), IsNull(right))
        );

    public static SqlExpression Binary(ExpressionType op, SqlExpression left, SqlExpression right) =>
        new SqlBinaryExpression(op, left, right, typeof(bool), typeMapping: null);

    public static SqlUnaryExpression IsNull(SqlExpression value) =>
        new(ExpressionType.Equal, value, typeof(bool), typeMapping: null);

    private static bool TestsNull(SqlExpression test, SqlExpression value) =>
        test is SqlUnaryExpression { OperatorType: ExpressionType.Equal } unary && unary.Operand.Equals(value);

    private static SqlConstantExpression Constant(object? value, SqlExpression like) =>
        new(value, like.Type, like.TypeMapping);

    private Bound? BoundOf(SqlExpression condition) =>
        condition switch
        {
            SqlBinaryExpression { OperatorType: ExpressionType.Equal } test => Sides(
                test.Left,
                test.Right,
                BoundKind.Equal,
                BoundKind.Equal
            ),
            SqlBinaryExpression { OperatorType: ExpressionType.LessThan or ExpressionType.LessThanOrEqual } test =>
                Sides(test.Left, test.Right, BoundKind.High, BoundKind.Low),
            SqlBinaryExpression
            {
                OperatorType: ExpressionType.GreaterThan or ExpressionType.GreaterThanOrEqual
            } test => Sides(test.Left, test.Right, BoundKind.Low, BoundKind.High),
            SqlBinaryExpression { OperatorType: ExpressionType.OrElse } either => SameOf(either),
            SqlUnaryExpression { OperatorType: ExpressionType.Equal, Operand: ColumnExpression column } => Sided(
                column,
                BoundKind.Same,
                Constant(null, column)
            ),
            SqlUnaryExpression
            {
                OperatorType: ExpressionType.Not,
                Operand: ColumnExpression { TypeMapping.Converter: null } flag
            } => Sided(flag, BoundKind.Equal, Constant(false, flag)),
            ColumnExpression { TypeMapping.Converter: null } flag => Sided(flag, BoundKind.Equal, Constant(true, flag)),
            SqlFunctionExpression { Arguments: [var text, var start] } call
                when CallTranslator.StartsWithNames.Contains(call.Name) => Sided(text, BoundKind.Start, start),
            InExpression list
                when IsOwn(list.Item) && (list.Values?.All(IsKnown) ?? plan.AliasesIn(list.Subquery!).Count == 0) =>
                new(list.Item, BoundKind.List, list),
            _ => null,
        };

    /// <summary>Recognizes how EF Core compares two nullable values: <c>a = b OR (a IS NULL AND b IS NULL)</c>.</summary>
    private Bound? SameOf(SqlBinaryExpression either) =>
        Split(either.Left) is [SqlBinaryExpression { OperatorType: ExpressionType.Equal } equal, ..]
        && Split(either.Right) is var nulls
        && nulls.Exists(one => TestsNull(one, equal.Left))
        && nulls.Exists(one => TestsNull(one, equal.Right))
            ? Sides(equal.Left, equal.Right, BoundKind.Same, BoundKind.Same)
            : null;

    private Bound? Sides(SqlExpression left, SqlExpression right, BoundKind ofLeft, BoundKind ofRight) =>
        Sided(left, ofLeft, right) ?? Sided(right, ofRight, left);

    private Bound? Sided(SqlExpression own, BoundKind kind, SqlExpression other) =>
        IsOwn(own) && IsKnown(other) ? new(own, kind, other) : null;

    private bool IsOwn(SqlExpression value) => plan.AliasesIn(value) is { Count: 1 } aliases && aliases.Contains(alias);

    private bool IsKnown(SqlExpression value) => !plan.AliasesIn(value).Contains(alias);
}
