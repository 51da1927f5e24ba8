using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Plans how one table of a FROM clause is read.</summary>
/// <param name="table">The table.</param>
/// <param name="conditions">What its rows must pass.</param>
/// <param name="repeats">Whether it is read again for each outer row.</param>
/// <param name="order">The order that would spare the query a sort. It may be empty.</param>
internal sealed class SourcePlanner(ScopeTable table, TableBounds conditions, bool repeats, OrderingExpression[] order)
{
    private readonly Scope scope = table.Owner;

    /// <summary>By how many of the first keys of that order the rows come sorted.</summary>
    public int SortedKeys { get; private set; }

    /// <summary>Whether it reads a range of the primary key, or all of it.</summary>
    public bool ScansKey { get; private set; }

    /// <summary>A condition that all its rows pass, so that it needs no test. Otherwise null.</summary>
    public SqlExpression? Served { get; private set; }

    /// <inheritdoc cref="Join.Lookup"/>
    public Eval? Lookup { get; private set; }

    private PlanContext Context => scope.Context;

    public Source Plan()
    {
        if (table.Table is not { } stored)
        {
            return OfSubquery();
        }

        Source search = OfTable(stored);
        if (table.Alias != Context.TargetAlias)
        {
            return search;
        }

        // A run that is limited to some rows reads those instead, and only once.
        Source given = repeats ? Hashed(Sources.Targets(stored)) : Sources.Targets(stored);
        SortedKeys = 0;
        return run => run.Targets is null ? search(run) : given(run);
    }

    /// <summary>Returns whether an equality on a column of a subquery may be tested inside it, on the column that it comes from.</summary>
    private static bool MayPush(SelectExpression inner, ColumnExpression column) =>
        inner is { Limit: null, Offset: null }
        && inner.Tables.Any(one => ((one as JoinExpressionBase)?.Table ?? one).Alias == column.TableAlias)
        && (inner.GroupBy.Count == 0 || inner.GroupBy.Contains(column))
        && inner.Projection.All(one =>
            one.Expression is not RowNumberExpression number || number.Partitions.Contains(column)
        );

    private Source OfTable(Table stored)
    {
        // Turning around in ties pays only if the query can stop early.
        SortedColumn[] sorted =
        [
            .. order
                .TakeWhile(one => one.Expression is ColumnExpression key && key.TableAlias == table.Alias)
                .TakeWhile(one => scope.Wanted is not null || one.IsAscending == order[0].IsAscending)
                .Select(one => new SortedColumn(stored[((ColumnExpression)one.Expression).Name], !one.IsAscending)),
        ];
        TableColumn? orderedBy = sorted.FirstOrDefault()?.Column;
        IndexChoice choice = IndexChoice.Best(stored, conditions, sorted);

        // Without a page to cut off, a scan of the rows and a sort take less time than a walk along an index.
        if (choice is { Score: 0, Index.IsKey: false } && scope.Select.Limit is null)
        {
            choice = IndexChoice.Best(stored, conditions, order: []);
        }

        Context.ReadsOneRow.Add(choice is { IsSingle: true, Index.IsKey: true });
        table.Read!.Advice = MissingIndexes.For(choice, conditions, scope.Select.Limit is null ? null : orderedBy);
        table.Read.OnlyKey = choice is { IsSingle: true, Index.IsKey: true } ? KeyFromArguments(choice) : null;
        bool isJoined = conditions.Equalities.Any(DependsOnOuterRow);
        bool usesOuterRow = choice.Equal.Concat(choice.Next).Any(DependsOnOuterRow);
        if (
            repeats
            && !choice.IsSingle
            && (isJoined ? !choice.Equal.Any(DependsOnOuterRow) : !usesOuterRow && !choice.IsSorted)
        )
        {
            // A seek that is the same for each outer row is made only once.
            IndexChoice once = usesOuterRow ? new(stored.Key, [], []) : choice;
            Context.Explain(scope, $"{Describe(once)}, once, and keep the rows in a hash table");
            return Hashed(SeekOf(once).Rows);
        }

        SortedKeys = choice.SortedKeys;
        ScansKey = choice is { Index.IsKey: true, IsSingle: false };
        Context.Explain(scope, Describe(choice) + (repeats ? ", for each outer row" : ""));
        Seek seek = SeekOf(choice);
        Context.HasScan |= choice.Score < MissingIndexes.LeastUsefulScore && !choice.IsSorted;
        if (!repeats || choice is not { Equal: [_, ..], Next: [] } || (choice.IsSorted && !choice.IsSingle))
        {
            return seek.Rows;
        }

        (KeyEval own, KeyEval outer) = ExactKeys(choice) ?? HashedKeys(seek);
        RepeatedSeek repeated = new(seek, own, outer, Context.NewMemo())
        {
            IsSingle = choice.IsSingle,
            ExpectsMany = Context.HasScan,
        };
        Lookup = choice.IsSingle && Served is not null ? repeated.Find : null;
        return repeated.Rows;
    }

