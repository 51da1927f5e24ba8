using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>A node of the index's tree.</summary>
/// <remarks>
/// Nodes of the generation under construction belong to the writer, and change in place. A published node never changes
/// while a reader can reach it. Invariant: a node of the writer is reachable only through other nodes of the writer.
/// </remarks>
internal abstract class KeyNode(long generation)
{
    /// <summary>The number of entries or children in a full node.</summary>
    public const int Width = 64;

    /// <summary>
    /// The version of the copy-on-write tree in which this node was created. The writer changes it in place only while
    /// it builds that version.
    /// </summary>
    public long Generation = generation;

    /// <summary>The number of keys in this node if it is a leaf, or of children if it is a branch.</summary>
    public int Count;

    /// <summary>
    /// The number of live keys below this node. It lets a count at the newest revision skip whole subtrees.
    /// </summary>
    public int Live;

    /// <summary>
    /// No key below this node was created or deleted after this revision, so <see cref="Live"/> is right from here on.
    /// That lets a walk skip deleted keys, which stay in the tree until a compaction. An index of a busy map has
    /// millions of them.
    /// </summary>
    public long LiveSince;

    /// <summary>The number of this node's stamp in <see cref="SubtreeStamps"/>. Its copies have the same.</summary>
    public int Stamp;

    /// <summary>Returns true if it is certain that no key below this node is live at a revision.</summary>
    public bool IsEmptyAt(long revision) => Live == 0 && LiveSince <= revision;

    protected void CopyCountsTo(KeyNode copy, long generation)
    {
        copy.Generation = generation;
        copy.Count = Count;
        copy.Live = Live;
        copy.LiveSince = LiveSince;
        copy.Stamp = Stamp;
    }
}

/// <summary>
/// An inline array of 64 numbers, each of which identifies a key in the <see cref="EntrySlab"/>, for one node of the
/// index's tree.
/// </summary>
[InlineArray(KeyNode.Width)]
internal struct EntryNumbers
{
    private int first;
}

/// <summary>
/// An inline array of 64 values for an inner node of the index's tree. Each is eight bytes of a child's first key,
/// which a search compares in place of the whole key.
/// </summary>
[InlineArray(KeyNode.Width)]
internal struct Words
{
    private ulong first;
}

/// <summary>An inline array of the 64 children of an inner node of the key index's tree.</summary>
[InlineArray(KeyNode.Width)]
internal struct KeyNodes
{
    private KeyNode? first;
}

/// <summary>
/// A leaf of the key index's tree. It holds its keys in order, each as its number in the <see cref="EntrySlab"/>.
/// </summary>
internal sealed class KeyLeaf(long generation) : KeyNode(generation)
{
    public EntryNumbers Entries;

    /// <summary>
    /// Has a bit for each position at which a walk of the writer has found a deleted key, so that its next walk skips
    /// that key. Apply cannot charge for deleted keys, so they must cost it almost nothing (rule S12). Each change of
    /// the leaf clears the bits, and readers never use them.
    /// </summary>
    public ulong KnownDeleted;

    public KeyLeaf Own(long generation, KeyNodePool<KeyLeaf> pool)
    {
        if (Generation == generation)
        {
            return this;
        }

        KeyLeaf copy = pool.Exchange(this, generation) ?? new(generation);
        CopyCountsTo(copy, generation);
        ((ReadOnlySpan<int>)Entries)[..Count].CopyTo(copy.Entries);
        copy.KnownDeleted = 0;
        return copy;
    }

    public void Insert(int position, int entry)
    {
        Span<int> entries = Entries;
        entries[position..Count].CopyTo(entries[(position + 1)..]);
        entries[position] = entry;
        KnownDeleted = 0;
        Count++;
    }

    public void Remove(int position)
    {
        Span<int> entries = Entries;
        entries[(position + 1)..Count].CopyTo(entries[position..]);
        KnownDeleted = 0;
        Count--;
    }

    /// <summary>
    /// Moves this leaf's keys from the position <paramref name="from"/> on to the end of another leaf. The caller must
    /// update the counts of live keys.
    /// </summary>
    public void MoveTo(KeyLeaf other, int from)
    {
        ((ReadOnlySpan<int>)Entries)[from..Count].CopyTo(((Span<int>)other.Entries)[other.Count..]);
        KnownDeleted = 0;
        other.Count += Count - from;
        Count = from;
    }
}

