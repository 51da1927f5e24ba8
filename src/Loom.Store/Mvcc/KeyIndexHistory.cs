namespace Loom.Store.Mvcc;

// The walk over versions: what a snapshot holds (S2), and what the record store may give up.
internal sealed partial class KeyIndex
{
    /// <summary>
    /// Any thread: what a state compacted at <paramref name="compacted"/> holds at <paramref name="revision"/> (S2),
    /// whatever was trimmed so far: every version above the compacted revision and per key the newest at or below it,
    /// unless that one is a tombstone strictly below. Begins behind version <paramref name="after"/> of the key
    /// <paramref name="start"/>. The caller keeps compaction from trimming beyond <paramref name="compacted"/>; a
    /// visitor must not wait or read from a disk. An import may go on in the revision: <paramref name="lastSub"/> ends it.
    /// </summary>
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

    /// <summary>Any thread: whether the index holds this version of the key.</summary>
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

    // Callers make sure that it is the newest at or below, where it is at or below at all.
    private static bool IsDeadBase(KeyChange change, long compacted) => change.IsDeleted && change.Main < compacted;

    private readonly record struct StateBounds(long Compacted, RecordKey Last)
    {
        /// <summary>Of the versions up to here, only each key's newest counts.</summary>
        public RecordKey Base => Compacted == Last.Main ? Last : new(Compacted, int.MaxValue);
    }
}
