using System.Runtime.InteropServices;
using Loom.Store.Model;

namespace Loom.Store.Rules;

/// <summary>
/// Gives the records that a command has written their index entries (<see cref="IndexRule"/>). Each record has one key
/// that lists its entries. The old entries are found there, and never computed from the old value. So they go even if the
/// selector has changed, or the record is deleted by a caller that knows nothing of indexes.
/// </summary>
/// <param name="keys">The map.</param>
/// <param name="indexes">Its indexes after the command.</param>
/// <param name="state">With the writes of the command.</param>
internal sealed class RecordEntries(MapKeys keys, IndexState[] indexes, StagedView state)
{
    /// <summary>Values of up to so many bytes in all are searched. Only more are worth a table.</summary>
    private const int FewValuesBytes = 256;

    private readonly List<NewUniqueValue> toCheck = [];

    // The new list of the present record: the id and the values of each index in which it has any.
    private readonly List<ReadOnlyMemory<byte>> listParts = [];
    private bool isTooLong;

    /// <summary>Makes the entries of a record follow what the command has done to it. Returns a refusal, or 0.</summary>
    /// <remarks>The writes go to <see cref="StagedView.Derived"/>, which the caller flushes after the last record.</remarks>
    public LoomErrorCode Update(ReadOnlyMemory<byte> record)
    {
        ReadOnlyMemory<byte> id = keys.IdOf(record);
        IndexedValues? next = state.TryGetHead(record, out _) ? state.IndexedValuesOf(record) : null;
        if (next is { } put && Admit(put) is not 0 and var refusal)
        {
            return refusal;
        }

        if (indexes.Length == 0)
        {
            return 0;
        }

        byte[] listPrefix = keys.ListPrefix(id.Span);
        byte[]? oldList = state.FirstKeyBefore(KeyRange.Prefix(listPrefix));
        IndexList had = oldList is null ? default : IndexList.Read(oldList.AsMemory(listPrefix.Length)) ?? default;
        listParts.Clear();
        foreach (IndexState index in indexes)
        {
            _ = had.TryFind(index.IdBytes, out ReadOnlyMemory<byte> old);
            ReadOnlyMemory<byte> now = Update(index, id, old, next);
            if (!now.IsEmpty)
            {
                listParts.Add(index.IdBytes);
                listParts.Add(now);
            }
        }

        ReplaceList(oldList, listPrefix);
        return isTooLong ? LoomErrorCode.RequestTooLarge : 0;
    }

    /// <summary>Checks the values that records have newly got, against the state after all updates. Returns a refusal, or 0.</summary>
    public LoomErrorCode CheckUnique()
    {
        if (toCheck.Count == 0)
        {
            return 0;
        }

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
            if (put.Indexes.TryFind(index.IdBytes, out _))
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

    /// <summary>Returns the values that the record has in the index afterwards, as <see cref="PackedParts"/>.</summary>
    /// <param name="index">The index.</param>
    /// <param name="id">The record.</param>
    /// <param name="old">What its list has for this index.</param>
    /// <param name="put">What its put has brought, or null if it is deleted.</param>
    private ReadOnlyMemory<byte> Update(
        IndexState index,
        ReadOnlyMemory<byte> id,
        ReadOnlyMemory<byte> old,
        IndexedValues? put
    )
    {
        byte[] mark = [.. index.PendingPrefix, .. id.Span];
        ReadOnlyMemory<byte> next = default;
        if (put is { } brought && !brought.Indexes.TryFind(index.IdBytes, out next))
        {
            // The old entries stay until the record is indexed. Most writes keep them, and their values stay taken.
            if (brought.Kind != IndexedWrite.Reindex)
            {
                state.Derived.Put(Checked(mark));
            }

            return old;
        }

        state.Derived.Delete(mark);
        DeleteGone(index, id, old, next);
        foreach (ReadOnlyMemory<byte> value in new PackedParts(next))
        {
            Add(index, id, value, put!.Value);
        }

        return next;
    }

    /// <summary>Deletes the entries of the values that are in <paramref name="old"/>, and not in <paramref name="next"/>.</summary>
    private void DeleteGone(
        IndexState index,
        ReadOnlyMemory<byte> id,
        ReadOnlyMemory<byte> old,
        ReadOnlyMemory<byte> next
    )
    {
        if (old.IsEmpty || old.Span.SequenceEqual(next.Span))
        {
            return;
        }

        PackedParts staying = new(next);
        SortedSet<ReadOnlyMemory<byte>>? table =
            next.Length > FewValuesBytes ? new(staying.ToList(), ByteOrder.Instance) : null;
        foreach (ReadOnlyMemory<byte> value in new PackedParts(old))
        {
            bool stays = table?.Contains(value) ?? staying.Contains(value.Span);
            if (!stays)
            {
                state.Derived.Delete(MapKeys.EntryAfter(index.EntryPrefix, value.Span, id.Span));
            }
        }
    }

    /// <summary>Also a value that the old list has may lack its entry, because the index was dropped and defined again.</summary>
    private void Add(IndexState index, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> value, in IndexedValues put)
    {
        byte[] entry = MapKeys.EntryAfter(index.EntryPrefix, value.Span, id.Span);
        bool mustBeFree = index.IsUnique && put.Kind != IndexedWrite.Reindex && !MapKeys.HasNull(value.Span);
        if (mustBeFree && !state.TryGetHead(entry, out _))
        {
            toCheck.Add(new(index, value, id, put.PendingSeen));
        }

        state.Derived.PutIfAbsent(Checked(entry), id);
    }

    private void ReplaceList(byte[]? old, byte[] prefix)
    {
        byte[] next = listParts.Count == 0 ? [] : PackedParts.Write(prefix, CollectionsMarshal.AsSpan(listParts));
        if (old.AsSpan().SequenceEqual(next))
        {
            return;
        }

        if (old is not null)
        {
            state.Derived.Delete(old);
        }

        if (next.Length > 0)
        {
            state.Derived.Put(Checked(next));
        }
    }

    /// <summary>Returns a key that is about to be put, and notes whether it is too long.</summary>
    private byte[] Checked(byte[] key)
    {
        isTooLong |= key.Length > OperationLimits.MaxKeyBytes;
        return key;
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
