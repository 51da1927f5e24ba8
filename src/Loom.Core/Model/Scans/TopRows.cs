namespace Loom.Core.Model;

/// <summary>Keeps the first rows of an order, out of any number of rows that arrive in any order.</summary>
/// <remarks>Invariant: it has exactly those of the added rows that come before <see cref="Bound"/>, or are at it.</remarks>
/// <param name="order">The order.</param>
/// <param name="limit">The max number of rows.</param>
/// <param name="maxBytes">The max memory of the rows. With large rows it keeps fewer than the limit, but at least one.</param>
internal sealed class TopRows(RowOrder order, long limit, long maxBytes)
{
    // The rows stay in this list as long as they arrive in order, as from the keys or an index, and so need no sort.
    private readonly List<Row> ordered = [];

    // Otherwise they are all in this heap. The last row is on top, because it is the next to go.
    private readonly PriorityQueue<Row, RowPlace> heap = new(Comparer<RowPlace>.Create((x, y) => order.Compare(y, x)));

    public int Count => ordered.Count + heap.Count;

    public long Bytes { get; private set; }

    /// <summary>The place behind which no row is wanted any more, or null while there is room.</summary>
    public RowPlace? Bound { get; private set; }

    /// <summary>The place of the last row, or null if there is none.</summary>
    public RowPlace? Last =>
        heap.Count > 0 ? heap.Peek().Place
        : ordered.Count > 0 ? ordered[^1].Place
        : null;

    public IEnumerable<Row> Unsorted => heap.Count > 0 ? heap.UnorderedItems.Select(one => one.Element) : ordered;

    /// <summary>Adds a row that comes before <see cref="Bound"/>.</summary>
    public void Add(Row row)
    {
        Insert(row);
        Bytes += row.Bytes;
        bool isFull = Count >= limit || Bytes > maxBytes;
        while (Count > 1 && (Count > limit || Bytes > maxBytes))
        {
            Bytes -= RemoveLast().Bytes;
        }

        Bound = isFull ? Last : Bound;
    }

    /// <summary>Drops all rows, which count towards the limit all the same. It must have no bound yet.</summary>
    /// <param name="others">How many further rows were dropped elsewhere.</param>
    public void Drop(long others = 0)
    {
        limit -= Count + others;
        ordered.Clear();
        heap.Clear();
        Bytes = 0;
    }

    public List<Row> ToSortedList()
    {
        List<Row> sorted = [.. Unsorted];
        if (heap.Count > 0)
        {
            sorted.Sort((x, y) => order.Compare(x.Place, y.Place));
        }

        return sorted;
    }

    private void Insert(Row row)
    {
        if (heap.Count == 0 && (ordered.Count == 0 || order.Compare(ordered[^1].Place, row.Place) < 0))
        {
            ordered.Add(row);
            return;
        }

        if (ordered.Count > 0)
        {
            heap.EnqueueRange(ordered.Select(one => (one, one.Place)));
            ordered.Clear();
        }

        heap.Enqueue(row, row.Place);
    }

    private Row RemoveLast()
    {
        if (heap.Count > 0)
        {
            return heap.Dequeue();
        }

        Row last = ordered[^1];
        ordered.RemoveAt(ordered.Count - 1);
        return last;
    }
}
