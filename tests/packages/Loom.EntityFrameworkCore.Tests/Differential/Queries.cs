using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Draws one query. The same seed of <paramref name="shape"/> gives the same LINQ.</summary>
internal sealed class Queries(DrawnModel model, Random shape, Random values)
{
    private readonly Filters filters = new(model, shape, values);

    public Step Draw()
    {
        DrawnTable table = shape.Pick(model.Tables);
        DrawnColumn column = shape.Pick(shape.OneIn(4) ? [.. table.Columns] : shape.Pick(table.Paths));
        string family = shape.Pick([
            nameof(OneTable),
            nameof(OneTable),
            nameof(Joined),
            nameof(JoinedSubquery),
            nameof(Related),
            nameof(Folded),
        ]);
        return (Step)
            typeof(Queries)
                .GetMethod(family, BindingFlags.NonPublic | BindingFlags.Instance)!
                .MakeGenericMethod(column.Kind.Type)
                .Invoke(this, [column])!;
    }

    private static Expression<Func<Row, T>> ValueOf<T>(DrawnColumn column) => Template.Lambda<T>(column.Of);

    private Step OneTable<T>(DrawnColumn column)
    {
        DrawnTable table = column.Table;
        Expression<Func<Row, T>> value = ValueOf<T>(column);
        Expression<Func<Row, bool>> filter = filters.Draw(table);
        Expression<Func<Row, bool>> wide = filters.Wide(table);
        SortKey[] order = filters.Order(table, shape.OneIn(2) ? column : null);
        int skip = filters.Count(0, 3);
        int take = filters.Count(1, 8);
        return shape.Next(8) switch
        {
            < 3 => Rows(() => table.Rows.Where(a => filter.On(a))),
            3 => Rows(() => table.Rows.Where(a => filter.On(a)).Sorted(order), isSorted: true),
            4 => Rows(() => table.Rows.Where(a => filter.On(a)).Sorted(order).Take(take), isSorted: true),
            5 => Rows(() => table.Rows.Where(a => wide.On(a)).Sorted(order).Skip(skip).Take(take), isSorted: true),
            6 => Rows(() => table.Rows.Sorted(order).Take(take).Where(a => filter.On(a))),
            _ => Rows(() => table.Rows.Where(a => filter.On(a)).Select(a => value.On(a)).Distinct()),
        };
    }

