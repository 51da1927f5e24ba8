namespace Loom.Store.Records;

/// <summary>
/// Makes an index agree with the records. It stores the definition first, so every write from then on keeps the index.
/// Each entry is mended under the condition that its record and the definition have not changed, so writers need not stop.
/// </summary>
internal sealed class IndexRepair<TKey, TValue>(MapLayout<TKey, TValue> map, IndexLayout<TValue> index, Writer writer)
{
    /// <summary>Writes that are under way together share a flush.</summary>
    private const int AtOnce = 32;

    private const int FirstStep = 256;

    private long mended;
    private long build;

    public async Task<long> RunAsync(CancellationToken ct)
    {
        MapWriter<TKey, TValue> writes = new(map, writer);
        await writes.DefineAsync((seen, _) => new(Begin(seen)), ct).ConfigureAwait(false);

        // Stale entries go first: one of them may hold a unique value that a record needs.
        await MendAllAsync(index.Prefix, DeleteIfStaleAsync, ct).ConfigureAwait(false);
        await MendAllAsync(map.RecordPrefix, AddIfMissingAsync, ct).ConfigureAwait(false);
        await writes.DefineAsync((seen, _) => new(Finish(seen)), ct).ConfigureAwait(false);
        return mended;
    }

    private Operation[] Begin(SeenDefinition<TKey, TValue> seen)
    {
        _ = seen.KeptIndexes();
        StoredIndex? stored = seen.Value.Find(index.Name);
        build = stored?.Build ?? seen.Revision + 1;
        return stored != index.Stored(build) || seen.Revision == 0
            ? seen.Save(seen.Value.With(index.Stored(build)))
            : [];
    }

    private Operation[] Finish(SeenDefinition<TKey, TValue> seen) =>
        RequireSameIndex(seen).Build == 0 ? [] : seen.Save(seen.Value.With(index.Stored(0)));

    /// <summary>A drop deletes the entries that this run has written, even if another run then stores the index again.</summary>
    private StoredIndex RequireSameIndex(SeenDefinition<TKey, TValue> seen) =>
        seen.Value.Find(index.Name) is { } stored && (stored == index.Stored(build) || stored == index.Stored(0))
            ? stored
            : throw TypedErrors.Dropped(map.Name, index.Name);

    private Task MendAllAsync(
        string prefix,
        Func<Reader, KeyValue, ValueTask<List<Operation>>> plan,
        CancellationToken ct
    ) =>
        Parallel.ForEachAsync(
            Scan.PairsAsync(new Reader(writer.Store), new(KeyText.Prefix(prefix)) { Limit = FirstStep }, ct),
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = ct },
            (pair, token) => MendAsync(reader => plan(reader, pair), token)
        );

    /// <summary>This store has the definition that the rebuild began with, so a pair that is right needs no barrier.</summary>
    private async ValueTask MendAsync(Func<Reader, ValueTask<List<Operation>>> plan, CancellationToken ct)
    {
        List<Operation> writes = [];
        await (writer.Loop with { Timeout = map.Timeout, IsFresh = true })
            .RunAsync(MendInAsync, ct)
            .ConfigureAwait(false);
        Interlocked.Add(ref mended, writes.Count);

        async ValueTask MendInAsync(LoomTransaction t)
        {
            writes = await plan(t.Reader).ConfigureAwait(false);
            if (writes.Count > 0)
            {
                KeyValue? stored = await t.GetAsync(map.DefinitionKey).ConfigureAwait(false);
                RequireSameIndex(await SeenDefinition.OfAsync(map, t.Reader, stored).ConfigureAwait(false));
                writes.ForEach(write => t.Add(write));
            }
        }
    }

    private async ValueTask<List<Operation>> DeleteIfStaleAsync(Reader reader, KeyValue scanned)
    {
        if (await reader.GetAsync(scanned.Key).ConfigureAwait(false) is not { } entry)
        {
            return [];
        }

        string id = KeyText.Of(entry.Value);
        SeenRecord<TKey, TValue> seen = await SeenRecord.ReadAsync(map, reader, id).ConfigureAwait(false);
        return seen.Revision != 0 && index.EntriesOfStored(id, seen.Value!)?.Contains(KeyText.Of(entry.Key)) == true
            ? []
            : [new DeleteOperation(KeyRange.Single(entry.Key))];
    }

    private async ValueTask<List<Operation>> AddIfMissingAsync(Reader reader, KeyValue record)
    {
        SeenRecord<TKey, TValue> seen = await SeenRecord.ReadAsync(map, reader, map.IdOf(record)).ConfigureAwait(false);
        return await seen.MissingEntriesAsync(index).ConfigureAwait(false);
    }
}
