using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Answers queries of secondary indexes, and evaluates the conditions that protect them (rules X1 and X7).</summary>
internal static class IndexReads
{
    /// <summary>Runs a query on a published state. Each pair has the position of an entry, and the rest of its record.</summary>
    /// <exception cref="LoomException">IndexNotBuilt: the result might lack a record.</exception>
    public static RangeResult Run(RangeQuery query, IReadState state)
    {
        long revision = query.Revision.Number > 0 ? query.Revision.Number : state.Revision;
        CatalogIndex? index = Open(query, revision, state);
        RangeResult empty = new() { Revision = new Revision(state.Revision), TotalCount = 0 };
        if (index is null || query.Range.IsEmpty())
        {
            return empty;
        }

        if (query.CountOnly)
        {
            return empty with
            {
                TotalCount = index.Entries!.Tree.Summarize(RangeIn(index, query.Range, revision, state)).Count,
            };
        }

        long limit = query.Limit > 0 ? query.Limit : long.MaxValue;
        List<byte[]> positions = Positions(
            index,
            query.Range,
            revision,
            limit,
            query.SortOrder == SortOrder.Descend,
            state
        );
        List<KeyValue> pairs = query.KeysOnly
            ? positions.ConvertAll(static key => new KeyValue(key, default, default, default, 0, LeaseId.None))
            : ReadRecords(index, positions, revision, state);
        return empty with { KeyValues = pairs, HasMore = pairs.Count == limit, TotalCount = pairs.Count };
    }

    /// <summary>Finds the index that a query reads, and notes its use. It returns null if there are no entries to read.</summary>
    /// <exception cref="LoomException">IndexNotBuilt: the index might lack a record.</exception>
    public static CatalogIndex? Open(RangeQuery query, long revision, IReadState state)
    {
        if (!TryFind(query.Range, query.Source, revision, state, out CatalogIndex? index))
        {
            throw Refusals.ToException(LoomErrorCode.IndexNotBuilt);
        }

        if (query.Source == RangeSource.Index && index?.Entries is { WasQueried: false } entries)
        {
            entries.WasQueried = true;
        }

        return index;
    }

    /// <summary>Returns the positions of the first entries in a range that is not empty.</summary>
    public static List<byte[]> Positions(
        CatalogIndex index,
        KeyRange range,
        long revision,
        long limit,
        bool isDescending,
        IReadState state
    )
    {
        return index.Entries!.Tree.Read(RangeIn(index, range, revision, state), limit, isDescending, PositionOf);

        byte[] PositionOf(ReadOnlySpan<byte> key)
        {
            long bytes = ResponseBound.PairBytes + index.EntryPrefix.Length + key.Length;
            state.Hold(bytes);
            state.Meter?.Charge(bytes);
            return [.. index.EntryPrefix, .. key];
        }
    }

    /// <summary>Evaluates a condition: that a range has a number of entries, or none from a revision on.</summary>
    public static bool Holds(Compare compare, IReadState state)
    {
        long revision = state is StagedView ? EntryTree.Newest : state.Revision;
        if (!TryFind(compare.Range, compare.Source, revision, state, out CatalogIndex? index))
        {
            return false;
        }

        (long count, long newestBirth) =
            index is null || compare.Range.IsEmpty()
                ? default
                : index.Entries!.Tree.Summarize(RangeIn(index, compare.Range, revision, state));

        // A replica that has restarted does not know the births below the compacted revision, so no replica may use them.
        return compare.Target == CompareTarget.Count
            ? count == compare.Number
            : count == 0 || Math.Max(newestBirth, state.CompactRevision) < compare.Number;
    }

    /// <summary>Finds the index of a range of positions. Returns false if a query cannot rely on it at this revision.</summary>
    private static bool TryFind(
        KeyRange range,
        RangeSource source,
        long revision,
        IReadState state,
        out CatalogIndex? index
    )
    {
        state.Meter?.Charge(WorkMeter.IndexSeekBytes + range.Start.Length + range.End.Length);
        (ReadOnlyMemory<byte> map, ReadOnlyMemory<byte> id) = MapKeys.IndexOf(range)!.Value;
        index = state.Catalog.Find(map, id.Span);
        if (source == RangeSource.IndexAsIs)
        {
            return true;
        }

        if (index is { IsBuilt: true, Entries: { } entries } && index.BuiltAt <= revision)
        {
            EntryRange unknown = new(MapKeys.UnknownValue, default, revision, MeterOf(state));
            return !entries.MayHaveUnknown || entries.Tree.Summarize(unknown).Count == 0;
        }

        // A map that was never written has no indexes yet, and needs none.
        index = null;
        return state.Count(new MapKeys(map).Records, revision == EntryTree.Newest ? 0 : revision) == 0;
    }

    private static WorkMeter? MeterOf(IReadState state) => state is StagedView ? null : state.Meter;

    /// <summary>Cuts the name of the index off both ends of a range. The end of the whole index becomes no bound.</summary>
    private static EntryRange RangeIn(CatalogIndex index, KeyRange positions, long revision, IReadState state) =>
        new(
            positions.Start[index.EntryPrefix.Length..],
            positions.End[index.EntryPrefix.Length..],
            revision,
            MeterOf(state)
        );

    private static List<KeyValue> ReadRecords(
        CatalogIndex index,
        List<byte[]> positions,
        long revision,
        IReadState state
    )
    {
        ResponsePage page = new(isKeysOnly: false);
        List<KeyValue> pairs = new(positions.Count);
        foreach (byte[] position in positions)
        {
            byte[] key = index.Map.Record(index.Definition.Split(position).Id.Span);

            // A compaction may have overtaken this read. The caller tells that from damage.
            KeyHead head = RangeReads.FindHead(KeyRange.Single(key), revision, state)
                ?? throw new RecordGoneException(new(revision, 0));
            if (!page.Add(head, null))
            {
                page.MoveTo(state, pairs);
            }
        }

        page.MoveTo(state, pairs);
        for (int i = 0; i < pairs.Count; i++)
        {
            pairs[i] = pairs[i] with { Key = positions[i] };
        }

        return pairs;
    }
}
