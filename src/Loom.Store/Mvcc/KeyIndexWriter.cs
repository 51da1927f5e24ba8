using System.Diagnostics;

namespace Loom.Store.Mvcc;

// This part is the writer's side. Entries change in place. In the tree, one path from the top to a leaf is changed
// bottom-up.
internal sealed partial class KeyIndex
{
    // Nodes are 64 wide, and at least half full after random splits. Even with only two children in each branch, this
    // depth holds far more keys than fit in memory.
    private const int MaxDepth = 32;

    private readonly KeyBranch[] pathBranches = new KeyBranch[MaxDepth];
    private readonly int[] pathChildren = new int[MaxDepth];
    private readonly Queue<(long Generation, int Entry)> retiredEntries = new();
    private readonly Queue<(long Generation, RetiredBlock Block)> retiredBlocks = new();
    private readonly List<RetiredBlock> left = [];

    // The pools hold at most 1.5 MiB of leaves and 0.8 MiB of branches.
    private readonly KeyNodePool<KeyLeaf> leaves = new(4096);
    private readonly KeyNodePool<KeyBranch> branches = new(512);

    private KeyNode top = new KeyLeaf(0);
    private long building = 2;
    private RecordKey newest = new(0, -1);
    private bool changed;
    private int pathDepth;
    private KeyLeaf pathLeaf = null!;
    private int pathPosition;
    private int lastFound = EntrySlab.None;

    /// <summary>
    /// Finds a key's newest version, which may be unpublished or a tombstone. Returns false if the key was never
    /// written or has been trimmed away. Only the writer calls it.
    /// </summary>
    public bool TryGetNewest(ReadOnlySpan<byte> key, out KeyHead head)
    {
        int entry = Find(key);
        head = entry == EntrySlab.None ? default : entries[entry].Newest;
        return entry != EntrySlab.None;
    }

    /// <summary>Prefetches the table's slot for a key that will be looked up soon.</summary>
    public void ExpectLookup(ReadOnlySpan<byte> key) => table.Expect(KeyEquality.Hash(key));

    /// <summary>
    /// Prefetches the keys with these hashes (<see cref="KeyEquality.Hash"/>), which the writer is about to write. Each
    /// key costs three cache misses that depend on each other, so each level is prefetched for all keys before the
    /// next.
    /// </summary>
    public void Expect(ReadOnlySpan<ulong> hashes)
    {
        foreach (ulong hash in hashes)
        {
            table.Expect(hash);
        }

        Span<int> found = stackalloc int[hashes.Length];
        int count = 0;
        foreach (ulong hash in hashes)
        {
            if (table.Guess(hash) is not EntrySlab.None and int entry)
            {
                entries.Expect(found[count++] = entry);
            }
        }

        foreach (int entry in found[..count])
        {
            histories.Expect(entries[entry].Older, entries[entry].OlderCount);
            stamps.Expect(entries.LeafStampOf(entry));
        }
    }

    /// <summary>
    /// Adds a version of a key. <paramref name="at"/> must be greater than every position added before, and
    /// <paramref name="mark"/> is later returned in <see cref="KeyHead.Mark"/>. Only the writer calls it.
    /// </summary>
    public void Put(ReadOnlySpan<byte> key, RecordKey at, long create, long version, RecordMark mark = default)
    {
        Debug.Assert(
            create > 0 && create <= at.Main && version > 0,
            "a live version has a create revision and a version"
        );
        Add(key, new(at, isDeleted: false), create, version, mark);
    }

    /// <summary>
    /// Adds a tombstone as <see cref="Delete"/> does, but also for a key that is not live. An import needs that,
    /// because the put before the tombstone may have been compacted.
    /// </summary>
    public void AddTombstone(ReadOnlySpan<byte> key, RecordKey at, RecordMark mark) =>
        Add(key, new(at, isDeleted: true), 0, 0, mark);

    private void Add(ReadOnlySpan<byte> key, KeyChange change, long create, long version, RecordMark mark)
    {
        Advance(change.At);
        KeyState state = new()
        {
            Head = change,
            Create = create,
            Version = version,
            Mark = mark,
        };
        if (Find(key) is not EntrySlab.None and int known)
        {
            Change(known, ref state);
            return;
        }

        int entry = entries.Add(key, state);
        table.Add(entry);
        Descend(key);
        InsertIntoLeaf(entry);
        if (state.HasHistory)
        {
            withHistory.Enqueue(entry);
        }
    }

    /// <summary>Adds a tombstone for a key, which must be live. Only the writer calls it.</summary>
    public void Delete(ReadOnlySpan<byte> key, RecordKey at, RecordMark mark = default)
    {
        if (!TryGetNewest(key, out KeyHead head) || head.IsDeleted)
        {
            throw new InvalidOperationException("a key that is not live cannot be deleted");
        }

        AddTombstone(key, at, mark);
    }

