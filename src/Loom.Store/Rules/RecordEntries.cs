using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Gives the records that a command has written their index entries (<see cref="IndexRule"/>). Each record has one key
/// that lists its entries. The old entries are found there, and never computed from the old value. So they go even if the
/// selector has changed, or the record is deleted by a caller that knows nothing of indexes.
/// </summary>
/// <param name="keys">The map.</param>
/// <param name="indexes">Its indexes after the command.</param>
/// <param name="state">With the writes of the command.</param>
internal sealed class RecordEntries(MapKeys keys, List<IndexState> indexes, StagedView state)
{
    private readonly List<NewUniqueValue> toCheck = [];
    private bool isTooLong;

    /// <summary>Makes the entries of a record follow what the command has done to it. Returns a refusal, or 0.</summary>
    public LoomErrorCode Update(ReadOnlyMemory<byte> record)
    {
        ReadOnlyMemory<byte> id = keys.IdOf(record);
        IndexedValues? next = state.TryGetHead(record, out _) ? state.IndexedValuesOf(record) : null;
        if (next is not null && Admit(next) is not 0 and var refusal)
        {
            return refusal;
        }

        if (indexes.Count == 0)
        {
            return 0;
        }

        byte[] listPrefix = keys.ListPrefix(id.Span);
        ReadOnlyMemory<byte> oldList = state.KeysBefore(KeyRange.Prefix(listPrefix)).FirstOrDefault();
        List<IndexValues> had = oldList.IsEmpty ? [] : IndexedValues.ReadList(oldList[listPrefix.Length..]) ?? [];
        List<IndexValues> has = [];
        foreach (IndexState index in indexes)
        {
            IndexValues old = IndexedValues.Find(had, index.Id) ?? new(index.Id, []);
            IndexValues now = Update(index, id, old, next);
            if (now.Values.Count > 0)
            {
                has.Add(now);
            }
        }

        ReplaceList(oldList, listPrefix, has);
        return isTooLong ? LoomErrorCode.RequestTooLarge : 0;
    }

    /// <summary>Checks the values that records have newly got, against the state after all updates. Returns a refusal, or 0.</summary>
    public LoomErrorCode CheckUnique()
    {
        foreach (NewUniqueValue one in toCheck)
        {
            if (IsTaken(one))
            {
                return LoomErrorCode.UniqueViolation;
            }
        }

        // A record that has no entries yet, or outdated ones, may have the same value.
        foreach (IGrouping<IndexState, NewUniqueValue> ofIndex in toCheck.GroupBy(one => one.Index))
        {
            if (!ofIndex.Key.IsBuilt || HasUnseenPending(ofIndex.Key, ofIndex.Min(one => one.PendingSeen)))
            {
                return LoomErrorCode.IndexNotBuilt;
            }
        }

        return 0;
    }

    private LoomErrorCode Admit(IndexedValues put)
    {
        int known = 0;
        foreach (IndexState index in indexes)
        {
            if (put.Find(index.Id) is not null)
            {
                known++;
            }
            else if (!MayLack(put.Kind, index))
            {
                return LoomErrorCode.OutdatedMap;
            }
        }

        return known < put.Indexes.Count ? LoomErrorCode.IndexNotBuilt : 0;
    }

    private static bool MayLack(IndexedWrite kind, IndexState index) =>
        kind is IndexedWrite.Correction or IndexedWrite.Reindex || (kind == IndexedWrite.Declared && !index.IsEnforced);

