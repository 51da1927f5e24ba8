using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Keeps the indexes of maps in step with their records, whichever command has changed those (X6). It runs when the
/// command has staged all its own writes, and adds the changes of entries to the same revision. So two records can swap a
/// unique value in one transaction.
/// </summary>
/// <remarks>It looks only at keys, which are in memory. So it never waits for a disk, and no damaged record can stop it.</remarks>
internal static class IndexRule
{
    /// <summary>Returns why the whole command must be refused, or 0.</summary>
    /// <param name="state">With the writes of the command.</param>
    /// <param name="mayRefuse">False for the end of a lease, which must succeed whatever keys it has.</param>
    public static LoomErrorCode Complete(StagedView state, bool mayRefuse)
    {
        if (!TouchesIndexes(state))
        {
            return 0;
        }

        // A list, so that every member stages the entries in the same order.
        List<MapChanges> maps = [];
        Dictionary<ReadOnlyMemory<byte>, MapChanges> byName = new(KeyEquality.Instance);
        foreach (ReadOnlyMemory<byte> key in WrittenKeys(state))
        {
            MapPart part = MapKeys.PartOf(key.Span, out int nameLength);
            if (part == MapPart.None)
            {
                continue;
            }

            if (!byName.TryGetValue(key[..nameLength], out MapChanges? map))
            {
                map = new MapChanges(new MapKeys(key[..nameLength]), state);
                byName.Add(key[..nameLength], map);
                maps.Add(map);
            }

            map.Add(part, key);
        }

        LoomErrorCode refusal = 0;
        for (int i = 0; i < maps.Count && refusal == 0; i++)
        {
            refusal = maps[i].Complete(mayRefuse);
        }

        return refusal;
    }

    /// <summary>Most commands write no map that has indexes. They allocate next to nothing here.</summary>
    private static bool TouchesIndexes(StagedView state)
    {
        if (state.IndexedPuts.Count > 0)
        {
            return true;
        }

        ReadOnlySpan<byte> withoutIndexes = default;
        foreach (ref readonly Change change in state.Batch.Span)
        {
            MapPart part = MapKeys.PartOf(change.Key.Span, out int nameLength);
            ReadOnlyMemory<byte> name = change.Key[..nameLength];
            if (part == MapPart.IndexState)
            {
                return true;
            }

            if (part == MapPart.None || (!withoutIndexes.IsEmpty && name.Span.SequenceEqual(withoutIndexes)))
            {
                continue;
            }

            if (state.HadAny(new MapKeys(name).IndexStates))
            {
                return true;
            }

            withoutIndexes = name.Span;
        }

        return false;
    }

    /// <summary>Each key once. A put that only reindexes its record has staged nothing.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> WrittenKeys(StagedView state) =>
        state
            .Batch.Changes.Select(change => change.Key)
            .Concat(state.IndexedPuts.Select(put => put.Key))
            .Distinct(KeyEquality.Instance);
}
