using System.Runtime.ExceptionServices;
using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>
/// A record of a map as this replica has it, and the changes of its indexes that a new value needs. Each plan has the
/// condition that the record is still as it was seen.
/// </summary>
internal sealed class SeenRecord<TKey, TValue>
{
    /// <summary>A write may delete so many entries and put as many, beside the reads of a transaction.</summary>
    private const int MaxEntries = 40;

    private readonly MapLayout<TKey, TValue> map;
    private readonly Reader reader;
    private readonly string id;
    private readonly IReadOnlyList<IndexLayout<TValue>> indexes;
    private readonly KeyValue? pair;
    private readonly TValue? value;
    private readonly ExceptionDispatchInfo? unreadable;
    private readonly string[][] entries;

    public SeenRecord(MapLayout<TKey, TValue> map, Reader reader, string id)
    {
        (this.map, this.reader, this.id) = (map, reader, id);
        indexes = map.IndexesForWrite();
        pair = reader.Get(map.KeyOf(id));
        try
        {
            value = map.ReadNewest(reader, id, ref pair);
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.UnreadableRecord)
        {
            // A put or delete must be able to replace it. Its entries are not known, and stay until a rebuild.
            // A record of a higher version has another code, and stops every write.
            unreadable = ExceptionDispatchInfo.Capture(exception);
        }

        // Now, because the caller's function may change the value in place.
        entries = [.. indexes.Select(index => IsReadable ? index.EntriesOfStored(id, value!) : [])];
    }

    /// <summary>The revision of the record; 0: it is missing.</summary>
    public long Revision => pair?.ModRevision.Number ?? 0;

    public long Lease => pair?.Lease ?? 0;

    public bool IsReadable => pair is not null && unreadable is null;

    public Compare Unchanged => ModRevision(map.KeyOf(id)) == Revision;

    /// <summary>The value; the default of the type if the record is missing.</summary>
    public TValue? Value
    {
        get
        {
            unreadable?.Throw();
            return value;
        }
    }

    /// <summary>Gives the record this value and lease.</summary>
    /// <exception cref="LoomException">UniqueViolation or OutdatedMap, by what this replica has.</exception>
    public RecordPlan Put(TValue next, byte[] bytes, long lease) =>
        Plan([.. indexes.Select(index => index.EntriesOf(id, next))], bytes, lease);

    public RecordPlan Delete() => Plan([.. indexes.Select(_ => Array.Empty<string>())], null, 0);

    /// <summary>A record with more entries could not be deleted in one transaction.</summary>
    public void RequireFewEntries() => RequireFew(entries);

    /// <summary>Puts what the function returns and keeps the lease, or deletes the record if it returns null.</summary>
    public RecordPlan Update(Func<TValue?, TValue?> update, out TValue? next)
    {
        next = update(Value);
        return next is null ? Delete() : Put(next, map.Write(next), Lease);
    }

    /// <summary>Adds the put of an entry, unless it is there as it should be.</summary>
    public void Claim(
        IndexLayout<TValue> index,
        string entry,
        long lease,
        List<Compare> conditions,
        List<Operation> operations
    )
    {
        byte[] key = KeyText.Bytes(entry);
        KeyValue? present = reader.Get(key);
        if (index.IsUnique && present is not null && KeyText.Of(present.Value) is var owner && owner != id)
        {
            throw TypedErrors.Taken(index.Name, map.RecordPrefix + id, map.RecordPrefix + owner);
        }

        // An entry that this write relies on must be there at the end: a rebuild may delete one that is stale now.
        if (index.IsUnique || present is not null)
        {
            conditions.Add(ModRevision(key) == (present?.ModRevision.Number ?? 0));
        }

        if (present is null || present.Lease != lease)
        {
            operations.Add(new PutOperation(key, KeyText.Bytes(id)) { Lease = lease });
        }
    }

    private void RequireFew(string[][] all)
    {
        if (all.Sum(some => some.Length) is > MaxEntries and var count)
        {
            throw TypedErrors.TooManyEntries(map.RecordPrefix + id, count, MaxEntries);
        }
    }

    private RecordPlan Plan(string[][] next, byte[]? bytes, long lease)
    {
        RequireFew(next);
        Transaction defined = new SeenDefinition<TKey, TValue>(map, reader).ForWrite();
        List<Compare> conditions = [Unchanged, .. defined.Compares];
        List<Operation> operations = [.. defined.Success];
        for (int i = 0; i < indexes.Count; i++)
        {
            foreach (string old in entries[i].Except(next[i]))
            {
                Release(indexes[i], old, operations);
            }

            foreach (string entry in next[i])
            {
                Claim(indexes[i], entry, lease, conditions, operations);
            }
        }

        return new RecordPlan(new Transaction(conditions, operations, []), bytes, lease, Revision != 0);
    }

    /// <summary>Deletes an entry unless another record owns it. A transaction reads that, so its later reads know.</summary>
    private void Release(IndexLayout<TValue> index, string entry, List<Operation> operations)
    {
        if (reader.Transaction is null || !index.IsUnique)
        {
            operations.Add(index.Delete(entry, id));
        }
        else if (reader.Get(KeyText.Bytes(entry)) is { } present && KeyText.Of(present.Value) == id)
        {
            operations.Add(new DeleteOperation(KeyRange.Single(entry)));
        }
    }
}

/// <summary>A write of one record of a map.</summary>
/// <param name="Rest">Its conditions, and its operations on indexes.</param>
/// <param name="Value">The new value; null: the record is deleted.</param>
/// <param name="Lease">The lease of the record; 0: none.</param>
/// <param name="Existed">The record is there if the conditions hold.</param>
internal sealed record RecordPlan(Transaction Rest, byte[]? Value, long Lease, bool Existed)
{
    /// <summary>A write that needs no look at the old record, if the map has neither an index nor a version.</summary>
    public static RecordPlan Blind(byte[] checkedKey, byte[]? value, long lease) =>
        new(new Transaction([Missing(checkedKey)], [], []), value, lease, Existed: false);

    /// <summary>The whole write, for a value without chunks. The old value may have had some.</summary>
    public Transaction Whole(byte[] key, Chunks chunks) =>
        Rest with
        {
            Success =
            [
                .. Rest.Success,
                Value is null
                    ? new DeleteOperation(KeyRange.Single(key))
                    : new PutOperation(key, Value) { Lease = Lease },
                new DeleteOperation(chunks.All),
            ],
        };
}
