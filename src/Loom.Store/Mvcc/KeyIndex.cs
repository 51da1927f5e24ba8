using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// The in-memory index from each key to its versions. It says which record a key has at any revision, and keeps the
/// keys in order: by unsigned bytes, with a prefix before the longer key.
/// </summary>
/// <remarks>
/// <para>The applier is the only writer, and any thread may read without locks. A reader first takes the published
/// revision R, and then asks at R or below, so it never sees a newer version. R may be raised only after
/// <see cref="Publish"/> has returned. Otherwise a walk at R could miss a key that was created at R (rule R3).</para>
/// <para>Each key has one entry, which changes in place (<see cref="EntrySlab"/>), and a hash table finds it
/// (<see cref="KeyTable"/>). A copy-on-write tree of width 64 keeps the order, and changes only when a key is created
/// or deleted.</para>
/// <para>The writer builds the next <i>generation</i> of that tree. It copies the nodes of older generations, and
/// changes its own in place. <see cref="Publish"/> shows the generation to readers by one write of the root. What it
/// has replaced is <i>retired</i>, and is reused once every reader that could have taken an older root has left
/// (<see cref="KeyIndexReaders"/>).</para>
/// <para>This is the entry of one key over time. T is a tombstone, and C is a compaction at revision 6:</para>
/// <code>
///   put@2   head 2    older []          create 2, version 1
///   put@4   head 4    older [2]         create 2, version 2
///   del@6   head 6T   older [2 4]       not live
///   put@9   head 9    older [2 4 6T]    create 9, version 1
///   C       head 9    older [6T]        create 9, version 1
/// </code>
/// <para>The tombstone at 6 stays, because a watch from 6 must deliver it. A compaction at 7 drops it.</para>
/// <para>A key of 24 bytes takes about 108 bytes: 88 for the entry, 13 in the table and 7 in a leaf. Each older change
/// adds 12.</para>
/// </remarks>
internal sealed partial class KeyIndex
{
    /// <summary>
    /// A search in a leaf prefetches the entries of this many steps together. A full leaf then costs two waits for
    /// memory, and not six.
    /// </summary>
    private const int StepsAhead = 3;

    /// <summary>How many keys ahead of the current one a walk over the index prefetches into the CPU cache.</summary>
    private const int EntriesAhead = 4;

    private readonly EntrySlab entries = new();
    private readonly KeyTable table;
    private readonly KeyHistories histories = new();
    private readonly KeyIndexReaders readers = new();
    private KeyRoot root = new(new KeyLeaf(0), 1, 0);

    /// <summary>
    /// Creates an empty index with room for <paramref name="expectedKeys"/>. More keys only cost time to grow.
    /// </summary>
    public KeyIndex(long expectedKeys = 0) => table = new(entries, expectedKeys);

    /// <summary>The number of keys that are live now. Any thread may read it.</summary>
    public long LiveKeys => Volatile.Read(ref root).Live;

    /// <summary>
    /// The bytes of the large arrays (slabs) that hold keys, versions, tails and index entries, including free blocks. The tree's
    /// nodes and the hash table are not counted.
    /// </summary>
    public long SlabBytes => entries.Bytes + histories.Bytes + tails.Bytes + Secondary.Bytes;

    /// <summary>The bytes that keys, tails and index entries take now, including those that are not trimmed yet.</summary>
    public long KeyBytes => entries.UsedBytes + tails.UsedBytes + Secondary.WorstCaseBytes;

    /// <summary>The same as <see cref="KeyBytes"/>, but with the index entries as they lie now, and not at their worst.</summary>
    public long UsedBytes => entries.UsedBytes + tails.UsedBytes + Secondary.Bytes;

    /// <summary>The bytes of all blocks for keys. A free block is reused only for a key of about the same length.</summary>
    public long KeyCapacityBytes => entries.Bytes + tails.Bytes + Secondary.WorstCaseBytes;

    /// <summary>The number of keys, including deleted keys that are not trimmed yet.</summary>
    public long KeyCount => entries.UsedBlocks;

    /// <summary>
    /// Finds the record of a key's newest version at or below <paramref name="revision"/>. Returns false if there is
    /// none, or if it is a tombstone. Any thread may call it.
    /// </summary>
    public bool TryFind(ReadOnlySpan<byte> key, long revision, out RecordKey at)
    {
        bool found = TryFindHead(key, revision, out KeyHead head);
        at = head.At;
        return found;
    }

