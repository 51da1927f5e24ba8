using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Keeps the secondary indexes of maps in step with their records, whichever command has changed those (rule X6).
/// </summary>
/// <remarks>
/// <para>It runs after the command has staged all its own writes, and adds the changes of the index entries to the same
/// revision. So two records can swap a unique value in one transaction.</para>
/// <para>It looks only at keys and at the command's own values, which are in memory. So it never waits for a disk, and
/// no damaged record can stop it.</para>
/// </remarks>
internal static class IndexRule
{
    /// <summary>
    /// Adds the changes of secondary indexes that follow from a command's writes to those writes. Returns the error
    /// code with which the whole command must be refused, or 0.
    /// </summary>
    /// <param name="state">The state, with the command's own writes staged.</param>
    /// <param name="mayRefuse">False for the end of a lease, which must succeed whatever keys it has.</param>
    public static LoomErrorCode Complete(StagedView state, bool mayRefuse)
    {
        if (!TouchesIndexes(state))
        {
            return 0;
        }

        state.Derived.Discard();
        state.Batch.BeginDerived();

        // The maps are kept in a list, so that every member stages their entries in the same order.
        List<MapChanges> maps = [];
        Dictionary<ReadOnlyMemory<byte>, MapChanges> byName = new(KeyEquality.Instance);
        foreach (ref readonly Change change in state.Batch.Span)
        {
            if (state.Batch.IsLastOfItsKey(change))
            {
                Note(change.Key);
            }
        }

        // A put that only reindexes its record has staged nothing.
        foreach (PutOperation put in state.IndexedPuts)
        {
            if (put.OnlyReindexes && !state.Batch.TryFind(put.Key, out _))
            {
                Note(put.Key);
            }
        }

        IndexDrops? drops = null;
        LoomErrorCode refusal = 0;
        for (int i = 0; i < maps.Count && refusal == 0; i++)
        {
            refusal = maps[i].Complete(mayRefuse, ref drops);
        }

        return refusal;

        void Note(ReadOnlyMemory<byte> key)
        {
            MapPart part = MapKeys.PartOf(key.Span, out int nameLength);
            if (part == MapPart.None)
            {
                return;
            }

            if (!byName.TryGetValue(key[..nameLength], out MapChanges? map))
            {
                map = new MapChanges(new MapKeys(key[..nameLength]), state);
                byName.Add(key[..nameLength], map);
                maps.Add(map);
            }

            map.Add(part, key);
        }
    }

    /// <summary>
    /// Returns whether the writes of the command that is being applied concern any secondary index. Most commands do
    /// not, and allocate almost nothing here.
    /// </summary>
    private static bool TouchesIndexes(StagedView state)
    {
        if (state.IndexedPuts.Count > 0)
        {
            return true;
        }

        // The changes of one map usually follow each other, and one look at its indexes is enough for them.
        ReadOnlyMemory<byte>? withoutIndexes = null;
        foreach (ref readonly Change change in state.Batch.Span)
        {
            MapPart part = MapKeys.PartOf(change.Key.Span, out int nameLength);
            if (part == MapPart.IndexState)
            {
                return true;
            }

            ReadOnlyMemory<byte> map = change.Key[..nameLength];
            if (part == MapPart.None || withoutIndexes?.Span.SequenceEqual(map.Span) == true)
            {
                continue;
            }

            if (state.Indexes.Of(map).Length > 0)
            {
                return true;
            }

            withoutIndexes = map;
        }

        return false;
    }
}
