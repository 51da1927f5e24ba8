using System.Linq.Expressions;
using Loom.EntityFrameworkCore.Execution;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Plans a FROM clause: the order of its tables, and where each condition is tested.</summary>
/// <remarks>
/// Each condition is tested as soon as its tables are read, and mostly also if an index has served it. So an index can only skip
/// rows that the condition would reject.
/// </remarks>
/// <param name="scope">The SELECT.</param>
/// <param name="pushed">Further conditions on its rows.</param>
/// <param name="order">The keys by which its rows will be sorted.</param>
internal sealed class JoinPlanner(Scope scope, IReadOnlyList<SqlExpression> pushed, OrderingExpression[] order)
{
    private readonly HashSet<string> unread = [];
    private readonly List<SqlExpression> untested = [];

    /// <summary>By how many of the first of those keys the rows come sorted.</summary>
    public int SortedKeys { get; private set; }

    /// <summary>The table that is read first, if that is a scan of its primary key. Otherwise null.</summary>
    public TableRead? FirstScan { get; private set; }

    public static Cursor Filtered(Cursor rows, Func<PlanRun, bool>? test) =>
        test is null ? rows : run => rows(run).Where(_ => test(run));

    public Cursor Plan()
    {
        SelectExpression select = scope.Select;
        List<Part> parts = [.. select.Tables.Select(Describe)];
        unread.UnionWith(parts.Select(part => part.Table.Alias));
        SqlExpression[] where = [.. pushed, .. TableBounds.Split(select.Predicate)];

        // A right join adds rows late, so no condition of the WHERE clause may be tested before it. Nor may a random one
        // be tested for a parent instead of each row.
        bool hasRightJoin = parts.Exists(part => part.KeepsRight);
        SqlExpression[] late = Array.FindAll(where, one => hasRightJoin || PlanContext.IsRandom(one));
        untested.AddRange(where.Except(late, ReferenceEqualityComparer.Instance).Cast<SqlExpression>());

        // The inner joins of stored tables at the start may run in any order.
        int movable = hasRightJoin
            ? 0
            : parts.TakeWhile(part => !part.KeepsLeft && part.Table.Table is not null).Count();
        foreach (Part part in parts.Take(movable))
        {
            untested.InsertRange(0, part.On);
            part.On.Clear();
        }

        // An index on the filter of any of those tables would let the plan start there.
        ReadAdvice? otherStart = parts
            .Take(movable)
            .Select(AdviceFor)
            .FirstOrDefault(one => one?.IsIndexMissing == true);
        Cursor rows = static _ => [true];
        List<int> slots = [];
        for (; parts.Count > 0; movable--)
        {
            Part next = movable > 1 ? parts.Take(movable).MaxBy(ScoreOf)! : parts[0];
            parts.Remove(next);
            bool startsWithScan =
                slots.Count == 0 && movable > 1 && ScoreOf(next).Index < MissingIndexes.LeastUsefulScore;
            rows = Join(rows, next, [.. slots], slots.Count == 0 && !hasRightJoin ? order : []);
            if (startsWithScan && otherStart is not null)
            {
                next.Table.Read!.Advice = otherStart;
            }

            slots.Add(next.Table.Slot);
        }

        return Filtered(rows, scope.PlanTest([.. late, .. untested]));
    }

    private Part Describe(TableExpressionBase table)
    {
        ScopeTable own = scope.Add((table as JoinExpressionBase)?.Table ?? table);
        bool keepsLeft = table is LeftJoinExpression or OuterApplyExpression or FullJoinExpression;

        // A WHERE clause that needs a value of the table rejects the rows that a left join would add.
        bool needsMatch =
            table is LeftJoinExpression
            && !scope.Select.Tables.Any(one => one is RightJoinExpression or FullJoinExpression)
            && TableBounds
                .Split(scope.Select.Predicate)
                .Any(one =>
                    one
                        is SqlBinaryExpression
                        {
                            OperatorType: ExpressionType.Equal,
                            Left: ColumnExpression column,
                            Right: SqlParameterExpression or SqlConstantExpression
                        }
                    && column.TableAlias == own.Alias
                );
        return new(
            own,
            [.. TableBounds.Split((table as PredicateJoinExpressionBase)?.JoinPredicate)],
            keepsLeft && !needsMatch,
            table is RightJoinExpression or FullJoinExpression
        );
    }