    /// <summary>Has the CPU fetch what the lookups of the keys with these hashes will read. Any thread may call it.</summary>
    public void PrefetchKeys(ReadOnlySpan<ulong> hashes)
    {
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            foreach (ulong hash in hashes)
            {
                table.Expect(hash);
            }

            foreach (ulong hash in hashes)
            {
                if (table.Guess(hash) is not EntrySlab.None and int entry)
                {
                    entries.Expect(entry);
                }
            }
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>Does the same as <see cref="TryFind"/>, but returns all that the index knows of the version.</summary>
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
    /// Walks the keys in [start, end) that are live at a revision, ascending or descending. An empty
    /// <paramref name="end"/> means no upper bound. Any thread may call it, but only the writer may pass long.MaxValue,
    /// which also shows unpublished versions.
    /// </summary>
    /// <remarks>
    /// The visitor must not wait or read from a disk, because the index reuses no memory during a walk. Collect a page
    /// of keys, and then read their records. <paramref name="skips"/> is charged for the keys that the walk passes
    /// because they are not live. Their number differs between replicas, which trim at their own pace.
    /// </remarks>
    public void Visit<TVisitor>(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor,
        bool isDescending = false,
        WorkMeter? skips = null
    )
        where TVisitor : struct, IKeyVisitor
    {
        if (revision == long.MaxValue)
        {
            _ = isDescending
                ? VisitDescending(top, start, end, revision, ref visitor, skips)
                : Visit(top, start, end, revision, ref visitor, skips);
            return;
        }

        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            KeyNode node = Volatile.Read(ref root).Top;
            _ = isDescending
                ? VisitDescending(node, start, end, revision, ref visitor, skips)
                : Visit(node, start, end, revision, ref visitor, skips);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>
    /// Returns how many keys in [start, end) are live at a revision. At the newest revision that costs O(log n). At an
    /// older one, it also walks the leaves in which a key was created or deleted since, and charges
    /// <paramref name="walks"/> for them. Any thread may call it.
    /// </summary>
    public long Count(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, long revision, WorkMeter? walks = null)
    {
        if (!end.IsEmpty && end.SequenceCompareTo(start) <= 0)
        {
            return 0;
        }

        if (revision == long.MaxValue)
        {
            return Count(top, start, end, revision, walks);
        }

        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            KeyRoot seen = Volatile.Read(ref root);
            return Count(seen.Top, start, end, Math.Min(revision, seen.NewestMain), walks);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>
    /// Finds the newest version at or below a revision of the key that has the number <paramref name="entry"/>. Returns
    /// false if there is none, or if it is a tombstone.
    /// </summary>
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
    /// Finds the version at a revision among a key's older changes. If the key was not deleted since, the numbers
    /// follow from those of the newest version, because each change in between is a put that adds one. So a reader
    /// whose key was overwritten since its revision still needs no record for them.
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

    /// <summary>
    /// Returns the child in which a key belongs: the last one whose first key is not above it, or else the first child.
    /// </summary>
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

    /// <summary>
    /// Returns whether a leaf has a key, and gives its position or the position at which it would be inserted.
    /// </summary>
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

    /// <summary>
    /// Prefetches all keys that the next <paramref name="steps"/> steps of a binary search in a leaf may look at, so
    /// that their cache misses overlap.
    /// </summary>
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
    /// Walks [start, end) below a node in ascending order. An empty start or end means no bound. Returns false if the
    /// visitor or the end has stopped the walk.
    /// </summary>
    private bool Visit<TVisitor>(
        KeyNode node,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor,
        WorkMeter? skips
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
                    : Visit(child, start, end, revision, ref visitor, skips);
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

        ulong deleted = revision == long.MaxValue ? leaf.KnownDeleted : 0;
        for (; position < leaf.Count; position++)
        {
            if ((deleted & (1UL << position)) != 0)
            {
                continue;
            }

            ExpectAt(leaf, position + EntriesAhead);
            ReadOnlySpan<byte> key = KeyOf(leaf, position);
            if (!end.IsEmpty && key.SequenceCompareTo(end) >= 0)
            {
                return false;
            }

            if (!TryLiveAt(leaf.Entries[position], revision, out KeyHead head))
            {
                Skip(leaf, position, revision, skips);
            }
            else if (!visitor.Visit(key, head))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Walks [start, end) below a node, last key first. It returns false if the visitor or the start stopped it.
    /// </summary>
    private bool VisitDescending<TVisitor>(
        KeyNode node,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        long revision,
        ref TVisitor visitor,
        WorkMeter? skips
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
                    : VisitDescending(child, start, end, revision, ref visitor, skips);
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

        ulong deleted = revision == long.MaxValue ? leaf.KnownDeleted : 0;
        for (int position = behind - 1; position >= 0; position--)
        {
            if ((deleted & (1UL << position)) != 0)
            {
                continue;
            }

            ExpectAt(leaf, position - EntriesAhead);
            ReadOnlySpan<byte> key = KeyOf(leaf, position);
            if (key.SequenceCompareTo(start) < 0)
            {
                return false;
            }

            if (!TryLiveAt(leaf.Entries[position], revision, out KeyHead head))
            {
                Skip(leaf, position, revision, skips);
            }
            else if (!visitor.Visit(key, head))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Counts the live keys in [start, end) from the counts in the nodes. It walks only the two edges of the range, and
    /// the leaves whose counts are newer than the revision. The revision must not be newer than the root, because
    /// entries change in place.
    /// </summary>
    private long Count(KeyNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, long revision, WorkMeter? walks)
    {
        if (start.IsEmpty && end.IsEmpty && node.LiveSince <= revision)
        {
            return node.Live;
        }

        if (node is KeyBranch branch)
        {
            (int first, int last) = Overlap(branch, start, end);
            long sum = 0;
            for (int i = first; i <= last; i++)
            {
                sum += Count(
                    branch.Children[i]!,
                    i == first ? start : default,
                    i == last ? end : default,
                    revision,
                    walks
                );
            }

            return sum;
        }

        Counter counter = default;
        walks?.Charge(node.Count * walks.BytesPerVisit);
        Visit(node, start, end, revision, ref counter, null);
        return counter.Keys;
    }

    /// <summary>Notes that a walk has passed a key that is not live at its revision.</summary>
    private static void Skip(KeyLeaf leaf, int position, long revision, WorkMeter? skips)
    {
        skips?.Charge(skips.BytesPerVisit);
        if (revision == long.MaxValue)
        {
            leaf.KnownDeleted |= 1UL << position;
        }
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
