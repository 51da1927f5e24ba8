using Loom.Core.Model;

namespace Loom.Store.Mvcc;

// This part finds what has changed in a range since a revision. It skips the subtrees whose stamps are older.
internal sealed partial class KeyIndex
{
    /// <summary>Collecting and sorting one change counts as much as passing this many keys.</summary>
    public const int KeysPerChange = 8;

    private readonly SubtreeStamps stamps = new();

    /// <summary>The number of nodes in the writer's tree.</summary>
    internal int NodeCount => stamps.Used;

    /// <summary>
    /// Finds the puts and deletes of a range in a span of revisions, in key order. Any thread may call it.
    /// </summary>
    /// <param name="range">The keys.</param>
    /// <param name="compacted">The compacted revision. Of that revision, only each key's last change is found.</param>
    /// <param name="from">The first revision, which must not be below the compacted one.</param>
    /// <param name="upTo">The last revision, which must be published.</param>
    /// <param name="budget">The max number of keys to pass. A change counts as <see cref="KeysPerChange"/>.</param>
    /// <param name="found">Receives the positions of the changes.</param>
    /// <returns>Null if all changes were found. Otherwise the first key whose changes may be incomplete.</returns>
    public byte[]? FindChanges(KeyRange range, long compacted, long from, long upTo, int budget, List<RecordKey> found)
    {
        if (range.IsEmpty())
        {
            return null;
        }

        ChangeSearch search = new(from, new(compacted, new(upTo, int.MaxValue)), budget, found);
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            FindChanges(Volatile.Read(ref root).Top, range.Start.Span, EndOf(range), ref search);
            return search.StoppedAt;
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>Returns whether a range has a live key that was last put after the revision <paramref name="seen"/>.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="seen">The newest mod revision that does not count.</param>
    /// <param name="revision">The revision to read at. Any thread may call this method, but only the writer may pass
    /// long.MaxValue, which also shows unpublished versions and costs O(log n), amortized.</param>
    /// <param name="walks">Is charged for the nodes and keys that are passed. Their number differs between replicas.</param>
    public bool HasKeyNewerThan(KeyRange range, long seen, long revision, WorkMeter? walks = null) =>
        HasNewerKey(range, new(seen, revision, walks));

    /// <summary>Finds the keys that <see cref="HasKeyNewerThan"/> looks for, in their order.</summary>
    /// <returns>False if they are more than <paramref name="limit"/>. The list then has one more than that.</returns>
    public bool TryFindNewer(KeyRange range, long seen, long revision, int limit, List<RecordKey> found) =>
        !HasNewerKey(range, new(seen, revision, Walks: null, found, limit));

    private bool HasNewerKey(KeyRange range, in NewerSearch search)
    {
        if (range.IsEmpty())
        {
            return false;
        }

        if (search.IsWriter)
        {
            return HasNewerKey(top, range.Start.Span, EndOf(range), search);
        }

        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            return HasNewerKey(Volatile.Read(ref root).Top, range.Start.Span, EndOf(range), search);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>Returns the smallest key above a range, or an empty span if the range has no upper bound.</summary>
    private static ReadOnlySpan<byte> EndOf(KeyRange range)
    {
        if (range.IsSingle)
        {
            byte[] next = [.. range.Start.Span, 0];
            return next;
        }

        return range.IsOpenEnded() ? default : range.End.Span;
    }

    private void FindChanges(KeyNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, ref ChangeSearch search)
    {
        if (stamps.ChangedAt(node.Stamp) < search.From)
        {
            return;
        }

        (int first, int last) = Overlap(node, start, end);
        if (node is KeyBranch branch)
        {
            for (int i = first; i <= last && search.StoppedAt is null; i++)
            {
                FindChanges(branch.Children[i]!, i == first ? start : default, i == last ? end : default, ref search);
            }

            return;
        }

        KeyLeaf leaf = (KeyLeaf)node;
        for (int i = first; i <= last && search.TrySpend(1, KeyOf(leaf, i)); i++)
        {
            ExpectAt(leaf, i + EntriesAhead);
            entries.Read(leaf.Entries[i], out KeyState state);
            if (state.Head.Main >= search.From)
            {
                VisitVersions(leaf.Entries[i], new(search.From - 1, int.MaxValue), search.Bounds, ref search);
            }
        }
    }

    private bool HasNewerKey(KeyNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, in NewerSearch search)
    {
        // A key that is deleted now may still be live at a reader's revision.
        long newestBelow = search.IsWriter ? stamps.NewestLive(node.Stamp) : stamps.ChangedAt(node.Stamp);
        if (newestBelow <= search.Seen || node.IsEmptyAt(search.Revision))
        {
            return false;
        }

        (int first, int last) = Overlap(node, start, end);
        search.Walks?.Charge((last - first + 1) * search.Walks.BytesPerVisit);
        int? foundBefore = search.Found?.Count;
        for (int i = first; i <= last; i++)
        {
            bool isFound = node is KeyBranch branch
                ? HasNewerKey(branch.Children[i]!, i == first ? start : default, i == last ? end : default, search)
                : IsNewerKey((KeyLeaf)node, i, search);
            if (isFound)
            {
                return true;
            }
        }

        if (search.IsWriter && start.IsEmpty && end.IsEmpty && search.Found?.Count == foundBefore)
        {
            // The stamp came from a key that was deleted since. Apply cannot charge for that (rule S12), so each such
            // delete may mislead only one search.
            Restamp(node);
        }

        return false;
    }

    private bool IsNewerKey(KeyLeaf leaf, int position, in NewerSearch search)
    {
        ExpectAt(leaf, position + EntriesAhead);
        if (!TryLiveAt(leaf.Entries[position], search.Revision, out KeyHead head) || head.At.Main <= search.Seen)
        {
            return false;
        }

        search.Found?.Add(head.At);
        return search.Found is null || search.Found.Count > search.Limit;
    }

    /// <summary>
    /// Returns the positions of a node's first and last child or key in [start, end). An empty start or end means no
    /// bound.
    /// </summary>
    private (int First, int Last) Overlap(KeyNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        if (node is KeyBranch branch)
        {
            return (start.IsEmpty ? 0 : ChildOf(branch, start), end.IsEmpty ? branch.Count - 1 : ChildOf(branch, end));
        }

        int first = 0;
        if (!start.IsEmpty)
        {
            Locate((KeyLeaf)node, start, out first);
        }

        int behind = node.Count;
        if (!end.IsEmpty)
        {
            Locate((KeyLeaf)node, end, out behind);
        }

        return (first, behind - 1);
    }

    /// <summary>
    /// Links the keys or children of a node to its stamp, and computes that stamp from them. It must be called
    /// after they have moved into the node.
    /// </summary>
    private void Restamp(KeyNode node)
    {
        long changedAt = 0;
        long newestLive = 0;
        for (int i = 0; i < node.Count; i++)
        {
            if (node is KeyBranch branch)
            {
                KeyNode child = branch.Children[i]!;
                stamps.SetParent(child.Stamp, node.Stamp);
                changedAt = Math.Max(changedAt, stamps.ChangedAt(child.Stamp));
                newestLive = Math.Max(newestLive, child.Live == 0 ? 0 : stamps.NewestLive(child.Stamp));
            }
            else
            {
                KeyLeaf leaf = (KeyLeaf)node;
                ExpectAt(leaf, i + EntriesAhead);
                int entry = leaf.Entries[i];
                entries.LeafStampOf(entry) = node.Stamp;
                KeyChange head = entries[entry].Head;
                changedAt = Math.Max(changedAt, head.Main);
                newestLive = Math.Max(newestLive, head.IsDeleted ? 0 : head.Main);
            }
        }

        stamps.Update(node.Stamp, changedAt, newestLive);
    }

    /// <summary>Without a list, the search ends at the first newer key. With one, it ends when that exceeds the limit.</summary>
    private readonly record struct NewerSearch(
        long Seen,
        long Revision,
        WorkMeter? Walks,
        List<RecordKey>? Found = null,
        int Limit = 0
    )
    {
        public bool IsWriter => Revision == long.MaxValue;
    }

    private struct ChangeSearch(long from, StateBounds bounds, int budget, List<RecordKey> found) : IVersionVisitor
    {
        public readonly long From => from;

        public readonly StateBounds Bounds => bounds;

        /// <summary>The key at which the budget ran out, or null while it lasts.</summary>
        public byte[]? StoppedAt { get; private set; }

        public bool TrySpend(int keys, ReadOnlySpan<byte> key)
        {
            budget -= keys;
            if (budget < 0)
            {
                StoppedAt ??= key.ToArray();
            }

            return budget >= 0;
        }

        public bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest)
        {
            if (!TrySpend(KeysPerChange, key))
            {
                return false;
            }

            found.Add(at);
            return true;
        }
    }
}
