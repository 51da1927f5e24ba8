using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>How far a key or an index narrows the read of a table.</summary>
/// <param name="Index">The key or the index.</param>
/// <param name="Equal">The bounds that fix its first columns.</param>
/// <param name="Next">The bounds of the column behind those.</param>
internal sealed record IndexChoice(TableIndex Index, Bound[] Equal, Bound[] Next)
{
    /// <summary>The columns behind the fixed ones by which it sorts the rows as the query wants.</summary>
    public SortedColumn[] Order { get; private init; } = [];

    /// <summary>How many of the query's first sort keys that serves.</summary>
    public int SortedKeys { get; private init; }

    public bool IsSorted => SortedKeys > 0;

    /// <summary>Whether it finds at most one row.</summary>
    public bool IsSingle =>
        Index.IsUnique
        && Equal.Length == Index.Columns.Length
        && Array.TrueForAll(Equal, one => one.Kind == BoundKind.Equal);

    /// <summary>A guess at how few rows it reads. It is 0 for a scan of the whole table.</summary>
    public int Score =>
        IsSingle ? 1000 : Equal.Select((bound, i) => ScoreOf(bound, Index.Columns[i])).Sum() + Next.Sum(ScoreOfNext);

    /// <param name="table">The table.</param>
    /// <param name="conditions">The conditions on its rows.</param>
    /// <param name="order">The columns by which the query sorts first.</param>
    public static IndexChoice Best(Table table, TableBounds conditions, SortedColumn[] order) =>
        table
            .Indexes.Where(index => !index.IsFiltered)
            .Select(index => Of(index, conditions).SortedBy(order))
            .MaxBy(one => (one.Score, one.SortedKeys))!;

    public Bound? Find(BoundKind kind) => Array.Find(Next, one => one.Kind == kind);

    private static IndexChoice Of(TableIndex index, TableBounds conditions)
    {
        Bound[] equal =
        [
            .. index
                .Columns.Select(column =>
                    conditions.Equalities.OrderBy(one => one.Kind).FirstOrDefault(one => one.Limits(column))
                )
                .TakeWhile(one => one is not null)!,
        ];
        if (index.Columns.ElementAtOrDefault(equal.Length) is not { } next)
        {
            return new(index, equal, []);
        }

        if (BoundOf(BoundKind.List) is { } list)
        {
            return new(index, equal, [list]);
        }

        Bound?[] range =
            !index.Orders(next) ? []
            : BoundOf(BoundKind.Start) is { } start ? [start]
            : [BoundOf(BoundKind.Low), BoundOf(BoundKind.High)];
        return new(index, equal, [.. range.OfType<Bound>()]);

        Bound? BoundOf(BoundKind kind) => conditions.Bounds.Find(one => one.Kind == kind && one.Limits(next));
    }

    /// <summary>A flag, or a test for null, mostly holds for a large share of the rows.</summary>
    private static int ScoreOf(Bound equal, TableColumn column) =>
        column.Type == typeof(bool)
        || equal.Other is Microsoft.EntityFrameworkCore.Query.SqlExpressions.SqlConstantExpression { Value: null }
            ? 2
            : 20;

    /// <summary>Returns this choice with as much of an order as it serves.</summary>
    private IndexChoice SortedBy(SortedColumn[] wanted)
    {
        TableColumn[] parts = Index.PositionColumns;
        HashSet<TableColumn> known = [.. parts.Take(Equal.Length)];
        IndexChoice sorted = this;
        for (int key = 0; key < wanted.Length; key++)
        {
            // A column that is fixed, or that an earlier key repeats, cannot disturb the order.
            TableColumn column = wanted[key].Column;
            if (known.Contains(column))
            {
                continue;
            }

            int part = Array.FindIndex(parts, one => !known.Contains(one));
            if (
                part < 0
                || parts[part] != column
                || !(part < Index.Columns.Length ? Index : Index.Table.Key).Orders(column)
            )
            {
                break;
            }

            known.Add(column);
            sorted = this with { Order = [.. sorted.Order, wanted[key]], SortedKeys = key + 1 };
        }

        return sorted;
    }

    private int ScoreOfNext(Bound bound) =>
        bound.Kind switch
        {
            BoundKind.List when Index.IsUnique && Equal.Length == Index.Columns.Length - 1 => 100,
            BoundKind.List => 10,
            BoundKind.Start => 8,
            _ => 3,
        };
}
