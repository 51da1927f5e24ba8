using System.Linq.Expressions;
using System.Runtime.CompilerServices;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Draws conditions and orders, mostly such that a key or an index can serve them.</summary>
/// <param name="model">The tables.</param>
/// <param name="shape">Draws all that EF Core compiles.</param>
/// <param name="values">Draws the parameters, so that a compiled query can run again with others.</param>
internal sealed class Filters(DrawnModel model, Random shape, Random values)
{
    /// <summary>The parameters so far, for the message of a failure.</summary>
    public List<object?> Parameters { get; } = [];

    public Expression<Func<Row, bool>> Draw(DrawnTable table, int depth = 1) =>
        Template.Lambda<bool>(row => Condition(table, row, depth));

    /// <summary>Draws a condition that most rows pass, or a join of several tables would mostly be empty.</summary>
    public Expression<Func<Row, bool>> Wide(DrawnTable table) =>
        shape.Next(4) switch
        {
            0 => Draw(table, 0),
            1 => Template.Lambda<bool>(row => Expression.Not(Condition(table, row, 0))),
            _ => static row => true,
        };

    /// <summary>Draws an order without ties.</summary>
    public SortKey[] Order(DrawnTable table, DrawnColumn? first = null) =>
        [
            .. (first is null ? shape.Pick(table.Paths).Take(shape.Next(1, 3)) : [first])
                .Concat(shape.OneIn(2) ? [shape.Pick(table.Columns)] : [])
                .Concat(table.Key)
                .Where(one => one.Kind.IsOrdered)
                .Distinct()
                .Select(one => new SortKey(one, shape.OneIn(2))),
        ];

    /// <summary>Draws a column of any table that can be compared with this one, and mostly the other end of its foreign key.</summary>
    public DrawnColumn Partner(DrawnColumn column)
    {
        DrawnColumn[] linked =
        [
            .. model
                .References.SelectMany(one => one.Columns.Zip(one.Key).Concat(one.Key.Zip(one.Columns)))
                .Where(pair => pair.First == column)
                .Select(pair => pair.Second),
        ];
        return shape.Pick(
            linked.Length > 0 && !shape.OneIn(4)
                ? linked
                : model.Tables.SelectMany(one => one.Columns).Where(one => one.Kind == column.Kind)
        );
    }

    public Expression Parameter(object? value, Type type)
    {
        Parameters.Add(value);
        IStrongBox box = (IStrongBox)Activator.CreateInstance(typeof(StrongBox<>).MakeGenericType(type))!;
        box.Value = value;
        return Expression.Field(Expression.Constant(box), nameof(box.Value));
    }

    public int Count(int least, int most)
    {
        int count = values.Next(least, most + 1);
        Parameters.Add(count);
        return count;
    }

    private static BinaryExpression Compare(ExpressionType op, Expression left, Expression right) =>
        left.Type == typeof(string)
            ? Expression.MakeBinary(
                op,
                Expression.Call(typeof(string), nameof(string.Compare), [], left, right),
                Expression.Constant(0)
            )
            : Expression.MakeBinary(op, left, right);

    private Expression Condition(DrawnTable table, Expression row, int depth) =>
        shape.Next(depth > 0 ? 12 : 7) switch
        {
            < 5 => AlongPath(table, row),
            5 or 6 => Test(shape.Pick(table.Columns), row, Sample(table)),
            7 => Expression.OrElse(Condition(table, row, depth - 1), Condition(table, row, depth - 1)),
            8 => Expression.AndAlso(Condition(table, row, depth - 1), Expression.Not(Condition(table, row, depth - 1))),
            9 => Related(table, row),
            _ => Subquery(shape.Pick(shape.Pick(table.Paths)), row),
        };

    /// <summary>Fixes the first columns of an index to those of one row, and tests the next in any way.</summary>
    private Expression AlongPath(DrawnTable table, Expression row)
    {
        DrawnColumn[] path = shape.Pick(table.Paths);
        Row? sample = Sample(table);
        int fixedCount = shape.Next(path.Length);
        return path.Take(fixedCount)
            .Select(
                Expression (column) =>
                    Expression.Equal(column.Of(row), Parameter(ValueFor(column, sample), column.Kind.Type))
            )
            .Append(Test(path[fixedCount], row, sample))
            .Aggregate(Expression.AndAlso);
    }