    /// <summary>Most joins compare two stored integers or Guids. Those are their own keys, and need neither a box nor a second test.</summary>
    private (KeyEval Own, KeyEval Outer)? ExactKeys(IndexChoice choice)
    {
        TableColumn column = choice.Index.Columns[0];
        if (
            choice.Equal is not [{ Kind: BoundKind.Equal, Condition: SqlBinaryExpression test } equal]
            || table.Read!.IsTarget
            || !column.IsIdentifier
            || TypedTests.StoredColumn(scope, equal.Other) is not var (other, otherColumn)
            || otherColumn.Form != column.Form
        )
        {
            return null;
        }

        ConvertedValues.RequireComputable(test);
        Served = test;
        int slot = table.Slot;
        TypedEval outer = other.UseTyped(otherColumn);

        // The hash table has the key beside each row, so the row need not keep that column.
        return (run => BitsOf(((TableRow)run.Slots[slot]!).ScalarOf(column)), run => BitsOf(outer(run)));

        static UInt128? BitsOf(Scalar value) => value.IsNull ? null : (UInt128)value.Integer;
    }

    private (KeyEval Own, KeyEval Outer) HashedKeys(Seek seek)
    {
        Eval[] own = [.. seek.Index.Columns.Take(seek.Equal.Length).Select(table.Read!.Use)];
        return (
            run => RowHash.KeyOf(run.Evaluate(own)),
            run => run.Evaluate(seek.Equal) is var equal && !seek.FindsNothing(equal) ? RowHash.KeyOf(equal) : null
        );
    }

    private Func<object?[], object?>[]? KeyFromArguments(IndexChoice choice)
    {
        SqlParameterExpression[] parts = [.. choice.Equal.Select(one => one.Other).OfType<SqlParameterExpression>()];
        return parts.Length < choice.Equal.Length
            ? null
            : [.. parts.Select(Context.PositionOf).Select(Func<object?[], object?> (position) => all => all[position])];
    }

    private bool DependsOnOuterRow(Bound bound) => Context.AliasesIn(bound.Other).Any(alias => alias != table.Alias);

    private string Describe(IndexChoice choice)
    {
        string name = $"{choice.Index.Table} AS {table.Alias}";
        string columns = string.Join(
            ", ",
            choice.Index.Columns.Take(choice.Equal.Length + Math.Min(1, choice.Next.Length)).Select(one => one.Name)
        );
        return choice switch
        {
            { Score: 0, Index.IsKey: true } => $"Scan {name}",
            { Score: 0 } => $"Scan {name} in the order of the index {choice.Index.Name}",
            { Index.IsKey: true } => $"Seek {name} by its key ({columns})",
            _ => $"Seek {name} by the index {choice.Index.Name} ({columns})",
        };
    }

