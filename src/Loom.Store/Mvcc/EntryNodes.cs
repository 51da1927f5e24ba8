using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

/// <summary>The revisions at which an index entry exists: from its birth up to, but not including, its death.</summary>
internal readonly record struct EntryLife(long Birth, long Death = EntryLife.Never)
{
    public const long Never = long.MaxValue;

    public bool IsLive => Death == Never;

    public bool Includes(long revision) => Birth <= revision && (IsLive || revision < Death);
}

/// <summary>What is known of all entries in a subtree. With it, counts, conditions and trimming skip that subtree.</summary>
/// <param name="Live">The number of live entries.</param>
/// <param name="NewestBirth">The newest birth of a live entry, or 0.</param>
/// <param name="LastChange">The newest birth or death. The first two fields are right from this revision on.</param>
/// <param name="OldestDeath">The first revision at which a compaction drops one of the entries.</param>
internal readonly record struct EntrySummary(long Live, long NewestBirth, long LastChange, long OldestDeath)
{
    public static EntrySummary Empty => new(0, 0, 0, EntryLife.Never);

    public bool IsEmptyAt(long revision) => Live == 0 && LastChange <= revision;

    public EntrySummary With(EntryLife life) =>
        Plus(life.IsLive ? new(1, life.Birth, life.Birth, EntryLife.Never) : new(0, 0, life.Death, life.Death));

    /// <summary>Returns the summary after a live entry has ended, which was not the only one with the newest birth.</summary>
    public EntrySummary WithEnd(long death) => Plus(new(-1, 0, death, death));

    public EntrySummary Plus(in EntrySummary other) =>
        new(
            Live + other.Live,
            Math.Max(NewestBirth, other.NewestBirth),
            Math.Max(LastChange, other.LastChange),
            Math.Min(OldestDeath, other.OldestDeath)
        );
}

/// <summary>A node of an <see cref="EntryTree"/>, as its parent holds it.</summary>
/// <param name="Node">The node.</param>
/// <param name="Separator">No key in this node is smaller, and no key in the nodes before it is larger. It is not used
/// for a first child.</param>
/// <param name="Summary">The summary of the node's entries.</param>
internal readonly record struct EntrySubtree(EntryNode Node, byte[] Separator, EntrySummary Summary);

/// <summary>A node of an <see cref="EntryTree"/>.</summary>
internal abstract class EntryNode
{
    /// <summary>The version of the copy-on-write tree that has created this node, and alone may change it.</summary>
    public long Generation { get; set; }

    /// <summary>Computes the summary of all entries below this node.</summary>
    public abstract EntrySummary Summarize();
}

/// <summary>An inner node of an <see cref="EntryTree"/>.</summary>
internal sealed class EntryBranch : EntryNode
{
    /// <summary>The number of children at which a branch is split.</summary>
    public const int Width = 32;

    public List<EntrySubtree> Children { get; } = new(Width);

    public Span<EntrySubtree> Span => CollectionsMarshal.AsSpan(Children);

    /// <summary>Prefetches the separators, because a search would wait for one cache miss after another.</summary>
    public void ExpectSearch()
    {
        foreach (ref readonly EntrySubtree child in Span)
        {
            Prefetch.Line(in MemoryMarshal.GetArrayDataReference(child.Separator));
        }
    }

    /// <summary>Returns the first child that may have a key, or the last. One key may have entries in several.</summary>
    public int ChildOf(ReadOnlySpan<byte> key, bool isLast)
    {
        Span<EntrySubtree> children = Span;
        int low = 1;
        int high = children.Length;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            int order = key.SequenceCompareTo(children[middle].Separator);
            if (order > 0 || (order == 0 && isLast))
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

    public override EntrySummary Summarize()
    {
        EntrySummary summary = EntrySummary.Empty;
        foreach (ref readonly EntrySubtree child in Span)
        {
            summary = summary.Plus(child.Summary);
        }

        return summary;
    }
}
