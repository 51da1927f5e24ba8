using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>Receives the keys of a walk that looks for the most recently written ones.</summary>
internal interface IRecentKeyVisitor
{
    /// <summary>The lowest mod revision that is still of interest. It may rise during the walk, and never falls.</summary>
    long MinRevision { get; }

    /// <summary>Receives one live key. The span is valid during the call only.</summary>
    void Visit(ReadOnlySpan<byte> key, in KeyHead head);
}

// This part finds the most recently written keys of a range, without passing all the others.
internal sealed partial class KeyIndex
{
    /// <summary>
    /// Passes the live keys of a range to a visitor, except those below its lowest revision of interest. The keys come
    /// in no fixed order. Any thread may call it.
    /// </summary>
    /// <remarks>
    /// The walk always continues in the node that has changed last, and ends when that node is too old for the visitor.
    /// So a search for the newest 20 keys passes about 20 leaves, and those in which a key was deleted since.
    /// </remarks>
    /// <param name="range">The keys.</param>
    /// <param name="revision">The revision to read at, which must be published.</param>
    /// <param name="visitor">Receives the keys. It must not wait or read from a disk.</param>
    /// <param name="walks">
    /// Is charged for the nodes and keys that are passed. Their number differs between replicas.
    /// </param>
    public void VisitRecent(KeyRange range, long revision, IRecentKeyVisitor visitor, WorkMeter? walks)
    {
        if (range.IsEmpty())
        {
            return;
        }

        ReadOnlySpan<byte> start = range.Start.Span;
        ReadOnlySpan<byte> end = EndOf(range);
        PriorityQueue<Subtree, long> open = new(Comparer<long>.Create(static (one, other) => other.CompareTo(one)));
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            open.Enqueue(new(Volatile.Read(ref root).Top, HasStart: true, HasEnd: true), long.MaxValue);
            while (open.TryDequeue(out Subtree next, out long changedAt) && changedAt >= visitor.MinRevision)
            {
                (int first, int last) = Overlap(
                    next.Node,
                    next.HasStart ? start : default,
                    next.HasEnd ? end : default
                );
                walks?.Charge((last - first + 1) * walks.BytesPerVisit);
                if (next.Node is KeyLeaf leaf)
                {
                    VisitRecent(leaf, first, last, revision, visitor);
                    continue;
                }

                for (int i = first; i <= last; i++)
                {
                    KeyNode child = ((KeyBranch)next.Node).Children[i]!;
                    if (!child.IsEmptyAt(revision))
                    {
                        Subtree below = new(child, next.HasStart && i == first, next.HasEnd && i == last);
                        open.Enqueue(below, stamps.ChangedAt(child.Stamp));
                    }
                }
            }
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    private void VisitRecent(KeyLeaf leaf, int first, int last, long revision, IRecentKeyVisitor visitor)
    {
        for (int i = first; i <= last; i++)
        {
            ExpectAt(leaf, i + EntriesAhead);
            if (TryLiveAt(leaf.Entries[i], revision, out KeyHead head) && head.At.Main >= visitor.MinRevision)
            {
                visitor.Visit(KeyOf(leaf, i), head);
            }
        }
    }

    /// <summary>A node that a walk has yet to enter, and whether the start or the end of its range may lie in it.</summary>
    private readonly record struct Subtree(KeyNode Node, bool HasStart, bool HasEnd);
}
