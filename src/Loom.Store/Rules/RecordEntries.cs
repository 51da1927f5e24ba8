using System.Runtime.InteropServices;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Updates the index entries of the records that a command has written (<see cref="IndexRule"/>).</summary>
/// <remarks>
/// Each record has one key that lists its entries. The old entries are found in that list, and never computed from the
/// old value. So they are deleted even if the selector has changed, or if the record is deleted by a caller that knows
/// nothing of indexes.
/// </remarks>
/// <param name="keys">The key layout of the map.</param>
/// <param name="indexes">The map's indexes after the command.</param>
/// <param name="state">The state, with the command's own writes staged.</param>
internal sealed class RecordEntries(MapKeys keys, IndexState[] indexes, StagedView state)
{
    /// <summary>
    /// Values of up to this many bytes in total are searched linearly. Only more are worth a sorted set.
    /// </summary>
    private const int FewValuesBytes = 256;

    /// <summary>
    /// The max size of all entries of one record. A put pays only for the entries that it changes, so several puts could
    /// otherwise grow a record until no budget allows its delete. That delete costs up to three times this size.
    /// </summary>
    private const long MaxEntriesBytes = WorkBudget.MinBytes / 4;

    private const int EntryOverheadBytes = 128;

    private readonly List<NewUniqueValue> toCheck = [];

    // The new list of the current record: the id and the values of each index in which it has any.
    private readonly List<ReadOnlyMemory<byte>> listParts = [];
    private bool isTooLong;

    /// <summary>
    /// Updates the secondary index entries of a typed record, given by its key, after the current command has put or
    /// deleted it. Returns the error code of a refusal, or 0.
    /// </summary>
    /// <remarks>
    /// The writes go to <see cref="StagedView.Derived"/>, which the caller flushes after the last record.
    /// </remarks>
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
        ChargeSearches(had);
        listParts.Clear();
        long entriesBytes = 0;
        foreach (IndexState index in indexes)
        {
            _ = had.TryFind(index.IdBytes, out ReadOnlyMemory<byte> old);
            ReadOnlyMemory<byte> now = Update(index, id, old, next);
            if (!now.IsEmpty)
            {
                listParts.Add(index.IdBytes);
                listParts.Add(now);
                entriesBytes += BytesOfEntries(index, id, now);
            }
        }

        ReplaceList(oldList, listPrefix);
        return isTooLong || entriesBytes > MaxEntriesBytes ? LoomErrorCode.RequestTooLarge : 0;
    }

    /// <summary>
    /// Checks that the values which records have newly got in unique indexes are not taken, in the state after all
    /// updates. Returns the code of a refusal, or 0.
    /// </summary>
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

    private static long BytesOfEntries(IndexState index, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> values)
    {
        long bytes = 0;
        foreach (ReadOnlyMemory<byte> value in new PackedParts(values))
        {
            bytes += EntryOverheadBytes + index.EntryPrefix.Length + value.Length + id.Length;
        }

        return bytes;
    }

    /// <summary>Charges the search for each index of the map in a record's list, which is linear.</summary>
    private void ChargeSearches(in IndexList list) =>
        state.Meter.Charge((long)indexes.Length * list.Count * WorkMeter.VisitBytes);

    private LoomErrorCode Admit(IndexedValues put)
    {
        ChargeSearches(put.Indexes);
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

    /// <summary>
    /// Updates the entries of one typed record in one secondary index, and returns the values under which it is indexed
    /// afterwards, as <see cref="PackedParts"/>.
    /// </summary>
    /// <param name="index">The index.</param>
    /// <param name="id">The record's id.</param>
    /// <param name="old">The values that the record's list has for this index.</param>
    /// <param name="put">The indexed values that the record's put has brought, or null if the record is
    /// deleted.</param>
    private ReadOnlyMemory<byte> Update(
        IndexState index,
        ReadOnlyMemory<byte> id,
        ReadOnlyMemory<byte> old,
        IndexedValues? put
    )
    {
        byte[] mark = [.. index.PendingPrefix, .. id.Span];
        state.Meter.Charge(mark.Length);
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

    /// <summary>
    /// Deletes a record's entries in a secondary index for the values that it had in <paramref name="old"/>, and no
    /// longer has in <paramref name="next"/>.
    /// </summary>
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

    /// <summary>
    /// Adds the entry for a record's value to a secondary index, unless it exists. Even a value that the record had
    /// before may lack its entry, because the index may have been dropped and defined again.
    /// </summary>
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

    /// <summary>
    /// Returns <paramref name="key"/>, which is about to be put for a secondary index, unchanged, and notes whether it
    /// exceeds the max length of a key.
    /// </summary>
    private byte[] Checked(byte[] key)
    {
        isTooLong |= key.Length > OperationLimits.MaxKeyBytes;
        return key;
    }

    /// <summary>
    /// Returns whether another record already has this value in a unique index. While a deployment changes a unique
    /// index, the old servers still write into its old form, which has the same name. So the value must be free in
    /// both.
    /// </summary>
    private bool IsTaken(NewUniqueValue wanted)
    {
        string name = wanted.Index.Name;
        state.Meter.Charge((long)indexes.Length * (WorkMeter.VisitBytes + name.Length));
        foreach (IndexState index in indexes.Where(one => one.IsUnique && one.Name == name))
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
    /// Returns whether an enforced index lacks records that were written without it after the revision
    /// <paramref name="seen"/>, which the writer has checked. Those are then only a few, written by an operator. Before
    /// the index is enforced they do not count, because old servers add them all the time, and the new servers would
    /// never get a write through.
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