/// <summary>
/// An inner node of the key index's tree. It holds children in key order, each with the number of its smallest key in
/// the <see cref="EntrySlab"/>.
/// </summary>
/// <remarks>
/// <para>Invariant: <c>FirstKeys[i]</c> is exactly the first key below <c>Children[i]</c>, so a search never compares
/// with a key that compaction has freed.</para>
/// <para>A search chooses the child by the <see cref="Discriminators"/>, and fetches a whole key only on a tie. A
/// discriminator is the eight bytes of a first key that follow the common prefix of all first keys, big-endian and
/// padded with zeros. The leftmost first key is never compared, and does not count for that prefix.</para>
/// </remarks>
internal sealed class KeyBranch(long generation) : KeyNode(generation)
{
    public int CommonBytes;
    public Words Discriminators;
    public EntryNumbers FirstKeys;
    public KeyNodes Children;

    public static ulong Discriminator(ReadOnlySpan<byte> key, int from)
    {
        ReadOnlySpan<byte> rest = key.Length > from ? key[from..] : default;
        if (rest.Length >= sizeof(ulong))
        {
            return BinaryPrimitives.ReadUInt64BigEndian(rest);
        }

        ulong word = 0;
        for (int i = 0; i < rest.Length; i++)
        {
            word |= (ulong)rest[i] << (56 - (8 * i));
        }

        return word;
    }

    /// <summary>
    /// Recomputes the eight bytes of each child's first key that a search compares in place of the whole key. It must
    /// be called after the first keys have changed.
    /// </summary>
    public void Discriminate(EntrySlab entries)
    {
        CommonBytes = 0;
        if (Count < 2)
        {
            return;
        }

        // The first keys are sorted, so all share the prefix that the lowest and the highest share.
        ReadOnlySpan<byte> low = entries.KeyOf(FirstKeys[1]);
        CommonBytes = low.CommonPrefixLength(entries.KeyOf(FirstKeys[Count - 1]));
        for (int i = 1; i < Count; i++)
        {
            Discriminators[i] = Discriminator(entries.KeyOf(FirstKeys[i]), CommonBytes);
        }
    }

    public KeyBranch Own(long generation, KeyNodePool<KeyBranch> pool)
    {
        if (Generation == generation)
        {
            return this;
        }

        KeyBranch copy = pool.Exchange(this, generation) ?? new(generation);
        ((Span<KeyNode?>)copy.Children)[Count..].Clear();
        CopyCountsTo(copy, generation);
        copy.CommonBytes = CommonBytes;
        ((ReadOnlySpan<ulong>)Discriminators)[..Count].CopyTo(copy.Discriminators);
        ((ReadOnlySpan<int>)FirstKeys)[..Count].CopyTo(copy.FirstKeys);
        ((ReadOnlySpan<KeyNode?>)Children)[..Count].CopyTo(copy.Children);
        return copy;
    }

    public void Insert(int position, int firstKey, KeyNode child)
    {
        Span<int> keys = FirstKeys;
        Span<KeyNode?> children = Children;
        keys[position..Count].CopyTo(keys[(position + 1)..]);
        children[position..Count].CopyTo(children[(position + 1)..]);
        keys[position] = firstKey;
        children[position] = child;
        Count++;
    }

    public void Remove(int position)
    {
        Span<int> keys = FirstKeys;
        Span<KeyNode?> children = Children;
        keys[(position + 1)..Count].CopyTo(keys[position..]);
        children[(position + 1)..Count].CopyTo(children[position..]);
        children[--Count] = null;
    }

    public void MoveTo(KeyBranch other, int from)
    {
        ((ReadOnlySpan<int>)FirstKeys)[from..Count].CopyTo(((Span<int>)other.FirstKeys)[other.Count..]);
        Span<KeyNode?> moved = ((Span<KeyNode?>)Children)[from..Count];
        moved.CopyTo(((Span<KeyNode?>)other.Children)[other.Count..]);
        moved.Clear();
        other.Count += Count - from;
        Count = from;
    }
}

/// <summary>
/// One version of the key index's copy-on-write tree that is visible to readers. Its nodes never change.
/// </summary>
internal sealed record KeyRoot(KeyNode Top, long Generation, long NewestMain)
{
    /// <summary>
    /// The number of live keys in this version of the tree. It is copied from the top node, because that node may be
    /// reused under a reader that has not registered with <see cref="KeyIndexReaders"/>.
    /// </summary>
    public int Live { get; } = Top.Live;
}
