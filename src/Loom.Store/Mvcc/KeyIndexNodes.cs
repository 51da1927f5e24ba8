using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// A node of the tree. Nodes of the generation under construction belong to the writer and change in place; a published
/// one never changes while a reader can reach it.
/// Invariant: a writer's node is reachable only through writer's nodes.
/// </summary>
internal abstract class KeyNode(long generation)
{
    /// <summary>Entries or children of a full node.</summary>
    public const int Width = 64;

    /// <summary>The generation that made it.</summary>
    public long Generation = generation;

    /// <summary>Entries or children in use.</summary>
    public int Count;

    /// <summary>Live keys below: lets a count at the newest revision skip whole subtrees.</summary>
    public int Live;

    /// <summary>
    /// No key below was created or deleted after this revision, so <see cref="Live"/> is right for all revisions from here
    /// on. Deleted keys stay in the tree until a compaction, and an index of a busy map has millions of them. With this, a
    /// walk skips them.
    /// </summary>
    public long LiveSince;

    /// <summary>Whether it is certain that no key below is live at a revision.</summary>
    public bool IsEmptyAt(long revision) => Live == 0 && LiveSince <= revision;

    protected void CopyCountsTo(KeyNode copy, long generation)
    {
        copy.Generation = generation;
        copy.Count = Count;
        copy.Live = Live;
        copy.LiveSince = LiveSince;
    }
}

/// <summary>64 numbers of entries.</summary>
[InlineArray(KeyNode.Width)]
internal struct EntryNumbers
{
    private int first;
}

/// <summary>64 words.</summary>
[InlineArray(KeyNode.Width)]
internal struct Words
{
    private ulong first;
}

/// <summary>64 children.</summary>
[InlineArray(KeyNode.Width)]
internal struct KeyNodes
{
    private KeyNode? first;
}

/// <summary>Entries in key order.</summary>
internal sealed class KeyLeaf(long generation) : KeyNode(generation)
{
    public EntryNumbers Entries;

    public KeyLeaf Own(long generation, KeyNodePool<KeyLeaf> pool)
    {
        if (Generation == generation)
        {
            return this;
        }

        KeyLeaf copy = pool.Exchange(this, generation) ?? new(generation);
        CopyCountsTo(copy, generation);
        ((ReadOnlySpan<int>)Entries)[..Count].CopyTo(copy.Entries);
        return copy;
    }

    public void Insert(int position, int entry)
    {
        Span<int> entries = Entries;
        entries[position..Count].CopyTo(entries[(position + 1)..]);
        entries[position] = entry;
        Count++;
    }

    public void Remove(int position)
    {
        Span<int> entries = Entries;
        entries[(position + 1)..Count].CopyTo(entries[position..]);
        Count--;
    }

    /// <summary>Moves the entries from a position on to the end of another leaf; the sums are the caller's.</summary>
    public void MoveTo(KeyLeaf other, int from)
    {
        ((ReadOnlySpan<int>)Entries)[from..Count].CopyTo(((Span<int>)other.Entries)[other.Count..]);
        other.Count += Count - from;
        Count = from;
    }
}

/// <summary>
/// Children in key order, each with the entry of its smallest key. Invariant: <c>FirstKeys[i]</c> is exactly the first key below
/// <c>Children[i]</c>, so no key freed by compaction is ever compared with.
/// </summary>
/// <remarks>
/// Which child a key belongs to is decided by <see cref="Discriminators"/>, the eight bytes (big-endian, filled up with
/// zeros) that follow what all first keys but the leftmost have in common; the leftmost is never asked. Only where they
/// are equal the keys themselves are fetched.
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

    /// <summary>The caller that changed the first keys must call this.</summary>
    public void Discriminate(EntrySlab entries)
    {
        CommonBytes = 0;
        if (Count < 2)
        {
            return;
        }

        // First keys are sorted: what the first and the last of them have in common all have.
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

/// <summary>What readers walk: a tree whose nodes never change.</summary>
internal sealed record KeyRoot(KeyNode Top, long Generation, long NewestMain)
{
    /// <summary>A copy, for a reader that has not announced itself: the top node may be reused meanwhile.</summary>
    public int Live { get; } = Top.Live;
}
