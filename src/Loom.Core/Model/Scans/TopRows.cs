namespace Loom.Core.Model;

/// <summary>Keeps the first rows of an order, out of any number of rows that arrive in any order.</summary>
/// <remarks>Invariant: it has exactly those of the added rows that come before <see cref="Bound"/>, or are at it.</remarks>
/// <param name="order">The order.</param>
/// <param name="limit">The max number of rows.</param>
/// <param name="maxBytes">The max memory of the rows. With large rows it keeps fewer than the limit, but at least one.</param>
internal sealed class TopRows(RowOrder order, long limit, long maxBytes)
{
    // The last row is on top, because it is the next to go.
    private readonly PriorityQueue<Row, RowPlace> rows = new(Comparer<RowPlace>.Create((x, y) => order.Compare(y, x)));

    public int Count => rows.Count;

    public long Bytes { get; private set; }

    /// <summary>The place behind which no row is wanted any more, or null while there is room.</summary>
    public RowPlace? Bound { get; private set; }

    /// <summary>The place of the last row, or null if there is none.</summary>
    public RowPlace? Last => rows.Count == 0 ? null : rows.Peek().Place;

    public IEnumerable<Row> Unsorted => rows.UnorderedItems.Select(one => one.Element);

    /// <summary>Adds a row that comes before <see cref="Bound"/>.</summary>
    public void Add(Row row)
    {
        rows.Enqueue(row, row.Place);
        Bytes += row.Bytes;
        bool isFull = rows.Count >= limit || Bytes > maxBytes;
        while (rows.Count > 1 && (rows.Count > limit || Bytes > maxBytes))
        {
            Bytes -= rows.Dequeue().Bytes;
        }

        Bound = isFull ? Last : Bound;
    }

    /// <summary>Drops all rows, which count towards the limit all the same. It must have no bound yet.</summary>
    /// <param name="others">How many further rows were dropped elsewhere.</param>
    public void Drop(long others = 0)
    {
        limit -= rows.Count + others;
        rows.Clear();
        Bytes = 0;
    }

    public List<Row> ToSortedList()
    {
        List<Row> sorted = [.. Unsorted];
        sorted.Sort((x, y) => order.Compare(x.Place, y.Place));
        return sorted;
    }
}
