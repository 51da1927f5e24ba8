using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Deletes the entries of the indexes that one command drops, up to a limit (rule X6).</summary>
/// <remarks>
/// An index may have millions of entries, which no budget allows. If some are left, the key
/// <see cref="MapKeys.Dropping"/> says so, and each delete of that key deletes the next ones. The index has no
/// definition meanwhile, so no query reads what is left.
/// </remarks>
internal sealed class IndexDrops(StagedView state)
{
    /// <summary>How many more bytes of tombstones the command stages. It starts at about 10,000 short keys.</summary>
    private long room = 2 << 20;

    /// <summary>Deletes the states of a dropped index, and its next entries.</summary>
    /// <param name="keys">The key layout of the map.</param>
    /// <param name="index">The id of the index.</param>
    /// <param name="isLastIndex">True if the map has no index left, so that the records' lists go too. Otherwise they
    /// still name the entries, which does no harm because each entry is looked up.</param>
    public void Step(MapKeys keys, string index, bool isLastIndex)
    {
        // This must not wait for room, or a new definition would count as built.
        state.Delete(KeyRange.Single(keys.State(index, MapKeys.Built)));
        bool isDone = DeleteFirst(KeyRange.Prefix(keys.State(index, "")));
        isDone &= DeleteFirst(isLastIndex ? keys.Derived : keys.Entries(index));

        // An index whose id nearly fills a key has no selector, and so no entries that could be left.
        byte[] mark = keys.State(index, MapKeys.Dropping);
        if (!isDone && mark.Length <= OperationLimits.MaxKeyBytes)
        {
            state.Derived.Put(mark);
        }
    }

    /// <summary>
    /// Deletes all that an unfinished drop has left of an index that is now defined again, because those entries may be
    /// outdated. If they exceed the budget, the definition is refused.
    /// </summary>
    public void FinishBeforeDefinition(MapKeys keys, string index)
    {
        KeyRange mark = KeyRange.Single(keys.State(index, MapKeys.Dropping));
        if (
            state.FirstKeyBefore(mark) is not null
            && state.FirstKeyBefore(KeyRange.Single(keys.Definition(index))) is null
        )
        {
            state.Delete(keys.Entries(index));
            state.Delete(mark);
        }
    }

    /// <summary>Deletes the first keys of a range while there is room. Returns whether none is left.</summary>
    private bool DeleteFirst(KeyRange range)
    {
        FirstKeys first = new([], room);
        state.Visit(range, 0, ref first);
        first.Keys.ForEach(state.Batch.Delete);
        room = first.Room;
        return !first.HasMore;
    }

    private record struct FirstKeys(List<ReadOnlyMemory<byte>> Keys, long Room) : IKeyVisitor
    {
        public bool HasMore { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            HasMore = Room <= 0;
            if (!HasMore)
            {
                Room -= WorkMeter.RecordBytes + key.Length;
                Keys.Add(key.ToArray());
            }

            return !HasMore;
        }
    }
}
