using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Collects what one command has written in one map, and stages what follows for the map's indexes
/// (<see cref="IndexRule"/>).
/// </summary>
internal sealed class MapChanges(MapKeys keys, StagedView state)
{
    /// <summary>The max number of a map's indexes. One version of an application has 16, and several may run.</summary>
    public const int MaxIndexes = 64;

    private readonly List<ReadOnlyMemory<byte>> records = [];
    private readonly List<string> dropped = [];
    private readonly List<string> defined = [];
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
        else if (part == MapPart.IndexState)
        {
            NoteState(key);
        }
    }

    /// <summary>
    /// Stages the changes of the index entries. Returns the code with which the command must be refused, or 0.
    /// </summary>
    /// <param name="mayRefuse">False for the end of a lease, which must succeed whatever keys it has.</param>
    /// <param name="drops">The drops of indexes in all maps of the command. The first map that needs it sets it.</param>
    public LoomErrorCode Complete(bool mayRefuse, ref IndexDrops? drops)
    {
        if (defined.Count > 0 && !defined.TrueForAll(TryCopyDefinition))
        {
            return LoomErrorCode.RequestTooLarge;
        }

        IndexState[] indexes = ReadIndexes();
        if (defined.Count > 0 && indexes.Length > MaxIndexes)
        {
            return LoomErrorCode.OutdatedMap;
        }

        if (writesDerived && indexes.Length > 0 && mayRefuse)
        {
            return LoomErrorCode.OutdatedMap;
        }

        if (writesState)
        {
            drops ??= new IndexDrops(state);
            foreach (string index in defined)
            {
                drops.FinishBeforeDefinition(keys, index);
            }

            foreach (string index in dropped)
            {
                drops.Step(keys, index, isLastIndex: indexes.Length == 0);
            }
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

    /// <summary>
    /// Copies a new definition into a key, where apply finds it without reading a disk. Returns false if it is too long.
    /// </summary>
    private bool TryCopyDefinition(string index)
    {
        if (
            !state.Batch.TryFind(keys.Definition(index), out Change put)
            || !IndexDefinition.Matches(index, put.Value.Span)
        )
        {
            return true;
        }

        byte[] copy = [.. keys.State(index, MapKeys.Copy), .. put.Value.Span];
        if (copy.Length > OperationLimits.MaxKeyBytes)
        {
            return false;
        }

        state.Derived.PutIfAbsent(copy, default);
        state.Derived.Flush();
        return true;
    }

    /// <summary>Returns the indexes that the map has after the command.</summary>
    private IndexState[] ReadIndexes() =>
        writesState ? IndexState.ReadAll(keys, state.Keys(keys.IndexStates), state.Meter) : state.Indexes.Of(keys.Name);

    /// <summary>Notes whether a written key defines an index, drops it, or continues its drop.</summary>
    private void NoteState(ReadOnlyMemory<byte> key)
    {
        (string index, string fact) = keys.ReadState(key.Span);
        if (!IndexDefinition.IsId(index))
        {
            return;
        }

        bool exists = state.TryGetHead(key, out KeyHead head);
        if (exists && fact == "" && head.Version == 1)
        {
            defined.Add(index);
        }
        else if (!exists && fact is "" or MapKeys.Dropping && !state.TryGetHead(keys.Definition(index), out _))
        {
            dropped.Add(index);
        }
    }
}
