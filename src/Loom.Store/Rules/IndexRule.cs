using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Keeps the secondary indexes of maps in step with their records, whichever command has changed those (rule X6).
/// </summary>
/// <remarks>
/// <para>It runs after the command has staged all its own writes, so two records can swap a unique value in one
/// transaction. Each put gets a tail with its indexed values. The difference to the record's old tail says which entries
/// end and begin.</para>
/// <para>It looks only at tails and at the command's own values, which are in memory. So it never waits for a disk, and
/// no damaged record can stop it.</para>
/// </remarks>
internal sealed class IndexRule(StagedView state)
{
    private readonly RecordValues next = new(state.Batch.Meter);

    // The old values of the current record: those in its own tail, and those in its fill keys.
    private readonly List<TailValue> inTail = [];
    private readonly List<TailValue> inFillKeys = [];

    private WriteBatch Batch => state.Batch;

    /// <summary>Stages what follows for indexes from a command's writes. Returns the code of a refusal, or 0.</summary>
    public LoomErrorCode Complete()
    {
        if (!state.Catalog.HasIndexes && state.IndexedPuts.Count == 0)
        {
            return 0;
        }

        if (!state.IndexedPuts.TrueForAll(HasItsIndexes))
        {
            return LoomErrorCode.IndexNotBuilt;
        }

        Batch.BeginDerived();
        UniqueCheck? unique = null;
        for (int position = 0; position < Batch.Requested.Length; position++)
        {
            LoomErrorCode refusal = Follow(Batch.Span[position], ref unique);
            if (refusal != 0)
            {
                return refusal;
            }
        }

        return unique?.Run() ?? 0;
    }

    /// <summary>Returns whether all indexes are defined on which the writer of a put relies.</summary>
    private bool HasItsIndexes(PutOperation put)
    {
        _ = MapKeys.PartOf(put.Key.Span, out int nameLength);
        foreach (ReadOnlyMemory<byte> id in new PackedParts(put.RequiredIndexes))
        {
            state.Meter.Charge(WorkMeter.RecordBytes + nameLength);
            if (state.Catalog.Find(put.Key[..nameLength], id.Span) is not { } index)
            {
                return false;
            }

            index.Entries!.WasRequired = true;
        }

        return true;
    }

    private LoomErrorCode Follow(Change change, ref UniqueCheck? unique)
    {
        MapPart part = MapKeys.PartOf(change.Key.Span, out int nameLength);
        CatalogIndex[] indexes = part is MapPart.Record or MapPart.Fill
            ? state.Catalog.Of(change.Key[..nameLength])
            : [];
        if (indexes.Length == 0 || !Batch.IsLastOfItsKey(change))
        {
            return 0;
        }

        state.Meter.Charge((long)WorkMeter.VisitBytes * indexes.Length);
        if (part == MapPart.Fill)
        {
            return MayWriteFillKey(change, indexes) ? 0 : LoomErrorCode.OutdatedMap;
        }

        return Array.TrueForAll(indexes, static index => index.IsDropped) ? 0 : Update(change, indexes, ref unique);
    }

    /// <summary>A caller may only delete a fill key, and only with its record, as the delete of a whole map does.</summary>
    private bool MayWriteFillKey(Change change, CatalogIndex[] indexes)
    {
        if (Array.Find(indexes, one => one.FillKeys.Contains(change.Key.Span)) is not { } index)
        {
            return true;
        }

        byte[] record = index.Map.Record(index.Map.IdOfFillKey(change.Key).Span);
        return change.IsTombstone && (index.IsDropped || Batch.TryFind(record, out _));
    }

    private LoomErrorCode Update(Change record, CatalogIndex[] indexes, ref UniqueCheck? unique)
    {
        ReadOnlyMemory<byte> id = indexes[0].Map.IdOf(record.Key);
        next.Values.Clear();
        if (!record.IsTombstone)
        {
            LoomErrorCode refusal = next.Compute(indexes, id, record.Value);
            if (refusal != 0)
            {
                return refusal;
            }

            Batch.SetTail(record.At.Sub, TailValue.Write(next.Values));
        }

        EndOldEntries(record.Key, id, indexes);
        foreach (TailValue value in next.Values)
        {
            if (inTail.BinarySearch(value) >= 0)
            {
                continue;
            }

            EntryChange entry = new(indexes.InSlot(value.Slot)!, value.Value, id);
            Batch.Indexes.Add(entry);
            if (entry.Index.Definition.IsUnique && inFillKeys.BinarySearch(value) < 0)
            {
                unique ??= new(state);
                unique.Claim(entry, record.Key, isDefault: next.OnlyDefaults.Contains(value.Slot));
            }
        }

        return 0;
    }

    /// <summary>Ends the entries that a record's new version does not continue, and deletes the record's fill keys.</summary>
    private void EndOldEntries(ReadOnlyMemory<byte> record, ReadOnlyMemory<byte> id, CatalogIndex[] indexes)
    {
        inTail.Clear();
        inFillKeys.Clear();
        (long revision, byte[] tail) = state.FindBefore(record.Span);
        indexes.ReadTail(tail, revision, inTail);
        foreach (CatalogIndex index in indexes)
        {
            // The fill key of a dropped index goes too, so that no erase can leave a value of the old version behind.
            if (revision > 0 && revision <= index.DefinedAt)
            {
                byte[] fillKey = index.FillKey(id.Span);
                (long filledAt, byte[] values) = state.FindBefore(fillKey);
                indexes.ReadTail(values, filledAt, inFillKeys);
                _ = state.Delete(KeyRange.Single(fillKey));
            }
        }

        foreach (TailValue value in inTail)
        {
            if (next.Values.BinarySearch(value) < 0)
            {
                End(value);
            }
        }

        foreach (TailValue value in inFillKeys)
        {
            End(value);
        }

        void End(TailValue value) => Batch.Indexes.End(new(indexes.InSlot(value.Slot)!, value.Value, id));
    }
}
