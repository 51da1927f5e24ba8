using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Finds the index that would let a statement read fewer rows of a table.</summary>
internal static class MissingIndexes
{
    /// <summary>A choice with a lower <see cref="IndexChoice.Score"/> reads a large share of its table.</summary>
    public const int LeastUsefulScore = 3;

    /// <param name="chosen">The best key or index that the table has.</param>
    /// <param name="conditions">The conditions on its rows.</param>
    /// <param name="orderedBy">The column by which the statement takes its first rows, or null.</param>
    /// <returns>The advice, or null if the table is read as well as it can be.</returns>
    public static ReadAdvice? For(IndexChoice chosen, TableBounds conditions, TableColumn? orderedBy)
    {
        if (chosen.IsSingle)
        {
            return null;
        }

        TableColumn[] all = chosen.Index.Table.Columns;
        TableColumn[] used = chosen.Index.Columns[..chosen.Equal.Length];
        TableColumn[] equal = [.. used.Union(ColumnsOf(conditions.Equalities))];
        TableColumn? bounded = ColumnsOf(conditions.Bounds.OrderByDescending(one => one.Kind))
            .Except(equal)
            .FirstOrDefault();
        TableColumn? next = bounded
            ?? (orderedBy is { IsJson: false } && !equal.Contains(orderedBy) ? orderedBy : null);
        bool isNextServed = next is null || chosen.Next.Length > 0 || (bounded is null && chosen.IsSorted);
        bool scans = chosen.Score < LeastUsefulScore;
        if (equal.Length > used.Length || !isNextServed)
        {
            return HasIndexLine.Of(next is null ? equal : [.. equal, next]) is { } line ? new(line, scans) : null;
        }

        return
            scans
            && conditions.Equalities.Any(one => one.Own is SqlFunctionExpression { Arguments: [ColumnExpression] })
            ? new(
                "No index serves a function of a column, such as ToLower() or Date. Compare the column itself with a range, or keep the result in a column of its own, and add HasIndex for that.",
                IsIndexMissing: false
            )
            : null;

        IEnumerable<TableColumn> ColumnsOf(IEnumerable<Bound> bounds) =>
            bounds.SelectMany(bound => all.Where(column => bound.Limits(column) && IsSelective(bound, column)));
    }

    /// <summary>A flag, a test for null or a class mostly holds for a large share of the rows.</summary>
    private static bool IsSelective(Bound bound, TableColumn column) =>
        column.Type != typeof(bool)
        && column.HierarchyOfDiscriminator is null
        && bound.Other is not SqlConstantExpression { Value: null }
        && (bound.Kind is BoundKind.Equal or BoundKind.Same or BoundKind.List || TableIndex.CanOrder(column));
}