    /// <summary>Makes all that was added so far visible to readers. Only the writer calls it.</summary>
    public void Publish()
    {
        Secondary.Publish();
        if (changed)
        {
            Volatile.Write(ref root, new(top, building, newest.Main));
            building++;
            changed = false;
        }

        Reclaim();
    }

    /// <summary>
    /// The number of removed keys and memory blocks that cannot be reused yet, because readers of older versions of the
    /// tree may still see them.
    /// </summary>
    internal int Retired => retiredEntries.Count + retiredBlocks.Count;

    private void Advance(RecordKey at)
    {
        Debug.Assert(at.CompareTo(newest) > 0, "revisions grow");
        newest = at;
        changed = true;
    }

    /// <summary>
    /// Returns the number under which the index stores a key. It caches the last result, because a write first asks for
    /// the newest version and then changes the same key.
    /// </summary>
    private int Find(ReadOnlySpan<byte> key) =>
        lastFound != EntrySlab.None && entries.KeyOf(lastFound).SequenceEqual(key)
            ? lastFound
            : lastFound = table.Find(key);

    /// <summary>
    /// Searches the tree for a key, or for where it would be inserted, and keeps the path from the root in the writer's
    /// fields.
    /// </summary>
    private void Descend(ReadOnlySpan<byte> key)
    {
        DescendToLeaf(key);
        stamps.Expect(pathLeaf.Stamp);
        Locate(pathLeaf, key, out pathPosition);
    }

    /// <summary>
    /// Searches the tree for the leaf of a key, and keeps the path from the root in the writer's fields. It skips the
    /// search within the leaf, which causes most of the cache misses.
    /// </summary>
    private void DescendToLeaf(ReadOnlySpan<byte> key)
    {
        KeyNode node = top;
        pathDepth = 0;
        while (node is KeyBranch branch)
        {
            int child = ChildOf(branch, key);
            pathBranches[pathDepth] = branch;
            pathChildren[pathDepth++] = child;
            node = branch.Children[child]!;
        }

        pathLeaf = (KeyLeaf)node;
    }

    /// <summary>
    /// Gives the key with the number <paramref name="entry"/> the new version in <paramref name="next"/>, and appends
    /// its previous newest version to its older changes.
    /// </summary>
    private void Change(int entry, ref KeyState next)
    {
        KeyState old = entries[entry];

        // Readers of the old state look at its first OlderCount changes only.
        next.Older = histories.Append(old.Older, old.OlderCount, old.Head, left);
        next.OlderCount = old.OlderCount + 1;
        entries.Write(entry, next);
        stamps.Note(entries.LeafStampOf(entry), next.Head);
        RetireLeft();
        if (!old.HasHistory)
        {
            withHistory.Enqueue(entry);
        }

        if (old.Head.IsDeleted != next.Head.IsDeleted)
        {
            DescendToLeaf(entries.KeyOf(entry));
            OwnPath();
            AddToSums(next.Head.IsDeleted ? -1 : 1);
        }
    }

    private void RetireLeft()
    {
        foreach (RetiredBlock block in left)
        {
            retiredBlocks.Enqueue((building, block));
        }

        left.Clear();
    }

    /// <summary>
    /// Copies each node on the path of the last search that readers may see, so that the writer can change it
    /// (copy-on-write).
    /// </summary>
    private void OwnPath()
    {
        if (pathLeaf.Generation == building)
        {
            return;
        }

        pathLeaf = pathLeaf.Own(building, leaves);
        KeyNode child = pathLeaf;
        for (int level = pathDepth - 1; level >= 0; level--)
        {
            KeyBranch branch = pathBranches[level].Own(building, branches);
            branch.Children[pathChildren[level]] = child;
            pathBranches[level] = branch;
            child = branch;
        }

        top = child;
    }

    private void AddToSums(int live)
    {
        pathLeaf.KnownDeleted = 0;
        pathLeaf.Live += live;
        pathLeaf.LiveSince = newest.Main;
        for (int level = 0; level < pathDepth; level++)
        {
            pathBranches[level].Live += live;
            pathBranches[level].LiveSince = newest.Main;
        }
    }

