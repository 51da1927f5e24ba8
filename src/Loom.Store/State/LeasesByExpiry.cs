namespace Loom.Store.State;

/// <summary>Keeps the leases in the order in which they are due, in copy-on-write pages.</summary>
/// <remarks>
/// <see cref="All"/> copies only the list of pages, so the applier waits only some ten microseconds for a copy of half
/// a million leases. The first change of a page after that is made in a new page. So a copy never changes, and any
/// thread may read it for as long as it likes.
/// </remarks>
internal sealed class LeasesByExpiry
{
    // The first change of a page after a copy must copy this many leases, which is 4 KiB.
    private const int PageLeases = 128;

    private readonly List<Page> pages = [];
    private int count;
    private long copies;

    /// <summary>The cluster time at which the next lease is due, or long.MaxValue if there is none.</summary>
    public long NextExpiry => pages.Count > 0 ? pages[0][0].Expiry : long.MaxValue;

    /// <summary>
    /// All leases in the order in which they are due. The enumeration is valid only until the next change.
    /// </summary>
    public IEnumerable<Lease> Now => pages.SelectMany(static page => page);

    /// <summary>Returns a copy of all leases, which later changes do not affect.</summary>
    public AllLeases All()
    {
        copies++;
        return AllLeases.InPages(pages.ToArray(), count);
    }

    /// <summary>Adds a lease, which must not be in the list yet.</summary>
    public void Add(in Lease lease)
    {
        count++;
        int at = PageOf(lease);
        if (at < 0 || IsBehindAll(at, lease))
        {
            // Most leases come at the end. Starting a new page there keeps the full ones full.
            pages.Add(new Page(copies) { lease });
            return;
        }

        if (pages[at].Count == PageLeases)
        {
            Split(at);
            at = PageOf(lease);
        }

        Page page = Writable(at);
        page.Insert(~page.BinarySearch(lease, Lease.ByExpiry), lease);
    }

    /// <summary>Removes a lease, which must be in the list with the same expiry.</summary>
    public void Remove(in Lease lease)
    {
        count--;
        int at = PageOf(lease);
        Page page = Writable(at);
        page.RemoveAt(page.BinarySearch(lease, Lease.ByExpiry));
        if (page.Count == 0)
        {
            pages.RemoveAt(at);
            return;
        }

        JoinNext(at);
        JoinNext(at - 1);
    }

    /// <summary>Returns the position of the page in which a lease belongs, or -1 if there are no pages.</summary>
    private int PageOf(in Lease lease)
    {
        int low = 0,
            high = pages.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (Lease.ByExpiry.Compare(pages[middle][0], lease) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return Math.Max(low - 1, pages.Count > 0 ? 0 : -1);
    }

    private bool IsBehindAll(int at, in Lease lease) =>
        at == pages.Count - 1 && pages[at].Count == PageLeases && Lease.ByExpiry.Compare(pages[at][^1], lease) < 0;

    private void Split(int at)
    {
        const int Half = PageLeases / 2;
        Page page = Writable(at);
        Page next = new(copies);
        next.AddRange(page.GetRange(Half, page.Count - Half));
        pages.Insert(at + 1, next);
        page.RemoveRange(Half, page.Count - Half);
    }

    /// <summary>
    /// Merges the page of leases at the position <paramref name="at"/> with the next one if both hold few, so that the
    /// number of pages stays in proportion to the leases.
    /// </summary>
    private void JoinNext(int at)
    {
        if (at >= 0 && at + 1 < pages.Count && pages[at].Count + pages[at + 1].Count <= PageLeases / 2)
        {
            Writable(at).AddRange(pages[at + 1]);
            pages.RemoveAt(at + 1);
        }
    }

    private Page Writable(int at)
    {
        if (pages[at].MadeAfter != copies)
        {
            Page own = new(copies);
            own.AddRange(pages[at]);
            pages[at] = own;
        }

        return pages[at];
    }

    /// <summary>A page of leases in order, which is never empty.</summary>
    /// <param name="madeAfter">The number of copies that were taken before this page was created. Any later copy shares
    /// the page.</param>
    private sealed class Page(long madeAfter) : List<Lease>(PageLeases)
    {
        public long MadeAfter => madeAfter;
    }
}
