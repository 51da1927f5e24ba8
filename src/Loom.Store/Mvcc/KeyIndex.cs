using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// The index: key → its versions. Keys are ordered as unsigned bytes, a prefix before what it begins. One writer, the
/// applier; readers from any thread, without locks. A reader first takes the published revision R, then asks at a
/// revision ≤ R: versions above it are there or not, it never sees them.
/// Published means <see cref="Publish"/> returned; only then may R be raised (R3: otherwise a walk at R misses a key
/// that was born at R).
/// </summary>
/// <remarks>
/// Each key has one entry, which changes in place (<see cref="EntrySlab"/>). A hash table finds it
/// (<see cref="KeyTable"/>). A copy-on-write tree of width 64 keeps the order, and changes only when a key is born or dies.
/// The writer builds generation g: nodes of older generations are copied, its own change in place.
/// <see cref="Publish"/> shows g to readers by one write of the root. What g replaced is retired under g and
/// reused when every reader that could have taken an older root has left (<see cref="KeyIndexReaders"/>).
/// One key through its life, C = compaction at 6 (T = tombstone, the list is oldest first):
/// <code>
///   put@2          head 2            older []            create 2 version 1
///   put@4          head 4            older [2]           create 2 version 2
///   del@6          head 6T           older [2 4]         not live
///   put@9          head 9            older [2 4 6T]      create 9 version 1
///   C              head 9            older [6T]          the tombstone at 6 itself stays: a watch from 6 delivers it; compaction at 7 drops it
/// </code>
/// About 100 bytes per key of 24 bytes: entry 80, table 13, place in a leaf 7, and 12 per older change.
/// </remarks>
internal sealed partial class KeyIndex
{
    /// <summary>A search in a leaf fetches the entries of so many steps together. A full leaf then takes two waits, and not six.</summary>
    private const int StepsAhead = 3;

    /// <summary>A walk fetches the entry that it will reach after so many others.</summary>
    private const int EntriesAhead = 4;

    private readonly EntrySlab entries = new();
    private readonly KeyTable table;
    private readonly KeyHistories histories = new();
    private readonly KeyIndexReaders readers = new();
    private KeyRoot root = new(new KeyLeaf(0), 1, 0);

    /// <param name="expectedKeys">How many keys will probably come. More cost time only.</param>
    public KeyIndex(long expectedKeys = 0) => table = new(entries, expectedKeys);

    /// <summary>Any thread: keys that are live now.</summary>
    public long LiveKeys => Volatile.Read(ref root).Live;

    /// <summary>Bytes of the slabs, free blocks included; the nodes and the table are not.</summary>
    public long SlabBytes => entries.Bytes + histories.Bytes;

    /// <summary>
    /// Any thread: the record of the version that is live at a revision (newest ≤ <paramref name="revision"/>; false
    /// when none or a tombstone).
    /// </summary>
    public bool TryFind(ReadOnlySpan<byte> key, long revision, out RecordKey at)
    {
        bool found = TryFindHead(key, revision, out KeyHead head);
        at = head.At;
        return found;
    }

