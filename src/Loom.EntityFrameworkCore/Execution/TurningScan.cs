using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>A column with the direction in which it is sorted.</summary>
internal sealed record SortedColumn(TableColumn Column, bool IsDescending);

/// <summary>Reads a key or an index in the order of its columns, each in its own direction.</summary>
/// <remarks>
/// An index ascends in all its columns. So for <c>OrderByDescending(priority).ThenBy(id)</c>, the rows of one priority arrive in
/// the wrong order. A few of those are sorted here, and many are read again from their other end.
/// </remarks>
/// <param name="view">The tables.</param>
/// <param name="index">The key or the index.</param>
/// <param name="firstRows">How many rows the query will probably take.</param>
internal readonly struct TurningScan(RowView view, TableIndex index, int firstRows)
{
    /// <summary>Up to this many ties are sorted, because turning around costs two seeks.</summary>
    private const int FewTies = 16;

    private const int MaxTieBytes = 64 << 10;

    /// <summary>For tests: replaces <see cref="FewTies"/>.</summary>
    internal static AsyncLocal<int?> FewTiesInTests { get; } = new();

    /// <summary>Returns the rows of a range. Each is valid until the next.</summary>
    /// <param name="range">Positions that are equal in all columns before those of the order.</param>
    /// <param name="order">The next columns of the positions.</param>
    public IEnumerable<TableRow> Lend(PositionRange range, SortedColumn[] order) =>
        Array.FindIndex(order, one => one.IsDescending != order[0].IsDescending) is > 0 and var turn
            ? Turn(range, order[..turn], order[turn..])
            : view.Lend(index, range, new(order[0].IsDescending, FirstRows: firstRows));

    private static int Compare(TableRow left, TableRow right, SortedColumn[] order)
    {
        foreach ((TableColumn column, bool isDescending) in order)
        {
            if (Values.Compare(left[column], right[column]) is not 0 and var sign)
            {
                return isDescending ? -sign : sign;
            }
        }

        return 0;
    }

    private IEnumerable<TableRow> Turn(PositionRange range, SortedColumn[] leading, SortedColumn[] rest)
    {
        Comparer<TableRow> byRest = Comparer<TableRow>.Create((left, right) => Compare(left, right, rest));
        int fewTies = FewTiesInTests.Value ?? FewTies;
        List<TableRow> ties = [];
        while (true)
        {
            bool areMany = false;
            foreach (TableRow row in Lend(range, leading))
            {
                if (ties.Count > 0 && Compare(row, ties[0], leading) != 0)
                {
                    foreach (TableRow tie in ties.Order(byRest))
                    {
                        yield return tie;
                    }

                    ties.Clear();
                }

                ties.Add(row.Owned());
                areMany = ties.Count > fewTies || ties.Count * row.Bytes > MaxTieBytes;
                if (areMany)
                {
                    break;
                }
            }

            PositionRange? all = areMany ? TiesOf(ties[0], leading[^1].Column) : null;
            foreach (TableRow tie in all is null ? ties.Order(byRest) : Lend(all.Value, rest))
            {
                yield return tie;
            }

            if (all is not (var start, var end))
            {
                yield break;
            }

            ties.Clear();
            range = leading[0].IsDescending ? range with { End = start } : range with { Start = end };
        }
    }

    /// <summary>Returns the positions that have the values of a row in all columns up to and with one.</summary>
    private PositionRange TiesOf(TableRow row, TableColumn last)
    {
        byte[] position = index.PositionOf(row)!;
        int end = -1;
        for (int part = Array.IndexOf(index.PositionColumns, last); part >= 0; part--)
        {
            end = Array.IndexOf(position, (byte)0, end + 1);
        }

        return PositionRange.Under(position.AsSpan(0, end));
    }
}