    private Expression Test(DrawnColumn column, Expression row, Row? sample)
    {
        Expression own = column.Of(row);
        Type type = column.Kind.Type;
        switch (shape.Next(12))
        {
            case 0:
                return Expression.MakeBinary(
                    shape.Pick([ExpressionType.Equal, ExpressionType.NotEqual]),
                    own,
                    Expression.Constant(null, type)
                );
            case 1:
                return Expression.NotEqual(own, Operand(sample));
            case 2 or 3:
                bool isConstant = shape.OneIn(3);
                Array list = Array.CreateInstance(type, (isConstant ? shape : values).Next(5));
                for (int i = 0; i < list.Length; i++)
                {
                    list.SetValue(
                        isConstant ? column.Draw(shape) : ValueFor(column, i == 0 ? sample : Sample(column.Table)),
                        i
                    );
                }

                return Expression.Call(
                    typeof(Enumerable),
                    nameof(Enumerable.Contains),
                    [type],
                    isConstant ? Expression.Constant(list) : Parameter(list, list.GetType()),
                    own
                );
            case 4 or 5 when type == typeof(string):
                string start = string.Concat(
                    ((string?)ValueFor(column, sample) ?? "a").EnumerateRunes().Take(values.Next(3))
                );
                return Expression.Call(
                    own,
                    typeof(string).GetMethod(nameof(string.StartsWith), [type])!,
                    Parameter(start, type)
                );
            case 4 or 6 or 7 when column.Kind.HasRanges:
                ExpressionType op = shape.Pick([
                    ExpressionType.LessThan,
                    ExpressionType.LessThanOrEqual,
                    ExpressionType.GreaterThan,
                    ExpressionType.GreaterThanOrEqual,
                ]);
                return shape.OneIn(3) ? Compare(op, Operand(sample), own) : Compare(op, own, Operand(sample));
            case 5 or 8 when column.Kind.HasRanges:
                return Expression.AndAlso(
                    Compare(ExpressionType.GreaterThanOrEqual, own, Operand(Sample(column.Table))),
                    Compare(ExpressionType.LessThanOrEqual, own, Operand(sample))
                );
            case 9 when column.Kind == ColumnKind.Int:
                // An index of integers is asked for a number of another type.
                (Type wide, object bound) = shape.Pick<(Type, object)>([
                    (typeof(long?), values.Pick([1L, 9L, 1L << 40])),
                    (typeof(double?), values.Pick([1d, 1.5])),
                    (typeof(decimal?), values.Pick([2m, -0.5m])),
                ]);
                return Expression.MakeBinary(
                    shape.Pick([ExpressionType.Equal, ExpressionType.LessThanOrEqual, ExpressionType.GreaterThan]),
                    Expression.Convert(own, wide),
                    Parameter(bound, wide)
                );
            default:
                return Expression.Equal(own, Operand(sample));
        }

        Expression Operand(Row? from) =>
            shape.OneIn(5) ? Expression.Constant(column.Draw(shape), type) : Parameter(ValueFor(column, from), type);
    }

    /// <summary>Tests the parent or the children of a row.</summary>
    private Expression Related(DrawnTable table, Expression row)
    {
        DrawnReference reference = shape.Pick(model.References.Where(one => one.Child == table || one.Parent == table));
        if (reference.Child == table && (reference.Parent != table || shape.OneIn(2)))
        {
            return Condition(reference.Parent, Expression.Property(row, reference.Up), 0);
        }

        return Expression.Call(
            typeof(Enumerable),
            shape.Pick(["Any", "Any", "All"]),
            [typeof(Row)],
            Expression.Property(row, reference.Down),
            Draw(reference.Child, 0)
        );
    }

    private Expression Subquery(DrawnColumn column, Expression row)
    {
        DrawnColumn other = Partner(column);
        DrawnTable table = other.Table;
        Expression<Func<Row, bool>> filter = Wide(table);
        Expression<Func<IQueryable<Row>>> rows = () => table.Rows.Where(one => filter.On(one));
        ParameterExpression inner = Expression.Parameter(typeof(Row), "i");
        Expression test = shape.OneIn(2)
            ? Expression.Call(
                typeof(Queryable),
                "Any",
                [typeof(Row)],
                rows.Body,
                Expression.Lambda(Expression.Equal(other.Of(inner), column.Of(row)), inner)
            )
            : Expression.Call(
                typeof(Queryable),
                "Contains",
                [column.Kind.Type],
                Expression.Call(
                    typeof(Queryable),
                    "Select",
                    [typeof(Row), column.Kind.Type],
                    rows.Body,
                    Expression.Lambda(other.Of(inner), inner)
                ),
                column.Of(row)
            );
        return shape.OneIn(3) ? Expression.Not(test) : test;
    }

    private Row? Sample(DrawnTable table) => table.Present.Count == 0 ? null : values.Pick(table.Present);

    private object? ValueFor(DrawnColumn column, Row? sample) =>
        sample is not null && !values.OneIn(6) ? sample[column.Name]
        : values.OneIn(8) ? null
        : values.Pick(column.Kind.Values.Take(16));
}
