using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Plans one SELECT: its joins, and then its groups, row numbers, DISTINCT, order and page.</summary>
internal static class SelectPlanner
{
    /// <param name="plan">The statement.</param>
    /// <param name="select">The SELECT.</param>
    /// <param name="outer">The SELECT around it, or null.</param>
    /// <param name="pushed">Conditions of an outer join that hold for each row which is wanted of this SELECT.</param>
    /// <param name="project">Plans the values of a row, if they are not those of the SELECT.</param>
    public static Query Plan(
        PlanContext plan,
        SelectExpression select,
        Scope? outer,
        IReadOnlyList<SqlExpression>? pushed = null,
        Func<Scope, Eval[]>? project = null
    )
    {
        Scope scope = new(plan, outer, select);
        OrderingExpression[] orderings = plan.KeysOf(select.Orderings);
        Func<PlanRun, int>? limit = CountOf(scope, select.Limit);
        Func<PlanRun, int>? offset = CountOf(scope, select.Offset);
        scope.Wanted = limit is null ? null : run => (long)limit(run) + (offset?.Invoke(run) ?? 0);
        JoinPlanner joins = new(scope, pushed ?? [], select.GroupBy.Count == 0 ? orderings : []);
        Cursor rows = joins.Plan();

        // These add the aggregates and the row numbers, so they come before the operators that keep whole rows.
        Eval[] projection = project?.Invoke(scope) ?? scope.Plan(select.Projection.Select(one => one.Expression));
        Eval[] groupKeys = scope.Plan(select.GroupBy);
        Eval[] sortKeys = scope.Plan(orderings.Select(one => one.Expression));
        Func<PlanRun, bool>? having = scope.PlanTest(select.Having is null ? [] : [select.Having]);
        int[] slots = scope.Slots;
        Eval[] tieKeys = AllowAnyOrder(scope, joins, isSorted: sortKeys.Length > 0, isOutermost: outer is null);

        if (groupKeys.Length > 0 || scope.Aggregates.Count > 0)
        {
            rows = Grouped(scope, rows, groupKeys, mayCount: pushed is null or []);
        }

        rows = JoinPlanner.Filtered(rows, having);
        foreach (Numbering numbering in scope.Numberings)
        {
            Cursor unnumbered = rows;
            rows = run => numbering.Rows(run, unnumbered, slots);
        }

        if (select.IsDistinct)
        {
            Cursor all = rows;
            rows = run =>
                Sources.Distinct(run, all(run).Select(_ => run.Evaluate(projection))).Select(static _ => true);
        }

        if (sortKeys.Length > joins.SortedKeys)
        {
            plan.Explain(
                scope,
                joins.SortedKeys > 0 ? "Sort only the rows that tie, because they are read in order"
                    : limit is null ? "Sort all rows"
                    : "Keep the first rows of the order"
            );
            bool[] ascends = [.. orderings.Select(one => one.IsAscending), .. tieKeys.Select(_ => true)];
            rows = new Sorting(rows, slots, [.. sortKeys, .. tieKeys], ascends)
            {
                Wanted = scope.Wanted,
                SortedKeys = joins.SortedKeys,
                IsRandom = orderings.Any(one => PlanContext.IsRandom(one.Expression)),
            }.Rows;
        }

        return run => Page(run, rows, offset?.Invoke(run) ?? 0, limit?.Invoke(run) ?? long.MaxValue, projection);
    }

    /// <summary>Computes each row before the scan moves on or ends, which the operators of LINQ do not promise.</summary>
    private static IEnumerable<object?[]> Page(PlanRun run, Cursor rows, int offset, long limit, Eval[] projection)
    {
        if (limit == 0)
        {
            yield break;
        }

        foreach (bool _ in rows(run))
        {
            if (offset > 0)
            {
                offset--;
                run.RowsUsed++;
                continue;
            }

            yield return run.Evaluate(projection);
            if (--limit == 0)
            {
                yield break;
            }
        }
    }

    /// <summary>Lets scans follow the disk where the order of their rows does not matter.</summary>
    /// <returns>Further keys for the sort, so that rows which tie keep their places from one page to the next.</returns>
    private static Eval[] AllowAnyOrder(Scope scope, JoinPlanner joins, bool isSorted, bool isOutermost)
    {
        if (scope.Numberings.Count > 0 || scope.Aggregates.Exists(one => one.Kind == AggregateKind.Join))
        {
            return [];
        }

        if (scope.Select.GroupBy.Count > 0 || scope.Aggregates.Count > 0)
        {
            foreach (int slot in scope.Slots)
            {
                scope.Context.Slots[slot]?.IsAnyOrder = true;
            }

            return [];
        }

        if (joins is not { FirstScan: { IsTarget: false } first, SortedKeys: 0 } || scope.Select.IsDistinct)
        {
            return [];
        }

        first.IsAnyOrder =
            isSorted || (isOutermost && scope.Select.Offset is null && scope.Context.TargetAlias is null);
        return isSorted ? Array.ConvertAll(first.Table.Key.Columns, first.Use) : [];
    }

    private static Func<PlanRun, int>? CountOf(Scope scope, SqlExpression? count)
    {
        Eval? value = count is null ? null : scope.Plan(count);
        return value is null ? null : run => (int)Math.Clamp(Values.AsLong(value(run) ?? 0), 0, int.MaxValue);
    }

    private static Cursor Grouped(Scope scope, Cursor rows, Eval[] keys, bool mayCount)
    {
        Cursor groups = new Grouping(rows, scope.Slots, keys, [.. scope.Aggregates]).Rows;
        if (
            !mayCount
            || scope
                is not {
                    Select: { Tables: [TableExpression only], Predicate: null, GroupBy: [] },
                    Aggregates: [{ Argument: null } count]
                }
        )
        {
            scope.Context.Explain(scope, keys.Length > 0 ? "Group the rows" : "Fold the rows into one");
            return groups;
        }

        Table table = Table.Of(only.Table);
        scope.Context.Explain(scope, "Count the keys instead of reading the rows");
        return run =>
            (run.Slots[count.Slot] = run.View.TryCount(table.Key, PositionRange.All)) is null ? groups(run) : [true];
    }
}
