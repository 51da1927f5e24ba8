using Loom.Store.Model;

namespace Loom.Store.Rules;

/// <summary>
/// Collects what one command has written in one map, and stages what follows for the map's indexes
/// (<see cref="IndexRule"/>).
/// </summary>
internal sealed class MapChanges(MapKeys keys, StagedView state)
{
    private readonly List<ReadOnlyMemory<byte>> records = [];
    private readonly List<string> dropped = [];
    private bool writesState;
    private bool writesDerived;

    /// <summary>Notes a key of this map that the command has written.</summary>
    public void Add(MapPart part, ReadOnlyMemory<byte> key)
    {
        writesState |= part == MapPart.IndexState;
        writesDerived |= part == MapPart.Derived;
        if (part == MapPart.Record)
        {
            records.Add(key);
        }
        else if (
            part == MapPart.IndexState
            && keys.ReadState(key.Span) is (string index, "")
            && !state.TryGetHead(key, out _)
        )
        {
            dropped.Add(index);
        }
    }

    /// <summary>
    /// Stages the changes of the index entries. Returns the code with which the command must be refused, or 0.
    /// </summary>
    public LoomErrorCode Complete(bool mayRefuse)
    {
        IndexState[] indexes = ReadIndexes();
        if (writesDerived && indexes.Length > 0 && mayRefuse)
        {
            return LoomErrorCode.OutdatedMap;
        }

        dropped.ForEach(Drop);
        if (dropped.Count > 0 && indexes.Length == 0)
        {
            state.Delete(keys.Derived);
        }

        RecordEntries entries = new(keys, indexes, state);
        foreach (ReadOnlyMemory<byte> record in records)
        {
            LoomErrorCode refusal = entries.Update(record);
            if (refusal != 0)
            {
                return refusal;
            }
        }

        state.Derived.Flush();
        return entries.CheckUnique();
    }

    /// <summary>Returns the indexes that the map has after the command.</summary>
    private IndexState[] ReadIndexes() =>
        writesState ? IndexState.ReadAll(keys, state.Keys(keys.IndexStates)) : state.Indexes.Of(keys.Name);

    /// <summary>
    /// Deletes the states, entries and pending marks of an index. The records' lists still name its entries, which does
    /// no harm because each entry is looked up.
    /// </summary>
    private void Drop(string index)
    {
        state.Delete(KeyRange.Prefix(keys.State(index, "")));
        state.Delete(keys.Entries(index));
        state.Delete(keys.Pending(index));
    }
}
