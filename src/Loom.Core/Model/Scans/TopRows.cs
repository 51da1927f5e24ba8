namespace Loom.Core.Model;

/// <summary>Keeps the first rows of an order, out of any number of rows that arrive in any order.</summary>
/// <remarks>Invariant: it has exactly those of the added rows that come before <see cref="Bound"/>, or are at it.</remarks>
/// <param name="order">The order.</param>
/// <param name="limit">The max number of rows.</param>
/// <param name="maxBytes">The max memory of the rows. With large rows it keeps fewer than the limit, but at least one.</param>
internal sealed class TopRows(RowOrder order, long limit, long maxBytes)
{
    // The rows stay in this list until one of them must go. So they are sorted once, or never if they arrive in order.
    private List<Row> listed = [];
    private bool isSorted = true;

    // From then on they are in this heap. The last row is on top, because it is the next to go.
    private PriorityQueue<Row, RankedRow>? heap;

    public int Count => heap?.Count ?? listed.Count;

    public long Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that <see cref="ForgetContents"/> would free.</summary>
    public long ContentBytes { get; private set; }

    /// <summary>The place behind which no row is wanted any more, or null while there is room.</summary>
    public RowPlace? Bound { get; private set; }

    /// <summary>The place of the last row, or null if there is none.</summary>
    public RowPlace? Last { get; private set; }

    public IEnumerable<Row> Unsorted => heap?.UnorderedItems.Select(one => one.Element) ?? listed;

    /// <summary>Adds a row that comes before <see cref="Bound"/>.</summary>
    public void Add(Row row)
    {
        Insert(row);
        Weigh(row, 1);
        bool isFull = Count >= limit || Bytes > maxBytes;
        while (Count > 1 && (Count > limit || Bytes > maxBytes))
        {
            RemoveLast();
        }

        Bound = isFull ? Last : Bound;
    }

    /// <summary>Takes no row behind the last one from now on. There must be one.</summary>
    public void Close() => Bound = Last;

    /// <summary>Keeps only the places of the rows. A row that fails keeps its record, which its error names.</summary>
    public void ForgetContents()
    {
        foreach (Row row in Unsorted.Where(static row => row.Failure == ArithmeticFailure.None))
        {
            Weigh(row, -1);
            (row.Record, row.Columns) = (null, null);
            Weigh(row, 1);
        }
    }

    /// <summary>Drops all rows, which count towards the limit all the same. It must have no bound yet.</summary>
    /// <param name="others">How many further rows were dropped elsewhere.</param>
    public void Drop(long others = 0)
    {
        limit -= Count + others;
        listed.Clear();
        (isSorted, Last, Bytes, ContentBytes) = (true, null, 0, 0);
    }

    /// <summary>Returns the rows in their order. The list then belongs to the caller, and no row may be added.</summary>
    public List<Row> TakeSorted()
    {
        List<Row> rows = listed;
        if (!isSorted)
        {
            RankedRow[] ranked = [.. heap?.UnorderedItems.Select(static one => one.Priority) ?? listed.Select(Ranked)];
            ranked.AsSpan().Sort((x, y) => RankedRow.Compare(x, y, order));
            rows = [.. ranked.Select(static one => one.Row)];
        }

        (listed, heap) = ([], null);
        return rows;
    }

    private RankedRow Ranked(Row row) => RankedRow.Of(row, order);

    private void Weigh(Row row, int sign)
    {
        Bytes += sign * row.Bytes;
        ContentBytes += sign * row.ContentBytes;
    }

    private void Insert(Row row)
    {
        bool isLast = Last is null || order.Compare(Last, row.Place) < 0;
        Last = isLast ? row.Place : Last;
        isSorted &= isLast;
        if (heap is null)
        {
            listed.Add(row);
        }
        else
        {
            heap.Enqueue(row, Ranked(row));
        }
    }

    private void RemoveLast()
    {
        if (heap is null)
        {
            heap = new(
                listed.Select(one => (one, Ranked(one))),
                Comparer<RankedRow>.Create((x, y) => RankedRow.Compare(y, x, order))
            );
            (listed, isSorted) = ([], false);
        }

        Weigh(heap.Dequeue(), -1);
        Last = heap.Peek().Place;
    }
}