    /// <summary>
    /// Inserts the new key with the number <paramref name="entry"/> where the last search of the tree has ended, and
    /// splits full nodes.
    /// </summary>
    private void InsertIntoLeaf(int entry)
    {
        OwnPath();
        AddToSums(entries[entry].Head.IsDeleted ? 0 : 1);
        entries.LeafStampOf(entry) = pathLeaf.Stamp;
        stamps.Note(pathLeaf.Stamp, entries[entry].Head);
        if (pathPosition == 0)
        {
            LowerFirstKeys(entry);
        }

        if (pathLeaf.Count < KeyNode.Width)
        {
            pathLeaf.Insert(pathPosition, entry);
            return;
        }

        KeyLeaf right = new(building) { Stamp = stamps.Add() };
        pathLeaf.MoveTo(right, SplitPoint(pathPosition));
        bool goesRight = pathPosition >= pathLeaf.Count && (right.Count == 0 || pathPosition > pathLeaf.Count);
        if (goesRight)
        {
            right.Insert(pathPosition - pathLeaf.Count, entry);
        }
        else
        {
            pathLeaf.Insert(pathPosition, entry);
        }

        Sum(pathLeaf);
        Sum(right);
        InsertIntoBranch(pathDepth - 1, pathLeaf, FirstKey(right), right);
    }

    private void InsertIntoBranch(int level, KeyNode left, int firstKey, KeyNode right)
    {
        if (level < 0)
        {
            KeyBranch grown = new(building) { Stamp = stamps.Add() };
            grown.Insert(0, FirstKey(left), left);
            grown.Insert(1, firstKey, right);
            grown.Discriminate(entries);
            Sum(grown);
            top = grown;
            return;
        }

        KeyBranch branch = pathBranches[level];
        int position = pathChildren[level] + 1;
        if (branch.Count < KeyNode.Width)
        {
            branch.Insert(position, firstKey, right);
            branch.Discriminate(entries);
            stamps.SetParent(right.Stamp, branch.Stamp);
            return;
        }

        KeyBranch other = new(building) { Stamp = stamps.Add() };
        branch.MoveTo(other, SplitPoint(position));
        if (position > branch.Count || other.Count == 0)
        {
            other.Insert(position - branch.Count, firstKey, right);
        }
        else
        {
            branch.Insert(position, firstKey, right);
        }

        branch.Discriminate(entries);
        other.Discriminate(entries);
        Sum(branch);
        Sum(other);
        InsertIntoBranch(level - 1, branch, FirstKey(other), other);
    }

    // If keys come in ascending order, keep the left node full. An even split would leave it half empty for ever.
    private static int SplitPoint(int position) => position == KeyNode.Width ? KeyNode.Width : KeyNode.Width / 2;

    /// <summary>
    /// Updates <see cref="KeyBranch.FirstKeys"/> in the nodes above a leaf, after the key with the number
    /// <paramref name="entry"/> has become that leaf's first key.
    /// </summary>
    private void LowerFirstKeys(int entry)
    {
        for (int level = pathDepth - 1; level >= 0; level--)
        {
            // Only the leftmost of all leaves can get a new first key, and leftmost keys are not among the
            // discriminators.
            Debug.Assert(
                pathChildren[level] == 0,
                "a key below the first key of a child belongs to the child before it"
            );
            pathBranches[level].FirstKeys[0] = entry;
        }
    }

    private static int FirstKey(KeyNode node) =>
        node is KeyBranch branch ? branch.FirstKeys[0] : ((KeyLeaf)node).Entries[0];

    private void Sum(KeyLeaf leaf)
    {
        Restamp(leaf);
        leaf.Live = 0;
        leaf.LiveSince = newest.Main;
        for (int i = 0; i < leaf.Count; i++)
        {
            leaf.Live += entries[leaf.Entries[i]].Head.IsDeleted ? 0 : 1;
        }
    }

    private void Sum(KeyBranch branch)
    {
        Restamp(branch);
        branch.Live = 0;
        branch.LiveSince = newest.Main;
        for (int i = 0; i < branch.Count; i++)
        {
            branch.Live += branch.Children[i]!.Live;
        }
    }

    /// <summary>
    /// Frees for reuse the replaced nodes, keys and memory blocks of the index that no reader can reach any more. The
    /// rest waits for a later call. Readers leave within microseconds, unless the system has preempted them.
    /// </summary>
    private void Reclaim()
    {
        if (Retired == 0 && !leaves.HasRetired)
        {
            return;
        }

        long oldest = readers.Oldest(root.Generation);
        leaves.Reclaim(oldest);
        branches.Reclaim(oldest);
        while (retiredEntries.TryPeek(out (long Generation, int Entry) entry) && entry.Generation <= oldest)
        {
            entries.Free(retiredEntries.Dequeue().Entry);
        }

        while (retiredBlocks.TryPeek(out (long Generation, RetiredBlock Block) block) && block.Generation <= oldest)
        {
            retiredBlocks.Dequeue();
            histories.Free(block.Block);
        }
    }
}
