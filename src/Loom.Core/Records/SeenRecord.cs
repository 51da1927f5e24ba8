using System.Runtime.ExceptionServices;

namespace Loom.Store.Records;

/// <summary>A record of a map as a transaction has read it, and the changes of its indexes that a new value needs.</summary>
internal sealed class SeenRecord<TKey, TValue>
{
    /// <summary>A write may delete so many entries and put as many, beside the reads of a transaction.</summary>
    private const int MaxEntries = 40;

    private const int SearchStep = 4096;

    private readonly MapLayout<TKey, TValue> map;
    private readonly Reader reader;
    private readonly string id;
    private readonly IReadOnlyList<IndexLayout<TValue>> indexes;
    private readonly KeyValue? pair;
    private readonly KeyValue? definition;
    private readonly TValue? value;
    private readonly ExceptionDispatchInfo? unreadable;

    /// <summary>For each index. Null: this process cannot tell them from the value.</summary>
    private readonly string[]?[] entries;

    public SeenRecord(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id,
        KeyValue? pair,
        KeyValue? definition,
        LoomException? loss = null
    )
    {
        (this.map, this.reader, this.id, this.pair, this.definition) = (map, reader, id, pair, definition);
        indexes = map.IndexesForWrite();
        try
        {
            value =
                pair is null ? default
                : loss is null ? map.ReadValue(id, pair)
                : throw loss;
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.UnreadableRecord || exception == loss)
        {
            // A put or delete must be able to replace it. Its entries are then searched in the indexes.
            // A record of a higher version has another code, and stops every write.
            unreadable = ExceptionDispatchInfo.Capture(exception);
        }

        // Now, because the caller's function may change the value in place.
        entries =
        [
            .. indexes.Select(index =>
                pair is null ? []
                : unreadable is null ? index.EntriesOfStored(id, value!)
                : null
            ),
        ];
    }

    /// <summary>The revision of the record; 0: it is missing.</summary>
    public long Revision => pair?.ModRevision.Number ?? 0;

    public LeaseId Lease => new LeaseId(pair?.Lease.Number ?? 0);

    /// <summary>The value; the default of the type if the record is missing.</summary>
    public TValue? Value
    {
        get
        {
            unreadable?.Throw();
            return value;
        }
    }

    /// <summary>Gives the record this value and lease, with all changes of its indexes. Null deletes the record.</summary>
    /// <exception cref="LoomException">UniqueViolation or OutdatedMap, by what the transaction has read.</exception>
    public async ValueTask<Operation> ReplaceAsync(NewRecord? next, LeaseId lease)
    {
        string[][] wanted = next?.Entries ?? [.. indexes.Select(_ => Array.Empty<string>())];
        RequireFew(wanted);
        SeenDefinition<TKey, TValue> seen = await SeenDefinition.OfAsync(map, reader, definition).ConfigureAwait(false);
        List<Operation> writes = [.. seen.ForWrite()];
        List<IndexEntry> changes = [];
        for (int i = 0; i < indexes.Count; i++)
        {
            string[] had = entries[i]
                ?? await SearchAsync(indexes[i], seen.Value.Find(indexes[i].Name)).ConfigureAwait(false);
            changes.AddRange(had.Except(wanted[i]).Select(old => new IndexEntry(indexes[i], old, IsWanted: false)));
            changes.AddRange(wanted[i].Select(entry => new IndexEntry(indexes[i], entry, IsWanted: true)));
        }

        await AddWritesAsync(changes, lease, writes).ConfigureAwait(false);
        writes.Add(map.WriteOf(id, next, lease, pair));
        return writes is [{ } only] ? only : new NestedOperation(new Transaction([], writes, []));
    }

    /// <summary>The puts of the entries that the record lacks in one index.</summary>
    public async ValueTask<List<Operation>> MissingEntriesAsync(IndexLayout<TValue> index)
    {
        // A record with more entries could not be deleted in one transaction.
        RequireFew(entries);
        List<Operation> writes = [];
        string[] wanted = Revision == 0 ? [] : index.EntriesOf(id, Value!);
        await AddWritesAsync([.. wanted.Select(entry => new IndexEntry(index, entry, IsWanted: true))], Lease, writes)
            .ConfigureAwait(false);
        return writes;
    }

