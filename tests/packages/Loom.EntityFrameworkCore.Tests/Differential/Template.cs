using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Query;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Lets a query be written as plain LINQ around its drawn parts, and then run in any context.</summary>
internal static class Template
{
    /// <summary>Stands for the body of a drawn function.</summary>
    public static T On<T>(this Expression<Func<Row, T>> function, Row? row) => throw new NotSupportedException();

    /// <summary>Stands for OrderBy and ThenBy.</summary>
    public static IQueryable<Row> Sorted(this IQueryable<Row> rows, SortKey[] keys) =>
        throw new NotSupportedException();

    /// <summary>Stands for OrderBy and ThenBy on a navigation.</summary>
    public static IEnumerable<Row> Sorted(this IEnumerable<Row> rows, SortKey[] keys) =>
        throw new NotSupportedException();

    public static Expression<T> Fill<T>(this DbContext db, Expression<T> template) =>
        (Expression<T>)new Filler(db).Visit(template);

    public static IQueryable<T> Query<T>(this DbContext db, Expression<Func<IQueryable<T>>> template) =>
        db.Set<Row>("T0").AsQueryable().Provider.CreateQuery<T>(db.Fill(template).Body);

    public static Expression<Func<Row, T>> Lambda<T>(Func<Expression, Expression> body)
    {
        ParameterExpression row = Expression.Parameter(typeof(Row), "r");
        return Expression.Lambda<Func<Row, T>>(body(row), row);
    }

    private sealed class Filler(DbContext db) : ExpressionVisitor
    {
        protected override Expression VisitMember(MemberExpression node) =>
            node.Member.DeclaringType == typeof(DrawnTable)
                ? db.Set<Row>(((DrawnTable)ValueOf(node.Expression!)).Name).AsQueryable().Expression
                : base.VisitMember(node);

        protected override Expression VisitMethodCall(MethodCallExpression node)
        {
            if (node.Method.DeclaringType != typeof(Template))
            {
                return base.VisitMethodCall(node);
            }

            if (node.Method.Name == nameof(On))
            {
                LambdaExpression function = (LambdaExpression)ValueOf(node.Arguments[0]);
                return Visit(
                    ReplacingExpressionVisitor.Replace(function.Parameters[0], node.Arguments[1], function.Body)
                );
            }

            Expression rows = Visit(node.Arguments[0]);
            Type methods = node.Type == typeof(IQueryable<Row>) ? typeof(Queryable) : typeof(Enumerable);
            foreach ((int i, SortKey key) in ((SortKey[])ValueOf(node.Arguments[1])).Index())
            {
                ParameterExpression row = Expression.Parameter(typeof(Row), "s");
                string name = (i == 0 ? "OrderBy" : "ThenBy") + (key.IsDescending ? "Descending" : "");
                rows = Expression.Call(
                    methods,
                    name,
                    [typeof(Row), key.Column.Kind.Type],
                    rows,
                    Expression.Lambda(key.Column.Of(row), row)
                );
            }

            return rows;
        }

        private static object ValueOf(Expression captured) =>
            captured is MemberExpression { Member: FieldInfo field } member
                ? field.GetValue(ValueOf(member.Expression!))!
                : ((ConstantExpression)captured).Value!;
    }
}

internal sealed record SortKey(DrawnColumn Column, bool IsDescending);