    private Seek SeekOf(IndexChoice choice) =>
        new(
            table.Read!,
            choice.Index,
            scope.Plan(choice.Equal.Select(one => one.Other)),
            Array.ConvertAll(choice.Equal, one => one.Kind == BoundKind.Same)
        )
        {
            List = choice.Find(BoundKind.List) is { Other: InExpression list } ? scope.PlanSet(list) : null,
            Low = choice.Find(BoundKind.Low) is { } low ? scope.Plan(low.Other) : null,
            High = choice.Find(BoundKind.High) is { } high ? scope.Plan(high.Other) : null,
            ExcludesLow = choice.Find(BoundKind.Low) is { IsStrict: true },
            ExcludesHigh = choice.Find(BoundKind.High) is { IsStrict: true },
            Start = choice.Find(BoundKind.Start) is { } start ? scope.Plan(start.Other) : null,
            Order = choice.Order,
            Wanted = choice.IsSorted || scope.Select.Orderings.Count == 0 ? scope.Wanted : null,
        };

    private Source Hashed(Source all)
    {
        // A function of a row is computed for the hash table even if another condition would have excluded that row, and may throw.
        Bound[] equalities =
        [
            .. conditions.Equalities.Where(one => one.Own is ColumnExpression || DependsOnOuterRow(one)),
        ];
        return Sources.Hashed(
            all,
            table.Slot,
            scope.Plan(equalities.Select(one => one.Own)),
            scope.Plan(equalities.Select(one => one.Other)),
            Context.NewMemo()
        );
    }

    private Source OfSubquery()
    {
        // Include joins whole subqueries. Without the join's equalities inside, one order would read the lines of all orders.
        (int Position, Bound Bound)[] equalities =
        [
            .. from bound in conditions.Equalities
            where bound.Own is ColumnExpression
            select (Array.IndexOf(table.Columns, ((ColumnExpression)bound.Own).Name), bound),
        ];
        bool isPushed = false;
        Source rows = table.Source switch
        {
            SelectExpression select => new(Select(select)),
            SetOperationBase set => new(OfSet(set, Select(set.Source1), Select(set.Source2))),
            ValuesExpression values => OfValues(values),
            TableValuedFunctionExpression { Arguments: [SqlExpression { TypeMapping: ListMapping } list] } =>
                Sources.Items(scope.Plan(list)),
            _ => Sources.Elements(
                scope.Plan((SqlExpression)((TableValuedFunctionExpression)table.Source).Arguments[0])
            ),
        };
        if (!repeats || isPushed || Context.AliasesIn(table.Source).Count > 0)
        {
            return rows;
        }

        Context.Explain(scope, $"Keep the rows of {table.Alias} in a hash table");
        return Hashed(rows);

        Query Select(SelectExpression inner)
        {
            List<SqlExpression> pushed = [];
            foreach ((int position, Bound bound) in equalities)
            {
                if (inner.Projection[position].Expression is ColumnExpression column && MayPush(inner, column))
                {
                    pushed.Add(
                        bound.Kind == BoundKind.Same
                            ? TableBounds.Same(column, bound.Other)
                            : TableBounds.Binary(ExpressionType.Equal, column, bound.Other)
                    );
                    isPushed |= DependsOnOuterRow(bound);
                }
            }

            return SelectPlanner.Plan(Context, inner, scope, pushed);
        }
    }

    private static Query OfSet(SetOperationBase set, Query first, Query second) =>
        set switch
        {
            UnionExpression { IsDistinct: false } => run => first(run).Concat(second(run)),
            UnionExpression => run => Sources.Distinct(run, first(run).Concat(second(run))),
            _ => run => Sources.Compared(run, first, second, isShared: set is IntersectExpression),
        };

    private Source OfValues(ValuesExpression values)
    {
        Eval[][] rows = [.. values.RowValues!.Select(row => scope.Plan(row.Values))];
        return run => rows.Select(run.Evaluate);
    }
}
