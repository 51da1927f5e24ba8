using System.Runtime.ExceptionServices;
using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>
/// A record of a map as this replica has it, and the changes of its indexes that a new value needs. Each plan has the
/// condition that the record is still as it was seen.
/// </summary>
internal sealed class SeenRecord<TKey, TValue>
{
    private readonly MapLayout<TKey, TValue> map;
    private readonly Reader reader;
    private readonly string id;
    private readonly IReadOnlyList<IndexLayout<TValue>> indexes;
    private readonly KeyValue? pair;
    private readonly TValue? value;
    private readonly ExceptionDispatchInfo? unreadable;
    private readonly string?[] entries;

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
            unreadable = ExceptionDispatchInfo.Capture(exception);
        }

        // Now, because the caller's function may change the value in place.
        entries = [.. indexes.Select(index => IsReadable ? index.EntryOfStored(id, value!) : null)];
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
    /// <exception cref="LoomException">UniqueViolation, by what this replica has.</exception>
    public RecordPlan Put(TValue next, byte[] bytes, long lease)
    {
        List<Compare> conditions = [Unchanged];
        List<Operation> operations = [];
        for (int i = 0; i < indexes.Count; i++)
        {
            string? entry = indexes[i].EntryOf(id, next);
            if (entries[i] is { } old && old != entry)
            {
                Release(indexes[i], old, operations);
            }

            if (entry is not null)
            {
                Claim(indexes[i], entry, lease, conditions, operations);
            }
        }

        return new RecordPlan(new Transaction(conditions, operations, []), bytes, lease, Revision != 0);
    }

    public RecordPlan Delete()
    {
        List<Operation> operations = [];
        for (int i = 0; i < indexes.Count; i++)
        {
            if (entries[i] is { } old)
            {
                Release(indexes[i], old, operations);
            }
        }

        return new RecordPlan(new Transaction([Unchanged], operations, []), null, 0, Revision != 0);
    }

    /// <summary>Puts what the function returns and keeps the lease, or deletes the record if it returns null.</summary>
    public RecordPlan Update(Func<TValue?, TValue?> update, out TValue? next)
    {
        next = update(Value);
        return next is null ? Delete() : Put(next, map.Serializer.Write(next), Lease);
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
    private static readonly Transaction Nothing = new([], [], []);

    /// <summary>A write that needs no look at the old record, because the map has no index.</summary>
    public static RecordPlan Blind(byte[]? value, long lease) => new(Nothing, value, lease, Existed: false);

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