    /// <summary>
    /// Any thread: as <see cref="TryFind"/>, with what the index knows of that version beside its place.
    /// </summary>
    public bool TryFindHead(ReadOnlySpan<byte> key, long revision, out KeyHead head)
    {
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            head = default;
            return table.Find(key) is not EntrySlab.None and int entry && TryLiveAt(entry, revision, out head);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>
    /// Any thread: the live keys in [start, end) at a revision, in order or last first; an empty <paramref name="end"/> = no upper
    /// bound. The writer uses it with long.MaxValue and sees unpublished versions.
    /// A visitor must not wait or read from a disk: what the writer frees is not reused meanwhile. Collect a page of
    /// keys, then read their records.
    /// </summary>
    public void Visit<TVisitor>(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor,
        bool isDescending = false
    )
        where TVisitor : struct, IKeyVisitor
    {
        if (revision == long.MaxValue)
        {
            _ = isDescending
                ? VisitDescending(top, start, end, revision, ref visitor)
                : Visit(top, start, end, revision, ref visitor);
            return;
        }

        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            KeyNode node = Volatile.Read(ref root).Top;
            _ = isDescending
                ? VisitDescending(node, start, end, revision, ref visitor)
                : Visit(node, start, end, revision, ref visitor);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>
    /// Any thread: how many keys in [start, end) are live at a revision. At the newest revision it costs O(log n). At an
    /// older one, it also walks the leaves in which a key was created or deleted since.
    /// </summary>
    public long Count(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, long revision)
    {
        if (!end.IsEmpty && end.SequenceCompareTo(start) <= 0)
        {
            return 0;
        }

        if (revision == long.MaxValue)
        {
            return Count(top, start, end, revision);
        }

        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            KeyRoot seen = Volatile.Read(ref root);
            return Count(seen.Top, start, end, Math.Min(revision, seen.NewestMain));
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>The newest change at or below a revision, if it is no tombstone.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryLiveAt(int entry, long revision, out KeyHead head)
    {
        entries.Read(entry, out KeyState state);
        if (state.Head.Main > revision)
        {
            return TryOlderAt(state, revision, out head);
        }

        head = state.Newest;
        return !head.IsDeleted;
    }

    /// <summary>
    /// An older version's numbers follow from the newest one's where both belong to one life of the key: each change
    /// between them is a put, and adds one to the version.
    /// So a reader whose key was overwritten since its revision still needs no record.
    /// </summary>
    private bool TryOlderAt(in KeyState state, long revision, out KeyHead head)
    {
        KeyHistory older = histories.Get(state.Older, state.OlderCount);
        int newest = older.NewestAtOrBelow(revision);
        if (newest < 0 || older[newest].IsDeleted)
        {
            head = default;
            return false;
        }

        KeyChange change = older[newest];
        bool isSameLife = state.Create > 0 && change.Main >= state.Create;
        head = new(
            change.At,
            false,
            isSameLife ? state.Create : 0,
            isSameLife ? state.Version - (state.OlderCount - newest) : 0
        );
        return true;
    }

    /// <summary>The child in which a key belongs: the last whose first key is ≤ it, else the first.</summary>
    private int ChildOf(KeyBranch branch, ReadOnlySpan<byte> key)
    {
        if (branch.Count < 2)
        {
            return 0;
        }

        int common = branch.CommonBytes;
        int order = key[..Math.Min(common, key.Length)].SequenceCompareTo(entries.KeyOf(branch.FirstKeys[1])[..common]);
        if (order != 0)
        {
            return order < 0 ? 0 : branch.Count - 1;
        }

        ulong discriminator = KeyBranch.Discriminator(key, common);
        int low = 1,
            high = branch.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            ulong other = branch.Discriminators[middle];
            if (
                other < discriminator
                || (other == discriminator && entries.KeyOf(branch.FirstKeys[middle]).SequenceCompareTo(key) <= 0)
            )
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>Position of a key in a leaf, or where it would be inserted.</summary>
    private bool Locate(KeyLeaf leaf, ReadOnlySpan<byte> key, out int position)
    {
        int low = 0,
            high = leaf.Count;
        for (int step = 0; low < high; step++)
        {
            if (step % StepsAhead == 0)
            {
                ExpectSearch(leaf, low, high, StepsAhead);
            }

            int middle = (low + high) >>> 1;
            int order = KeyOf(leaf, middle).SequenceCompareTo(key);
            if (order == 0)
            {
                position = middle;
                return true;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        position = low;
        return false;
    }

    /// <summary>Asks the processor for all entries that the next steps of a binary search may look at, so that their cache misses overlap.</summary>
    private void ExpectSearch(KeyLeaf leaf, int low, int high, int steps)
    {
        for (; steps > 0 && low < high; steps--)
        {
            int middle = (low + high) >>> 1;
            entries.Expect(leaf.Entries[middle]);
            ExpectSearch(leaf, low, middle, steps - 1);
            low = middle + 1;
        }
    }

    private void ExpectAt(KeyLeaf leaf, int position)
    {
        if (position >= 0 && position < leaf.Count)
        {
            entries.Expect(leaf.Entries[position]);
        }
    }

    private ReadOnlySpan<byte> KeyOf(KeyLeaf leaf, int position) => entries.KeyOf(leaf.Entries[position]);

    /// <summary>
    /// Walks [start, end) below a node in order; an empty start or end is no bound. False: the visitor or the end
    /// stopped it.
    /// </summary>
    private bool Visit<TVisitor>(
        KeyNode node,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor
    )
        where TVisitor : struct, IKeyVisitor
    {
        if (node is KeyBranch branch)
        {
            for (int i = start.IsEmpty ? 0 : ChildOf(branch, start); i < branch.Count; i++, start = default)
            {
                KeyNode child = branch.Children[i]!;
                bool goesOn = child.IsEmptyAt(revision)
                    ? end.IsEmpty || entries.KeyOf(branch.FirstKeys[i]).SequenceCompareTo(end) < 0
                    : Visit(child, start, end, revision, ref visitor);
                if (!goesOn)
                {
                    return false;
                }
            }

            return true;
        }

        KeyLeaf leaf = (KeyLeaf)node;
        int position = 0;
        if (!start.IsEmpty)
        {
            Locate(leaf, start, out position);
        }

        for (; position < leaf.Count; position++)
        {
            ExpectAt(leaf, position + EntriesAhead);
            ReadOnlySpan<byte> key = KeyOf(leaf, position);
            if (!end.IsEmpty && key.SequenceCompareTo(end) >= 0)
            {
                return false;
            }

            if (TryLiveAt(leaf.Entries[position], revision, out KeyHead head) && !visitor.Visit(key, head))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Walks [start, end) below a node, last key first. It returns false if the visitor or the start stopped it.</summary>
    private bool VisitDescending<TVisitor>(
        KeyNode node,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor
    )
        where TVisitor : struct, IKeyVisitor
    {
        if (node is KeyBranch branch)
        {
            for (int i = end.IsEmpty ? branch.Count - 1 : ChildOf(branch, end); i >= 0; i--, end = default)
            {
                KeyNode child = branch.Children[i]!;
                bool goesOn = child.IsEmptyAt(revision)
                    ? entries.KeyOf(branch.FirstKeys[i]).SequenceCompareTo(start) > 0
                    : VisitDescending(child, start, end, revision, ref visitor);
                if (!goesOn)
                {
                    return false;
                }
            }

            return true;
        }

        KeyLeaf leaf = (KeyLeaf)node;
        int behind = leaf.Count;
        if (!end.IsEmpty)
        {
            Locate(leaf, end, out behind);
        }

        for (int position = behind - 1; position >= 0; position--)
        {
            ExpectAt(leaf, position - EntriesAhead);
            ReadOnlySpan<byte> key = KeyOf(leaf, position);
            if (key.SequenceCompareTo(start) < 0)
            {
                return false;
            }

            if (TryLiveAt(leaf.Entries[position], revision, out KeyHead head) && !visitor.Visit(key, head))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Live keys in [start, end) by the sums in the nodes. Only the two edges of the range are walked, and the leaves whose
    /// sums are newer than the revision. That must be no newer than the root, because entries change in place.
    /// </summary>
    private long Count(KeyNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, long revision)
    {
        if (start.IsEmpty && end.IsEmpty && node.LiveSince <= revision)
        {
            return node.Live;
        }

        if (node is KeyBranch branch)
        {
            int first = start.IsEmpty ? 0 : ChildOf(branch, start);
            int last = end.IsEmpty ? branch.Count - 1 : ChildOf(branch, end);
            long sum = 0;
            for (int i = first; i <= last; i++)
            {
                sum += Count(branch.Children[i]!, i == first ? start : default, i == last ? end : default, revision);
            }

            return sum;
        }

        Counter counter = default;
        Visit(node, start, end, revision, ref counter);
        return counter.Keys;
    }

    private struct Counter : IKeyVisitor
    {
        public long Keys;

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Keys++;
            return true;
        }
    }
}
