using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>
/// Makes an index agree with the records. Each entry is mended under the condition that its record has not changed, so
/// writers need not stop.
/// </summary>
internal sealed class IndexRepair<TKey, TValue>(MapLayout<TKey, TValue> map, IndexLayout<TValue> index, Writer writer)
{
    /// <summary>Writes that are under way together share a flush.</summary>
    private const int AtOnce = 32;

    private const int FirstStep = 256;

    private long mended;

    public async ValueTask<long> RunAsync(CancellationToken ct)
    {
        await writer.Store.ReadBarrierAsync(ct).ConfigureAwait(false);

        // Stale entries go first: one of them may hold a unique value that a record needs.
        await MendAllAsync(index.Prefix, DeleteIfStale, ct).ConfigureAwait(false);
        await MendAllAsync(map.RecordPrefix, AddIfMissing, ct).ConfigureAwait(false);
        return mended;
    }

    private Task MendAllAsync(string prefix, Func<KeyValue, Transaction?> plan, CancellationToken ct) =>
        Parallel.ForEachAsync(
            Scan.Pairs(new Reader(writer.Store), KeyText.Prefix(prefix), 0, isDescending: false, FirstStep),
            new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = ct },
            async (pair, token) =>
            {
                using Attempts attempts = new(writer.Store, map.Timeout, token);
                while (plan(pair) is { } write)
                {
                    if ((await writer.TransactAsync(write, token).ConfigureAwait(false)).Succeeded)
                    {
                        Interlocked.Increment(ref mended);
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
        return seen.Revision != 0 && index.EntryOfStored(id, seen.Value!) == KeyText.Of(entry.Key)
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
        if (seen.Revision != 0 && index.EntryOf(id, seen.Value!) is { } entry)
        {
            seen.Claim(index, entry, seen.Lease, conditions, operations);
        }

        return operations.Count == 0 ? null : new Transaction(conditions, operations, []);
    }
}
