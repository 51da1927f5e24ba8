using System.Text;
using Loom.Store.Model;
using static Loom.LowLevel.Conditions;

namespace Loom.Store.Records;

/// <summary>
/// Builds one index for the stored records of a map, while other processes go on writing them (rule X7).
/// </summary>
/// <remarks>
/// <para>The index is defined before its build, so the store indexes each later write. The builder only has to index
/// the records that were there before.</para>
/// <list type="bullet">
/// <item>Each record is indexed under the condition that it is still the one that was read. If it is not, the write
/// that changed it has taken care of the index. So any number of builders may run at once.</item>
/// <item>The index is marked as built only when every record has its entries.</item>
/// <item>A build stops if the index was dropped meanwhile, even if it has been defined again.</item>
/// </list>
/// </remarks>
internal sealed class IndexBuilder(ILoomStore store, MapIndexes map, IndexLayout index)
{
    /// <summary>
    /// The size in bytes at which the collected index entries are sent to the store. It leaves room for the rest of the
    /// request, whose limit is 1.5 MiB by default.
    /// </summary>
    private const int MaxRequestBytes = 512 << 10;

    private MapKeys Keys => map.Keys;

    /// <summary>
    /// Makes the index agree with all records. The index must be defined. If it is built already, it is only compared
    /// with the records, and goes on serving queries until a difference is found.
    /// </summary>
    /// <returns>How many records were indexed.</returns>
    public async Task<long> BuildAsync(CancellationToken ct)
    {
        StoredIndex[] all = await map.ReadStoredAsync(new Reader(store), ct).ConfigureAwait(false);
        StoredIndex stored = Array.Find(all, one => one.Id == index.Id) ?? throw IndexErrors.Dropped(map, index);
        long indexed = 0;
        for (KeyRange? rest = Keys.Records; rest is { } range; )
        {
            IndexBatch batch = await IndexBatch.ReadAsync(store, Keys, index, range, ct).ConfigureAwait(false);

            // The entry lists of the records may still name the entries of an earlier index with this id, so a first
            // build trusts none of them.
            KeyValue[] wrong = [.. batch.Records.Where(record => !stored.IsBuilt || batch.Differs(record))];
            if (wrong.Length > 0 && stored.IsBuilt && indexed == 0)
            {
                await SetAsync(stored, [Delete(MapKeys.Built)], ct).ConfigureAwait(false);
            }

            await ReindexAsync(stored, wrong, ct).ConfigureAwait(false);
            indexed += wrong.Length;
            rest = batch.Rest;
        }

        if (!stored.IsBuilt || indexed > 0)
        {
            await SetAsync(stored, [Put(MapKeys.Built, ""), Delete(MapKeys.Problem)], ct).ConfigureAwait(false);
        }

        return indexed;
    }

    /// <summary>Indexes the records with these keys, as far as they exist and this process can read them.</summary>
    public async Task IndexAsync(IEnumerable<byte[]> records, CancellationToken ct)
    {
        KeyValue?[] found = await new Reader(store).GetManyAsync(records, default, ct).ConfigureAwait(false);
        List<(KeyValue Record, IndexValues Values)> readable = [];
        foreach (KeyValue record in found.OfType<KeyValue>())
        {
            IndexValues? values = index.TryValuesOf(record, out _);
            if (values is not null)
            {
                readable.Add((record, values));
            }
        }

        await SendAsync([], readable, ct).ConfigureAwait(false);
    }

    /// <summary>
    /// Finds the records that share a value of a unique index, and notes the result for <c>loom doctor</c>.
    /// </summary>
    /// <returns>The error that lists them, or null if there are none.</returns>
    public async Task<UniqueViolationException?> FindDuplicatesAsync(CancellationToken ct)
    {
        List<string[]> groups = await Duplicates.FindAsync(store, Keys, index.Id, ct).ConfigureAwait(false);
        UniqueViolationException? error = groups.Count == 0 ? null : IndexErrors.HasDuplicates(map, index, groups);
        await NoteAsync(MapKeys.Duplicates, error?.Text, ct).ConfigureAwait(false);
        return error;
    }

    /// <summary>
    /// Stores a note on the index, such as why its build has failed, in the key named <paramref name="state"/> beside
    /// the index's definition. It deletes that key if <paramref name="text"/> is null, and writes only if that changes
    /// something.
    /// </summary>
    public async Task NoteAsync(string state, string? text, CancellationToken ct)
    {
        KeyValue? old = await store
            .GetAsync(Keys.State(index.Id, state), ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        if ((old is null ? null : KeyText.Of(old.Value)) != text)
        {
            Transaction note = new(
                [Exists(Keys.Definition(index.Id))],
                [text is null ? Delete(state) : Put(state, text)],
                []
            );
            await store.TransactAsync(note, null, ct).ConfigureAwait(false);
        }
    }

    private PutOperation Put(string state, string text) =>
        new(Keys.State(index.Id, state), Encoding.UTF8.GetBytes(text));

    private DeleteOperation Delete(string state) => new(KeyRange.Single(Keys.State(index.Id, state)));

    /// <summary>
    /// Returns the condition that the index has not been dropped since <paramref name="stored"/> was read. A drop
    /// deletes the entries that this build has written, even if the index is then defined again.
    /// </summary>
    private Compare IsSame(StoredIndex stored) => CreateRevision(Keys.Definition(index.Id)) == stored.Created;

    private async Task SetAsync(StoredIndex stored, Operation[] writes, CancellationToken ct)
    {
        TransactionResult result = await store
            .TransactAsync(new([IsSame(stored)], writes, []), null, ct)
            .ConfigureAwait(false);
        if (!result.Succeeded)
        {
            throw IndexErrors.Dropped(map, index);
        }
    }

    private Task ReindexAsync(StoredIndex stored, KeyValue[] records, CancellationToken ct) =>
        SendAsync([IsSame(stored)], [.. records.Select(record => (record, index.ValuesOf(record)))], ct);

    private async Task SendAsync(
        Compare[] conditions,
        List<(KeyValue Record, IndexValues Values)> records,
        CancellationToken ct
    )
    {
        List<Operation> writes = [];
        long bytes = 0;
        for (int i = 0; i < records.Count; i++)
        {
            (KeyValue record, IndexValues values) = records[i];
            PutOperation put = new(record.Key, default)
            {
                IndexedValues = IndexedValues.Write(IndexedWrite.Reindex, [values]),
            };
            writes.Add(new NestedOperation(new([ModRevision(record.Key) == record.ModRevision], [put], [])));
            bytes += (2 * record.Key.Length) + put.IndexedValues.Length;
            if (bytes < MaxRequestBytes && i + 1 < records.Count)
            {
                continue;
            }

            await WriteAsync(conditions, writes, ct).ConfigureAwait(false);
            writes = [];
            bytes = 0;
        }
    }

    /// <summary>Sends the writes that index some records, in halves if their entries are too much for one.</summary>
    private async Task WriteAsync(Compare[] conditions, List<Operation> writes, CancellationToken ct)
    {
        try
        {
            TransactionResult result = await store
                .TransactAsync(new(conditions, writes, []), null, ct)
                .ConfigureAwait(false);
            if (!result.Succeeded)
            {
                throw IndexErrors.Dropped(map, index);
            }
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code) && writes.Count > 1)
        {
            await WriteAsync(conditions, writes[..(writes.Count / 2)], ct).ConfigureAwait(false);
            await WriteAsync(conditions, writes[(writes.Count / 2)..], ct).ConfigureAwait(false);
        }
    }
}