    /// <summary>
    /// Finds the entries of the record in the whole index. They change only with the record, so the search needs no
    /// conditions, and other writers do not disturb it. Only a rebuild that is under way adds some by itself.
    /// </summary>
    private async ValueTask<string[]> SearchAsync(IndexLayout<TValue> index, StoredIndex? stored)
    {
        // Many records that are older than an index may make its selector throw. The rebuild cleans up after those.
        if (stored is null && unreadable is null)
        {
            return [];
        }

        TransactionReads run = reader.Transaction!;
        Reader search = reader with { At = (reader.At ?? run.Begin(reader.Store)) with { IsImplied = true } };
        RangeQuery all = new(KeyText.Prefix(index.Prefix)) { Limit = SearchStep };
        if (stored is { Build: not 0 })
        {
            run.Protect(all.Range, []);
        }

        List<string> found = [];
        byte[] owner = KeyText.Bytes(id);
        await foreach (KeyValue entry in Scan.PairsAsync(search, all, default).ConfigureAwait(false))
        {
            if (entry.Value.Span.SequenceEqual(owner))
            {
                found.Add(KeyText.Of(entry.Key));
            }
        }

        return [.. found];
    }

    /// <summary>Until an index is built, a writer that lacks it may free a unique value and leave its entry behind.</summary>
    private async ValueTask<bool> IsStaleAsync(IndexEntry entry, string owner)
    {
        if (definition is not null && MapDefinition.Of(definition).Find(entry.Index.Name) is { Build: 0 })
        {
            return false;
        }

        SeenRecord<TKey, TValue> other = await SeenRecord.ReadAsync(map, reader, owner).ConfigureAwait(false);
        return other.entries.All(some => some?.Contains(entry.Key) == false);
    }

    private void RequireFew(string[]?[] all)
    {
        if (all.Sum(some => some?.Length ?? 0) is > MaxEntries and var count)
        {
            throw TypedErrors.TooManyEntries(map.RecordPrefix + id, count, MaxEntries);
        }
    }

    /// <summary>
    /// Reads the entries together, so that the commit protects them. An entry that the write relies on must still be there
    /// then, and a rebuild may delete one that is stale now.
    /// </summary>
    private async ValueTask AddWritesAsync(List<IndexEntry> changes, LeaseId lease, List<Operation> writes)
    {
        if (changes.Count == 0)
        {
            return;
        }

        KeyValue?[] stored = await reader
            .GetManyAsync(changes.Where(one => one.IsRead).Select(one => KeyText.Bytes(one.Key)))
            .ConfigureAwait(false);
        int read = 0;
        foreach (IndexEntry entry in changes)
        {
            KeyValue? present = entry.IsRead ? stored[read++] : null;
            string owner = entry.Index.IsUnique && present is not null ? KeyText.Of(present.Value) : id;
            if (entry.IsWanted && owner != id && !await IsStaleAsync(entry, owner).ConfigureAwait(false))
            {
                throw TypedErrors.Taken(entry.Index.Name, map.RecordPrefix + id, map.RecordPrefix + owner);
            }

            if (entry.IsWanted && (owner != id || present?.Lease != lease))
            {
                writes.Add(new PutOperation(KeyText.Bytes(entry.Key), KeyText.Bytes(id)) { Lease = lease });
            }
            else if (!entry.IsWanted && owner == id)
            {
                writes.Add(new DeleteOperation(KeyRange.Single(entry.Key)));
            }
        }
    }

    /// <summary>An entry that the new value needs, or one of the old value that must go.</summary>
    private readonly record struct IndexEntry(IndexLayout<TValue> Index, string Key, bool IsWanted)
    {
        /// <summary>The record may be older than a unique index. Then its entry may belong to another record, and must stay.</summary>
        public bool IsRead => IsWanted || Index.IsUnique;
    }
}

internal static class SeenRecord
{
    /// <summary>Reads the record together with the definition of its map.</summary>
    public static async ValueTask<SeenRecord<TKey, TValue>> ReadAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        string id
    )
    {
        try
        {
            KeyValue?[] read = await reader.GetManyAsync([map.KeyOf(id), map.DefinitionKey]).ConfigureAwait(false);
            return new(map, reader, id, read[0], read[1]);
        }
        catch (LoomException loss) when (loss.Code == LoomErrorCode.Corruption)
        {
            // The value has no copy (S9). Its error advises a put or a delete, so these must work.
            RangeQuery[] queries =
            [
                new(KeyRange.Single(map.KeyOf(id))) { KeysOnly = true },
                new(KeyRange.Single(map.DefinitionKey)),
            ];
            RangeResult[] read = await reader
                .RangesAsync(queries, ReadConsistency.Local, default)
                .ConfigureAwait(false);
            return new(map, reader, id, read[0].KeyValues.SingleOrDefault(), read[1].KeyValues.SingleOrDefault(), loss);
        }
    }
}
