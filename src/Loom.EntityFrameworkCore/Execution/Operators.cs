using System.Linq.Expressions;
using System.Numerics;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>The operators of SQL. They have its logic of three values, because EF Core has rewritten the query for that.</summary>
internal static class Operators
{
    /// <summary>Returns the function for an operator with two operands.</summary>
    public static Eval Of(ExpressionType op, Eval left, Eval right) =>
        op switch
        {
            ExpressionType.AndAlso => run => Decide(false, left, right, run),
            ExpressionType.OrElse => run => Decide(true, left, right, run),
            ExpressionType.Equal => run =>
                left(run) is { } a && right(run) is { } b ? Values.Box(ValueEquality.Same(a, b)) : null,
            ExpressionType.NotEqual => run =>
                left(run) is { } a && right(run) is { } b ? Values.Box(!ValueEquality.Same(a, b)) : null,
            ExpressionType.LessThan => run =>
                left(run) is { } a && right(run) is { } b ? Values.Box(Values.Compare(a, b) < 0) : null,
            ExpressionType.LessThanOrEqual => run =>
                left(run) is { } a && right(run) is { } b ? Values.Box(Values.Compare(a, b) <= 0) : null,
            ExpressionType.GreaterThan => Of(ExpressionType.LessThan, right, left),
            ExpressionType.GreaterThanOrEqual => Of(ExpressionType.LessThanOrEqual, right, left),
            ExpressionType.And or ExpressionType.Or => run => Bitwise(op, left(run), right(run)),
            _ => run => left(run) is { } a && right(run) is { } b ? Compute(op, a, b) : null,
        };

    /// <summary>Computes an operator on two values, in the wider of their types. An int grows to a long, and a long throws.</summary>
    public static object Compute(ExpressionType op, object left, object right)
    {
        switch (left, right)
        {
            case (decimal a, decimal b):
                return Apply(op, a, b);
            case (string, _) or (_, string):
                return Texts.Concat(Values.AsText(left), Values.AsText(right));
            case (bool a, bool b):
                return Values.Box(
                    op == ExpressionType.And ? a & b
                    : op == ExpressionType.Or ? a | b
                    : a ^ b
                );
            case (double, _) or (_, double):
                return Apply(op, Values.AsDouble(left), Values.AsDouble(right));
            case (decimal, _) or (_, decimal):
                return Apply(op, Values.AsDecimal(left), Values.AsDecimal(right));
            case (float, _) or (_, float):
                return Apply(op, (float)Values.AsDouble(left), (float)Values.AsDouble(right));
            case (ulong, _) or (_, ulong):
                return ApplyWhole(
                    op,
                    (ulong)Values.Cast(left, typeof(ulong)),
                    (ulong)Values.Cast(right, typeof(ulong))
                );
        }

        long result = ApplyWhole(op, Values.AsLong(left), Values.AsLong(right));
        return left is long || right is long || result != (int)result ? result : (object)(int)result;
    }

    public static object? Negate(object? value) =>
        value switch
        {
            null => null,
            TimeSpan duration => -duration,
            _ => Compute(ExpressionType.Subtract, 0, value),
        };

    public static object? Not(object? value) =>
        value switch
        {
            null => null,
            bool flag => Values.Box(!flag),
            uint number => ~number,
            ulong number => ~number,
            _ => Compute(ExpressionType.ExclusiveOr, value, -1),
        };

    /// <summary>Computes AND or OR. One operand with the deciding value is enough, even if the other is null.</summary>
    private static object? Decide(bool deciding, Eval left, Eval right, PlanRun run)
    {
        object? first = left(run);
        if (first is bool a && a == deciding)
        {
            return first;
        }

        object? second = right(run);
        return first is not null || (second is bool b && b == deciding) ? second : null;
    }

    private static object? Bitwise(ExpressionType op, object? left, object? right)
    {
        object deciding = Values.Box(op == ExpressionType.Or);
        return deciding.Equals(left) || deciding.Equals(right) ? deciding
            : left is null || right is null ? null
            : Compute(op, left, right);
    }

    private static T ApplyWhole<T>(ExpressionType op, T left, T right)
        where T : IBinaryInteger<T> =>
        op switch
        {
            ExpressionType.And => left & right,
            ExpressionType.Or => left | right,
            ExpressionType.ExclusiveOr => left ^ right,
            _ => Apply(op, left, right),
        };

    private static T Apply<T>(ExpressionType op, T left, T right)
        where T : INumber<T> =>
        op switch
        {
            ExpressionType.Add => checked(left + right),
            ExpressionType.Subtract => checked(left - right),
            ExpressionType.Multiply => checked(left * right),
            ExpressionType.Divide => left / right,
            ExpressionType.Modulo => left % right,
            _ => throw new NotSupportedException(
                $"Loom cannot compute {op} for a {typeof(T).Name}. Compute it after AsEnumerable()."
            ),
        };
}
