namespace Loom.Store.Mvcc;

/// <summary>
/// The entries of one secondary index, at all revisions since the last compaction. It is a B+ tree that lives only in
/// memory: each replica derives it from the tails of the records (rule X6).
/// </summary>
/// <remarks>
/// <para>An entry's key is the indexed value, a zero byte, and the record's id. A record that loses a value and gets it
/// back has two entries with one key. Invariant: at most one of them is live, and that one comes last.</para>
/// <para>The applier is the only writer. Any thread may read a published revision, without locks. The shape of the tree
/// differs between replicas, so nothing that apply decides may depend on it.</para>
/// </remarks>
internal sealed partial class EntryTree(EntryArena arena)
{
    /// <summary>The revision with which the writer reads its own unpublished changes.</summary>
    public const long Newest = long.MaxValue;

    private volatile EntryNode published = new EntryLeaf();

    /// <summary>Returns the number and the newest birth of the entries in a range, at a revision.</summary>
    /// <remarks>That reads two leaves, and those that have changed since the revision.</remarks>
    public (long Count, long NewestBirth) Summarize(in EntryRange range)
    {
        ref long place = ref arena.Enter();
        try
        {
            EntrySummary summary = Summarize(range.Revision == Newest ? top.Node : published, range);
            return (summary.Live, summary.NewestBirth);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>Returns the first keys of a range at a published revision.</summary>
    /// <param name="range">The keys and the revision.</param>
    /// <param name="limit">The max number of keys.</param>
    /// <param name="isDescending">Whether to start with the last key.</param>
    /// <param name="copy">Makes the result for one key. It may throw to end the read.</param>
    public List<byte[]> Read(in EntryRange range, long limit, bool isDescending, Func<ReadOnlySpan<byte>, byte[]> copy)
    {
        ref long place = ref arena.Enter();
        try
        {
            Page page = new([], limit, isDescending, copy);
            Read(published, range, page);
            return page.Keys;
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    private static EntrySummary Summarize(EntryNode node, in EntryRange range)
    {
        EntrySummary summary = EntrySummary.Empty;
        if (node is not EntryBranch branch)
        {
            for (EntryReader entry = range.Open((EntryLeaf)node); range.MoveNext(ref entry); )
            {
                summary = summary.With(new EntryLife(entry.Life.Birth));
            }

            return summary;
        }

        (int first, int last) = range.ChildrenOf(branch);
        for (int i = first; i <= last; i++)
        {
            EntrySubtree child = branch.Children[i];
            EntryRange part = range.Part(isFirst: i == first, isLast: i == last);
            bool isKnown = child.Summary.LastChange <= range.Revision && (part.IsUnbounded || child.Summary.Live == 0);
            summary = summary.Plus(isKnown ? child.Summary : Summarize(child.Node, part));
        }

        return summary;
    }

    private static void Read(EntryNode node, in EntryRange range, in Page page)
    {
        if (node is not EntryBranch branch)
        {
            ReadLeaf((EntryLeaf)node, range, page);
            return;
        }

        (int first, int last) = range.ChildrenOf(branch);
        for (int step = 0; step <= last - first && page.Room > 0; step++)
        {
            int i = page.IsDescending ? last - step : first + step;
            if (!branch.Children[i].Summary.IsEmptyAt(range.Revision))
            {
                Read(branch.Children[i].Node, range.Part(isFirst: i == first, isLast: i == last), page);
            }
        }
    }

    private static void ReadLeaf(EntryLeaf leaf, in EntryRange range, in Page page)
    {
        // A leaf can be decoded only forwards. So a descending read takes its last keys, and turns them round.
        long toSkip = page.IsDescending ? Math.Max(0, Summarize(leaf, range).Live - page.Room) : 0;
        int before = page.Keys.Count;
        for (EntryReader entry = range.Open(leaf); page.Room > 0 && range.MoveNext(ref entry); toSkip--)
        {
            if (toSkip <= 0)
            {
                page.Keys.Add(page.Copy(entry.Key));
            }
        }

        if (page.IsDescending)
        {
            page.Keys.Reverse(before, page.Keys.Count - before);
        }
    }

    private readonly record struct Page(
        List<byte[]> Keys,
        long Limit,
        bool IsDescending,
        Func<ReadOnlySpan<byte>, byte[]> Copy
    )
    {
        public long Room => Limit - Keys.Count;
    }
}