    /// <summary>Returns the conditions that can be tested once this table is read.</summary>
    private List<SqlExpression> ReadyWith(Part part) =>
        untested.FindAll(condition =>
            scope.Context.AliasesIn(condition).All(alias => alias == part.Table.Alias || !unread.Contains(alias))
        );

    /// <summary>
    /// The table comes next that the narrowest key or index can reach, and else one that is joined to those so far, or has a
    /// filter. A query for one page keeps its order, because it may end after a few rows.
    /// </summary>
    private (int Index, bool IsJoined, bool IsFiltered) ScoreOf(Part part)
    {
        List<SqlExpression> ready = ReadyWith(part);
        TableBounds conditions = new(scope.Context, part.Table.Alias, ready);
        return (
            IndexChoice.Best(part.Table.Table!, conditions, order: []).Score,
            conditions.Equalities.Any(one => scope.Context.AliasesIn(one.Other).Count > 0),
            scope.Select.Limit is null && ready.Exists(one => scope.Context.AliasesIn(one).Contains(part.Table.Alias))
        );
    }

    private ReadAdvice? AdviceFor(Part part)
    {
        TableBounds conditions = new(scope.Context, part.Table.Alias, ReadyWith(part));
        return MissingIndexes.For(
            IndexChoice.Best(part.Table.Table!, conditions, order: []),
            conditions,
            orderedBy: null
        );
    }

    private (Eval[] Own, Eval[] Outer) EqualitiesOf(Part part)
    {
        Bound[] equal =
        [
            .. new TableBounds(scope.Context, part.Table.Alias, part.On).Equalities.Where(one =>
                one is { Own: ColumnExpression, Other: ColumnExpression }
            ),
        ];
        return (scope.Plan(equal.Select(one => one.Own)), scope.Plan(equal.Select(one => one.Other)));
    }

    private Cursor Join(Cursor input, Part part, int[] earlierSlots, OrderingExpression[] wantedOrder)
    {
        List<SqlExpression> ready = ReadyWith(part);
        untested.RemoveAll(condition => ready.Contains(condition, ReferenceEqualityComparer.Instance));
        unread.Remove(part.Table.Alias);
        List<SqlExpression> on = part.KeepsLeft ? part.On : [.. part.On, .. ready];
        bool repeats = earlierSlots.Length > 0 || pushed.Count > 0 || scope.Context.AliasesIn(scope.Select).Count > 0;
        SourcePlanner source = new(
            part.Table,
            new(scope.Context, part.Table.Alias, part.KeepsRight ? [] : on),
            repeats && !part.KeepsRight,
            wantedOrder
        );
        Source rows = source.Plan();
        SortedKeys += source.SortedKeys;
        FirstScan = earlierSlots.Length == 0 && source.ScansKey ? part.Table.Read : FirstScan;
        Join join = new(
            input,
            rows,
            part.Table.Slot,
            scope.PlanTest(on.Where(one => !ReferenceEquals(one, source.Served)))
        )
        {
            Lookup = source.Lookup,
            Equal = part.KeepsRight ? EqualitiesOf(part) : ([], []),
            KeepsLeft = part.KeepsLeft,
            KeepsRight = part.KeepsRight ? earlierSlots : null,
        };
        return Filtered(join.Rows, part.KeepsLeft ? scope.PlanTest(ready) : null);
    }

    /// <summary>A table with the conditions and the kind of its join.</summary>
    private sealed record Part(ScopeTable Table, List<SqlExpression> On, bool KeepsLeft, bool KeepsRight);
}
