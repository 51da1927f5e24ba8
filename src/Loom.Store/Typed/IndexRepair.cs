using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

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

    public async ValueTask<long> RunAsync(CancellationToken ct)
    {
        MapWriter<TKey, TValue> writes = new(map, writer);
        await writes.DefineAsync(Begin, ct).ConfigureAwait(false);

        // Stale entries go first: one of them may hold a unique value that a record needs.
        await MendAllAsync(index.Prefix, DeleteIfStale, ct).ConfigureAwait(false);
        await MendAllAsync(map.RecordPrefix, AddIfMissing, ct).ConfigureAwait(false);
        await writes.DefineAsync(Finish, ct).ConfigureAwait(false);
        return mended;
    }

    private Transaction? Begin(SeenDefinition<TKey, TValue> seen)
    {
        seen.RequireAllIndexes();
        StoredIndex? stored = seen.Value.Find(index.Name);
        build = stored?.Build ?? seen.Revision + 1;
        return stored is null || seen.Revision == 0 ? seen.Save(seen.Value.With(index.Stored(build))) : null;
    }

    private Transaction? Finish(SeenDefinition<TKey, TValue> seen) =>
        RequireSameIndex(seen).Build == 0 ? null : seen.Save(seen.Value.With(index.Stored(0)));

    /// <summary>A drop deletes the entries that this run has written, even if another run then stores the index again.</summary>
    private StoredIndex RequireSameIndex(SeenDefinition<TKey, TValue> seen) =>
        seen.Value.Find(index.Name) is { } stored && (stored == index.Stored(build) || stored == index.Stored(0))
            ? stored
            : throw TypedErrors.Dropped(map.Name, index.Name);

    private Task MendAllAsync(string prefix, Func<KeyValue, Transaction?> plan, CancellationToken ct) =>
        Parallel.ForEachAsync(
            Scan.Pairs(new Reader(writer.Store), KeyText.Prefix(prefix), 0, isDescending: false, FirstStep),
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = ct },
            async (pair, token) =>
            {
                using Attempts attempts = new(writer.Store, map.Timeout, token);
                while (plan(pair) is { } write)
                {
                    SeenDefinition<TKey, TValue> seen = new(map, new Reader(writer.Store));
                    RequireSameIndex(seen);
                    Transaction guarded = write with { Compares = [.. write.Compares, seen.Unchanged] };
                    if ((await writer.TransactAsync(guarded, token).ConfigureAwait(false)).Succeeded)
                    {
                        Interlocked.Add(ref mended, write.Success.Count);
                        return;
                    }

                    await attempts.LoseAsync(KeyText.Of(pair.Key)).ConfigureAwait(false);
                }
            }
        );

    private Transaction? DeleteIfStale(KeyValue scanned)
    {
        if (writer.Store.GetNow(scanned.Key) is not { } entry)
        {
            return null;
        }

        string id = KeyText.Of(entry.Value);
        SeenRecord<TKey, TValue> seen = new(map, new Reader(writer.Store), id);
        return seen.Revision != 0 && index.EntriesOfStored(id, seen.Value!).Contains(KeyText.Of(entry.Key))
            ? null
            : new Transaction(
                [seen.Unchanged, ModRevision(entry.Key) == entry.ModRevision],
                [new DeleteOperation(KeyRange.Single(entry.Key))],
                []
            );
    }

    private Transaction? AddIfMissing(KeyValue record)
    {
        string id = map.IdOf(record);
        SeenRecord<TKey, TValue> seen = new(map, new Reader(writer.Store), id);
        List<Compare> conditions = [seen.Unchanged];
        List<Operation> operations = [];
        seen.RequireFewEntries();
        foreach (string entry in seen.Revision == 0 ? [] : index.EntriesOf(id, seen.Value!))
        {
            seen.Claim(index, entry, seen.Lease, conditions, operations);
        }

        return operations.Count == 0 ? null : new Transaction(conditions, operations, []);
    }
}