    /// <summary>Returns the values that the record has in the index afterwards.</summary>
    /// <param name="index">The index.</param>
    /// <param name="id">The record.</param>
    /// <param name="old">What its list has for this index.</param>
    /// <param name="put">What its put has brought, or null if it is deleted.</param>
    private IndexValues Update(IndexState index, ReadOnlyMemory<byte> id, IndexValues old, IndexedValues? put)
    {
        byte[] mark = [.. index.PendingPrefix, .. id.Span];
        IndexValues? next = put is null ? new(index.Id, []) : put.Find(index.Id);
        if (next is null)
        {
            // The old entries stay until the record is indexed. Most writes keep them, and their values stay taken.
            if (put!.Kind != IndexedWrite.Reindex)
            {
                Put(mark, default);
            }

            return old;
        }

        state.Delete(KeyRange.Single(mark));
        foreach (ReadOnlyMemory<byte> gone in Without(old.Values, next.Values).Each())
        {
            state.Delete(KeyRange.Single(keys.Entry(index.Id, gone.Span, id.Span)));
        }

        foreach (ReadOnlyMemory<byte> value in next.Values.Each())
        {
            Add(index, id, value, put!);
        }

        return next;
    }

    /// <summary>Most indexes have one value for each record, and that needs no table.</summary>
    private static IReadOnlyList<ReadOnlyMemory<byte>> Without(
        IReadOnlyList<ReadOnlyMemory<byte>> old,
        IReadOnlyList<ReadOnlyMemory<byte>> next
    ) =>
        (old, next) switch
        {
            ([], _) => old,
            ([var had], [var has]) => had.Span.SequenceEqual(has.Span) ? [] : old,
            _ => [.. old.Except(next, KeyEquality.Instance)],
        };

    private void Add(IndexState index, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> value, IndexedValues put)
    {
        byte[] entry = keys.Entry(index.Id, value.Span, id.Span);
        if (state.TryGetHead(entry, out _))
        {
            return;
        }

        Put(entry, id);
        if (index.IsUnique && put.Kind != IndexedWrite.Reindex && !MapKeys.HasNull(value.Span))
        {
            toCheck.Add(new(index, value, id, put.PendingSeen));
        }
    }

    private void ReplaceList(ReadOnlyMemory<byte> old, byte[] prefix, List<IndexValues> list)
    {
        byte[] next = list.Count == 0 ? [] : IndexedValues.WriteList(prefix, list);
        if (old.Span.SequenceEqual(next))
        {
            return;
        }

        if (!old.IsEmpty)
        {
            state.Delete(KeyRange.Single(old));
        }

        if (next.Length > 0)
        {
            Put(next, default);
        }
    }

    private void Put(byte[] key, ReadOnlyMemory<byte> value)
    {
        isTooLong |= key.Length > OperationLimits.MaxKeyBytes;
        bool exists = state.TryGetHead(key, out KeyHead head);
        long created = exists ? head.Create : state.Batch.BeginRevision + 1;
        state.Batch.Put(key, value, created, exists ? head.Version + 1 : 1, lease: 0);
    }

    /// <summary>
    /// While a deployment changes a unique index, the old servers write into its old form, which has the same name. The
    /// value must be free in both.
    /// </summary>
    private bool IsTaken(NewUniqueValue wanted)
    {
        string name = IndexDefinition.NameOf(wanted.Index.Id);
        foreach (IndexState index in indexes.Where(one => one.IsUnique && IndexDefinition.NameOf(one.Id) == name))
        {
            byte[] own = keys.Entry(index.Id, wanted.Value.Span, wanted.Id.Span);
            if (
                state
                    .Keys(keys.Entries(index.Id, wanted.Value.Span), limit: 2)
                    .Exists(key => !key.Span.SequenceEqual(own))
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Only an enforced index waits for its pending records, which are then an operator's few. Before that, old servers
    /// add marks all the time, and the new ones would never get a write through.
    /// </summary>
    private bool HasUnseenPending(IndexState index, long seen) =>
        index.IsEnforced
        && !CompareRule.Holds(
            new Compare(
                keys.Pending(index.Id),
                CompareTarget.Mod,
                CompareOperator.Less,
                Math.Clamp(seen, 0, long.MaxValue - 1) + 1
            ),
            state
        );

    private readonly record struct NewUniqueValue(
        IndexState Index,
        ReadOnlyMemory<byte> Value,
        ReadOnlyMemory<byte> Id,
        long PendingSeen
    );
}
