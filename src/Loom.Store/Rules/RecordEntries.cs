using System.Runtime.InteropServices;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Updates the index entries of the records that a command has written (<see cref="IndexRule"/>).</summary>
/// <remarks>
/// Each record has one key that lists its entries. The old entries are found in that list, and never computed from the
/// old value. So apply need not read that value from a disk.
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
    private readonly RecordValues[] computed = new RecordValues[indexes.Length];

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
        bool exists = state.TryGetHead(record, out _);
        IndexedValues put = exists ? state.IndexedValuesOf(record) : default;
        if (!AreDefined(put.Indexes))
        {
            return LoomErrorCode.IndexNotBuilt;
        }

        if (indexes.Length == 0)
        {
            return 0;
        }

        Array.Clear(computed);
        bool isWritten = state.Batch.TryFind(record, out Change change);
        if (
            exists
            && isWritten
            && RecordValues.Compute(indexes, id.Span, change.Value, state.Meter, computed) is not 0 and var refusal
        )
        {
            return refusal;
        }

        byte[] listPrefix = keys.ListPrefix(id.Span);
        byte[]? oldList = state.FirstKeyBefore(KeyRange.Prefix(listPrefix));
        IndexList had = oldList is null ? default : IndexList.Read(oldList.AsMemory(listPrefix.Length)) ?? default;
        ChargeSearches(had);
        listParts.Clear();
        long entriesBytes = 0;
        for (int i = 0; i < indexes.Length; i++)
        {
            IndexState index = indexes[i];
            _ = had.TryFind(index.IdBytes, out ReadOnlyMemory<byte> old);
            bool isNamed = put.Indexes.TryFind(index.IdBytes, out ReadOnlyMemory<byte> ofBuild);
            ReadOnlyMemory<byte> now = old;
            if (isWritten || isNamed)
            {
                now = isWritten ? computed[i].Packed : ofBuild;
                DeleteGone(index, id, old, now);
                Add(index, id, now, mustBeFree: isWritten && MustBeFree(index, computed[i], isNamed));
            }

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

        // A record that has no entries yet may have the same value.
        return toCheck.Exists(one => !one.Index.IsBuilt) ? LoomErrorCode.IndexNotBuilt : 0;
    }

    /// <summary>
    /// Returns whether no other record may have the new values of a record. A writer that has not asked for the index
    /// may be an old server, which must be able to go on. So it is not stopped by a build, or by the default of a member
    /// that it does not know, which all its records share.
    /// </summary>
    private static bool MustBeFree(IndexState index, RecordValues values, bool isRequired) =>
        index.IsUnique && (isRequired || (index.IsBuilt && !values.HasOnlyDefaults));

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

    private bool AreDefined(IndexList named)
    {
        ChargeSearches(named);
        int known = 0;
        foreach (IndexState index in indexes)
        {
            state.Meter.Charge(WorkMeter.VisitBytes + index.IdBytes.Length);
            known += named.TryFind(index.IdBytes, out _) ? 1 : 0;
        }

        return known >= named.Count;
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
    /// Adds the entries for a record's values to a secondary index, unless they exist. Even a value that the record had
    /// before may lack its entry, because the index may have been dropped and defined again.
    /// </summary>
    private void Add(IndexState index, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> values, bool mustBeFree)
    {
        foreach (ReadOnlyMemory<byte> value in new PackedParts(values))
        {
            byte[] entry = MapKeys.EntryAfter(index.EntryPrefix, value.Span, id.Span);
            if (mustBeFree && !MapKeys.HasNull(value.Span) && !state.TryGetHead(entry, out _))
            {
                toCheck.Add(new(index, value));
            }

            state.Derived.PutIfAbsent(Checked(entry), id);
        }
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

    /// <summary>Returns whether a value of a unique index has another entry besides the one that was just added.</summary>
    private bool IsTaken(NewUniqueValue wanted) =>
        state.Keys(keys.Entries(wanted.Index.Id, wanted.Value.Span), limit: 2).Count > 1;

    private readonly record struct NewUniqueValue(IndexState Index, ReadOnlyMemory<byte> Value);
}