    private Step Joined<T>(DrawnColumn column)
    {
        DrawnColumn partner = filters.Partner(column);
        DrawnColumn last = filters.Partner(partner);
        (DrawnTable left, DrawnTable right, DrawnTable third) = (column.Table, partner.Table, last.Table);
        (Expression<Func<Row, T>> x, Expression<Func<Row, T>> y, Expression<Func<Row, T>> z) = (
            ValueOf<T>(column),
            ValueOf<T>(partner),
            ValueOf<T>(last)
        );
        Expression<Func<Row, bool>> onLeft = filters.Wide(left);
        Expression<Func<Row, bool>> onRight = filters.Wide(right);
        Expression<Func<Row, bool>> narrow = filters.Draw(right, 0);
        Expression<Func<Row, int?>> number = ValueOf<int?>(right.Number);
        SortKey[] order = filters.Order(left);
        int take = filters.Count(1, 8);
        return shape.Next(9) switch
        {
            0 => Rows(() =>
                left
                    .Rows.Join(right.Rows, a => x.On(a), b => y.On(b), (a, b) => new { a, b })
                    .Where(p => onLeft.On(p.a) && narrow.On(p.b))
            ),
            1 => Rows(() =>
                left
                    .Rows.LeftJoin(right.Rows, a => x.On(a), b => y.On(b), (a, b) => new { a, b })
                    .Where(p => narrow.On(p.b))
            ),
            2 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .LeftJoin(right.Rows.Where(b => narrow.On(b)), a => x.On(a), b => y.On(b), (a, b) => new { a, b })
            ),
            3 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .RightJoin(right.Rows, a => x.On(a), b => y.On(b), (a, b) => new { a, b })
                    .Where(p => onRight.On(p.b))
            ),
            4 => Rows(() =>
                left
                    .Rows.RightJoin(
                        right.Rows.Where(b => narrow.On(b)),
                        a => x.On(a),
                        b => y.On(b),
                        (a, b) => new { a, b }
                    )
                    .Where(p => onLeft.On(p.a))
            ),
            5 => Rows(() =>
                from a in left.Rows
                from b in right.Rows
                where Equals(x.On(a), y.On(b)) && onLeft.On(a) && onRight.On(b)
                select new { a, b }
            ),
            6 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .LeftJoin(right.Rows.Where(b => onRight.On(b)), a => x.On(a), b => y.On(b), (a, b) => new { a, b })
                    .Join(
                        third.Rows,
                        p => y.On(p.b),
                        c => z.On(c),
                        (p, c) =>
                            new
                            {
                                p.a,
                                N = number.On(p.b),
                                Z = z.On(c),
                            }
                    )
            ),
            7 => Rows(
                () =>
                    left
                        .Rows.Sorted(order)
                        .Join(right.Rows.Where(b => onRight.On(b)), a => x.On(a), b => y.On(b), (a, b) => a)
                        .Take(take),
                isSorted: true
            ),
            _ => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .Select(a => new { a, N = right.Rows.Count(b => Equals(y.On(b), x.On(a)) && onRight.On(b)) })
            ),
        };
    }

    /// <summary>Draws a join with a subquery, into which the planner may or may not push the join's equality.</summary>
    private Step JoinedSubquery<T>(DrawnColumn column)
    {
        DrawnColumn partner = filters.Partner(column);
        (DrawnTable left, DrawnTable right) = (column.Table, partner.Table);
        (Expression<Func<Row, T>> x, Expression<Func<Row, T>> y) = (ValueOf<T>(column), ValueOf<T>(partner));
        Expression<Func<Row, bool>> onLeft = filters.Wide(left);
        Expression<Func<Row, bool>> onRight = filters.Wide(right);
        Expression<Func<Row, int?>> number = ValueOf<int?>(right.Number);
        SortKey[] order = filters.Order(right);
        int take = filters.Count(1, 6);
        return shape.Next(8) switch
        {
            0 => Rows(() =>
                left.Rows.Join(
                    right.Rows.Where(b => onRight.On(b)).Sorted(order).Take(take),
                    a => x.On(a),
                    b => y.On(b),
                    (a, b) => new { a, b }
                )
            ),
            1 => Rows(() =>
                left.Rows.LeftJoin(
                    right.Rows.Sorted(order).Skip(take),
                    a => x.On(a),
                    b => y.On(b),
                    (a, b) => new { a, b }
                )
            ),
            2 => Rows(() =>
                from a in left.Rows
                join g in right
                    .Rows.Where(b => onRight.On(b))
                    .GroupBy(b => y.On(b))
                    .Select(g => new
                    {
                        g.Key,
                        N = g.Count(),
                        Sum = g.Sum(b => number.On(b)),
                    })
                    on x.On(a) equals g.Key
                select new { a, g }
            ),
            3 => Rows(() =>
                from a in left.Rows
                from d in right.Rows.Select(b => new { Y = y.On(b), N = number.On(b) }).Distinct()
                where Equals(x.On(a), d.Y) && onLeft.On(a)
                select new { a, d }
            ),
            4 => Rows(() =>
                from a in left.Rows
                join u in right
                    .Rows.Where(b => onRight.On(b))
                    .Select(b => y.On(b))
                    .Union(left.Rows.Where(c => onLeft.On(c)).Select(c => x.On(c)))
                    on x.On(a) equals u
                select new { a, u }
            ),
            5 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .SelectMany(
                        a => right.Rows.Where(b => Equals(y.On(b), x.On(a))).Sorted(order).Take(take).DefaultIfEmpty(),
                        (a, b) => new { a, b }
                    )
            ),
            6 => Rows(() =>
                left.Rows.Select(a => new
                {
                    a,
                    N = right
                        .Rows.Where(b => Equals(y.On(b), x.On(a)) && onRight.On(b))
                        .Sorted(order)
                        .Select(b => number.On(b))
                        .FirstOrDefault(),
                })
            ),
            _ => Rows(() =>
                from a in left.Rows
                join b in right.Rows.GroupBy(b => number.On(b)).Select(g => g.Count()) on 1 equals b
                where onLeft.On(a)
                select new { a, b }
            ),
        };
    }

    private Step Related<T>(DrawnColumn column)
    {
        DrawnReference reference = shape.Pick(
            model.References.Where(one => one.Child == column.Table || one.Parent == column.Table)
        );
        (DrawnTable parent, DrawnTable child) = (reference.Parent, reference.Child);
        Expression<Func<Row, Row>> up = Template.Lambda<Row>(row => Expression.Property(row, reference.Up));
        Expression<Func<Row, List<Row>>> down = Template.Lambda<List<Row>>(row =>
            Expression.Property(row, reference.Down)
        );
        Expression<Func<Row, bool>> onParent = filters.Wide(parent);
        Expression<Func<Row, bool>> onChild = filters.Wide(child);
        Expression<Func<Row, int?>> number = ValueOf<int?>(child.Number);
        SortKey[] parents = filters.Order(parent);
        SortKey[] children = filters.Order(child);
        int page = filters.Count(3, 12);
        int skip = filters.Count(0, 1);
        int take = filters.Count(1, 2);
        return shape.Next(6) switch
        {
            0 => Rows(() => parent.Rows.Where(a => onParent.On(a)).Include(a => down.On(a).Where(b => onChild.On(b)))),
            1 => Rows(
                () =>
                    parent
                        .Rows.Include(a => down.On(a).Where(b => onChild.On(b)).Sorted(children).Skip(skip).Take(take))
                        .Sorted(parents)
                        .Take(page),
                isSorted: true
            ),
            2 => Rows(() =>
                parent
                    .Rows.Where(a => onParent.On(a))
                    .Include(a => down.On(a).Sorted(children).Take(take))
                    .AsSplitQuery()
            ),
            3 => Rows(
                () => child.Rows.Where(b => onChild.On(b)).Include(b => up.On(b)).Sorted(children).Take(page),
                isSorted: true
            ),
            4 => Rows(() =>
                parent
                    .Rows.Where(a => onParent.On(a))
                    .Select(a => new { a, First = down.On(a).Sorted(children).FirstOrDefault() })
            ),
            _ => Rows(() =>
                parent.Rows.Select(a => new
                {
                    a,
                    N = down.On(a).Count(b => onChild.On(b)),
                    Most = down.On(a).Max(b => number.On(b)),
                })
            ),
        };
    }

    /// <summary>Draws groups and set operations.</summary>
    private Step Folded<T>(DrawnColumn column)
    {
        DrawnColumn partner = filters.Partner(column);
        (DrawnTable left, DrawnTable right) = (column.Table, partner.Table);
        (Expression<Func<Row, T>> x, Expression<Func<Row, T>> y) = (ValueOf<T>(column), ValueOf<T>(partner));
        Expression<Func<Row, bool>> onLeft = filters.Wide(left);
        Expression<Func<Row, bool>> narrow = filters.Draw(right);
        Expression<Func<Row, int?>> number = ValueOf<int?>(left.Number);
        SortKey[] order = filters.Order(left);
        int least = filters.Count(1, 2);
        return shape.Next(9) switch
        {
            0 when column.Kind.HasRanges => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .GroupBy(a => number.On(a))
                    .Select(g => new
                    {
                        g.Key,
                        Least = g.Min(a => x.On(a)),
                        Most = g.Max(a => x.On(a)),
                    })
            ),
            0 or 1 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .GroupBy(a => x.On(a))
                    .Where(g => g.Count() >= least)
                    .Select(g => new
                    {
                        g.Key,
                        Sum = g.Sum(a => number.On(a)),
                        Mean = g.Average(a => number.On(a)),
                        Kinds = g.Select(a => number.On(a)).Distinct().Count(),
                    })
            ),
            2 => Rows(() => left.Rows.GroupBy(a => x.On(a)).Select(g => g.Sorted(order).First())),
            3 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .Select(a => x.On(a))
                    .Union(right.Rows.Where(b => narrow.On(b)).Select(b => y.On(b)))
            ),
            4 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .Select(a => x.On(a))
                    .Concat(right.Rows.Where(b => narrow.On(b)).Select(b => y.On(b)))
            ),
            5 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .Select(a => x.On(a))
                    .Except(right.Rows.Where(b => narrow.On(b)).Select(b => y.On(b)))
            ),
            6 => Rows(() =>
                left
                    .Rows.Where(a => onLeft.On(a))
                    .Select(a => x.On(a))
                    .Intersect(right.Rows.Where(b => narrow.On(b)).Select(b => y.On(b)))
            ),
            7 => Count(() => left.Rows.Where(a => onLeft.On(a))),
            _ => Count(() => right.Rows.Where(b => narrow.On(b))),
        };
    }

    private Step Rows<T>(Expression<Func<IQueryable<T>>> query, bool isSorted = false) =>
        new("query", $"parameters {Shown.Value(filters.Parameters)}", async db =>
            Shown.Rows(await db.Query(query).ToListAsync(), isSorted)
        );

    private Step Count(Expression<Func<IQueryable<Row>>> query) =>
        new("query", $"parameters {Shown.Value(filters.Parameters)}", async db =>
            Shown.Value(await db.Query(query).CountAsync())
        );
}
