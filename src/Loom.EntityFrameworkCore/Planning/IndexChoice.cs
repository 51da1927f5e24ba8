using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>How far a key or an index narrows the read of a table.</summary>
/// <param name="Index">The key or the index.</param>
/// <param name="Equal">The bounds that fix its first columns.</param>
/// <param name="Next">The bounds of the column behind those.</param>
/// <param name="IsSorted">Whether it gives the rows in the order that the query wants.</param>
internal sealed record IndexChoice(TableIndex Index, Bound[] Equal, Bound[] Next, bool IsSorted)
{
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
    /// <param name="orderedBy">The column by which the query sorts first, or null.</param>
    public static IndexChoice Best(Table table, TableBounds conditions, TableColumn? orderedBy) =>
        table
            .Indexes.Where(index => !index.IsFiltered)
            .Select(index => Of(index, conditions, orderedBy))
            .MaxBy(one => (one.Score, one.IsSorted))!;

    public Bound? Find(BoundKind kind) => Array.Find(Next, one => one.Kind == kind);

    private static IndexChoice Of(TableIndex index, TableBounds conditions, TableColumn? orderedBy)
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
            // The entries of one value lie in the order of their ids.
            TableColumn first = index.Table.Key.Columns[0];
            return new(index, equal, [], !index.IsKey && first == orderedBy && index.Table.Key.Orders(first));
        }

        if (BoundOf(BoundKind.List) is { } list)
        {
            return new(index, equal, [list], IsSorted: false);
        }

        Bound?[] range =
            !index.Orders(next) ? []
            : BoundOf(BoundKind.Start) is { } start ? [start]
            : [BoundOf(BoundKind.Low), BoundOf(BoundKind.High)];
        return new(index, equal, [.. range.OfType<Bound>()], next == orderedBy && index.Orders(next));

        Bound? BoundOf(BoundKind kind) => conditions.Bounds.Find(one => one.Kind == kind && one.Limits(next));
    }

    /// <summary>A flag, or a test for null, mostly holds for a large share of the rows.</summary>
    private static int ScoreOf(Bound equal, TableColumn column) =>
        column.Type == typeof(bool)
        || equal.Other is Microsoft.EntityFrameworkCore.Query.SqlExpressions.SqlConstantExpression { Value: null }
            ? 2
            : 20;

    private int ScoreOfNext(Bound bound) =>
        bound.Kind switch
        {
            BoundKind.List when Index.IsUnique && Equal.Length == Index.Columns.Length - 1 => 100,
            BoundKind.List => 10,
            BoundKind.Start => 8,
            _ => 3,
        };
}
