using System.Buffers;

namespace Loom.Store.Mvcc;

/// <summary>
/// What the entry trees of one replica share: their version, their readers, and the nodes that wait to be reused. They are
/// copied on write and published as the tree of the <see cref="KeyIndex"/> is.
/// </summary>
internal sealed class EntryArena
{
    // A step of a load replaces a leaf for each entry. The pools hold at most 4.5 MiB of leaves and 1.6 MiB of branches.
    private const int PooledLeaves = 4096;
    private const int PooledBranches = 1024;

    private readonly KeyIndexReaders readers = new();
    private readonly KeyNodePool<EntryLeaf> leaves = new(PooledLeaves);
    private KeyNodePool<EntryBranch> branches = new(PooledBranches);
    private long published = 1;

    /// <summary>The version that the writer is building.</summary>
    public long Building => published + 1;

    /// <summary>The trees that have changed since they were published.</summary>
    public List<EntryTree> Changed { get; } = [];

    /// <summary>The memory of all trees. Any thread may read it.</summary>
    public long Bytes { get; set; }

    /// <summary>The size of the encoded entries in all trees. Any thread may read it.</summary>
    public long EntryBytes { get; set; }

    /// <summary>
    /// The memory that the same entries may take on another replica, or after deletes. Full leaves here can be twice as
    /// many half-empty ones there, each with its own objects and first key.
    /// </summary>
    public long WorstCaseBytes => Math.Max(Bytes, 3 * EntryBytes);

    /// <summary>The buffer in which the writer encodes the entries that it puts into a leaf.</summary>
    public ArrayBufferWriter<byte> Draft { get; } = new();

    /// <summary>The buffer in which the writer joins the key of an entry.</summary>
    public ArrayBufferWriter<byte> Key { get; } = new();

    /// <inheritdoc cref="KeyIndexReaders.Enter"/>
    public ref long Enter() => ref readers.Enter(Volatile.Read(ref published));

    /// <summary>Returns a leaf that the writer may fill in place of this one.</summary>
    public EntryLeaf Replace(EntryLeaf leaf)
    {
        if (leaf.Generation == Building)
        {
            return leaf;
        }

        bool isPooled = leaf.Entries.Length <= EntryLeaf.FullBytes;
        EntryLeaf own = (isPooled ? leaves.Exchange(leaf, Building) : null) ?? new();
        own.Generation = Building;
        return own;
    }

    /// <summary>Returns this branch if the writer may change it, and otherwise a copy.</summary>
    public EntryBranch Own(EntryBranch branch)
    {
        if (branch.Generation == Building)
        {
            return branch;
        }

        EntryBranch own = branches.Exchange(branch, Building) ?? new();
        own.Generation = Building;
        own.Children.Clear();
        own.Children.AddRange(branch.Children);
        own.ExpectSearch();
        return own;
    }

    /// <summary>Leaves a tree to the garbage collector. Pooled branches go too, because they may refer to it.</summary>
    public void Release(EntryTree tree)
    {
        Bytes -= tree.Bytes;
        EntryBytes -= tree.EntryBytes;
        branches = new(PooledBranches);
    }

    /// <summary>Shows all changes to readers, and frees the replaced nodes that no reader can reach.</summary>
    public void Publish()
    {
        if (Changed.Count == 0)
        {
            return;
        }

        Changed.ForEach(static tree => tree.Publish());
        Changed.Clear();
        Volatile.Write(ref published, Building);
        long oldest = readers.Oldest(published);
        leaves.Reclaim(oldest);
        branches.Reclaim(oldest);
    }
}
