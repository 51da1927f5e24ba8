namespace Loom.Store.Storage;

/// <summary>Keeps a counter for each page of the record log. One thread writes, and any thread may read.</summary>
internal sealed class PageCounts(int pageBytes)
{
    private readonly int pageBits = int.Log2(pageBytes);
    private volatile Window window = new(0, []);

    public int Of(long address)
    {
        (long first, int[] counts) = window;
        long at = (address >> pageBits) - first;
        return at >= 0 && at < counts.Length ? Volatile.Read(ref counts[at]) : 0;
    }

    public void Add(long address, int change)
    {
        (long first, int[] counts) = window;
        long at = (address >> pageBits) - first;
        if (at >= counts.Length)
        {
            Array.Resize(ref counts, checked((int)(2 * (at + 1))));
            window = new(first, counts);
        }

        counts[at] += change;
    }

    /// <summary>
    /// Frees the counters of the record log's pages that lie before the page of <paramref name="address"/>. Those
    /// counters must not be changed afterwards.
    /// </summary>
    public void DropBelow(long address)
    {
        (long first, int[] counts) = window;
        window = new(address >> pageBits, counts[(int)Math.Min((address >> pageBits) - first, counts.Length)..]);
    }

    private sealed record Window(long First, int[] Counts);
}
