namespace Loom.Store.Mvcc;

// This part walks the versions. That shows what a snapshot must hold (rule S2), and what the record store may discard.
internal sealed partial class KeyIndex
{
    /// <summary>
    /// Walks the versions that a state holds, however far it has been trimmed: every version above the compacted
    /// revision, and each key's newest one at or below it, unless that is a tombstone strictly below (rule S2). Any
    /// thread may call it.
    /// </summary>
    /// <param name="start">The key at which the walk starts.</param>
    /// <param name="after">The version of that key after which the walk starts.</param>
    /// <param name="compacted">The compacted revision. The caller must keep compaction from trimming beyond it.</param>
    /// <param name="revision">The newest revision to include.</param>
    /// <param name="visitor">Receives the versions. It must not wait or read from a disk.</param>
    /// <param name="lastSub">The last sub-revision of the newest revision to include, because an import may still add
    /// to that revision.</param>
    public void VisitVersions<TVisitor>(
        ReadOnlySpan<byte> start,
        RecordKey after,
        long compacted,
        long revision,
        ref TVisitor visitor,
        int lastSub = int.MaxValue
    )
        where TVisitor : struct, IVersionVisitor
    {
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            VisitVersions(
                Volatile.Read(ref root).Top,
                start,
                after,
                new(compacted, new(revision, lastSub)),
                ref visitor
            );
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    /// <summary>Returns whether the index holds this version of a key. Any thread may call it.</summary>
    public bool Contains(ReadOnlySpan<byte> key, RecordKey at)
    {
        ref long place = ref readers.Enter(Volatile.Read(ref root).Generation);
        try
        {
            return table.Find(key) is not EntrySlab.None and int entry && Contains(entry, at);
        }
        finally
        {
            KeyIndexReaders.Exit(ref place);
        }
    }

    private bool Contains(int entry, RecordKey at)
    {
        entries.Read(entry, out KeyState state);
        if (state.Head.At == at)
        {
            return true;
        }

        KeyHistory older = histories.Get(state.Older, state.OlderCount);
        int place = older.FirstAbove(new(at.Main, at.Sub - 1));
        return place < older.Length && older[place].At == at;
    }

    private bool VisitVersions<TVisitor>(
        KeyNode node,
        ReadOnlySpan<byte> start,
        RecordKey after,
        StateBounds bounds,
        ref TVisitor visitor
    )
        where TVisitor : struct, IVersionVisitor
    {
        if (node is KeyBranch branch)
        {
            for (int i = start.IsEmpty ? 0 : ChildOf(branch, start); i < branch.Count; i++, start = default)
            {
                if (!VisitVersions(branch.Children[i]!, start, after, bounds, ref visitor))
                {
                    return false;
                }
            }

            return true;
        }

        KeyLeaf leaf = (KeyLeaf)node;
        int position = 0;
        bool found = !start.IsEmpty && Locate(leaf, start, out position);
        for (; position < leaf.Count; position++, found = false)
        {
            if (!VisitVersions(leaf.Entries[position], found ? after : RecordKey.BeforeAll, bounds, ref visitor))
            {
                return false;
            }
        }

        return true;
    }

    private bool VisitVersions<TVisitor>(int entry, RecordKey after, StateBounds bounds, ref TVisitor visitor)
        where TVisitor : struct, IVersionVisitor
    {
        ReadOnlySpan<byte> key = entries.KeyOf(entry);
        entries.Read(entry, out KeyState state);
        KeyHistory older = histories.Get(state.Older, state.OlderCount);
        bool headIsBase = state.Head.At.CompareTo(bounds.Base) <= 0;
        int first = headIsBase ? older.Length : Math.Max(0, older.FirstAbove(bounds.Base) - 1);
        if (first < older.Length && IsDeadBase(older[first], bounds.Compacted))
        {
            first++;
        }

        for (
            int i = Math.Max(first, older.FirstAbove(after));
            i < older.Length && older[i].At.CompareTo(bounds.Last) <= 0;
            i++
        )
        {
            RecordKey next = i + 1 < older.Length ? older[i + 1].At : state.Head.At;
            if (!visitor.Visit(key, older[i].At, isNewest: next.CompareTo(bounds.Last) > 0))
            {
                return false;
            }
        }

        bool headCounts =
            state.Head.At.CompareTo(bounds.Last) <= 0
            && state.Head.At.CompareTo(after) > 0
            && !IsDeadBase(state.Head, bounds.Compacted);
        return !headCounts || visitor.Visit(key, state.Head.At, isNewest: true);
    }

    // The caller ensures that a change at or below the compacted revision is the key's newest one there.
    private static bool IsDeadBase(KeyChange change, long compacted) => change.IsDeleted && change.Main < compacted;

    private readonly record struct StateBounds(long Compacted, RecordKey Last)
    {
        /// <summary>
        /// The position that compaction has reached. Of a key's versions up to this position, the walk considers only
        /// the newest.
        /// </summary>
        public RecordKey Base => Compacted == Last.Main ? Last : new(Compacted, int.MaxValue);
    }
}
