using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Lets the writes of one run that must read first share their requests. These writes run one after the other, so through
/// a client a hundred inserts would otherwise wait for a hundred round trips.
/// </summary>
/// <remarks>
/// A write announces the keys that it expects to read. When one write has to ask the store, its request also fetches the
/// keys of the writes that wait behind it. That is only a cache of one revision: a key gets its condition, and its own
/// writes, when a write really reads it. So a wrong announcement costs time, and changes no result.
/// </remarks>
/// <param name="run">The reads of the run, whose lock also guards this object.</param>
internal sealed class WritePrefetch(TransactionReads run)
{
    /// <summary>The number of keys at which a request takes no further write.</summary>
    private const int MaxKeys = 1000;

    /// <summary>The max size of a response, and so of the cache, which holds only the last one.</summary>
    private const int MaxBytes = 4 << 20;

    private readonly Queue<(int Place, Func<IEnumerable<byte[]>> Keys)> announced = [];
    private readonly Dictionary<KeyRange, RangeResult> fetched = [];
    private Revision fetchedAt;

    // The position of the last write whose keys were fetched.
    private int lastPlace = -1;
    private int maxKeys = MaxKeys;

    /// <summary>Notes what the write at a position will read. Call it under the run's lock, in the order of the writes.</summary>
    /// <param name="place">The position of the write.</param>
    /// <param name="keys">Returns the keys. It runs when a request is built, because earlier writes may by then have
    /// learned that no read is needed.</param>
    public void Announce(int place, Func<IEnumerable<byte[]>> keys) => announced.Enqueue((place, keys));

    /// <summary>Serves a read of the write at a position, from the cache or by a request that also fills the cache.</summary>
    /// <returns>One result for each query, or null if the caller must send its queries alone.</returns>
    public async ValueTask<RangeResult[]?> TryReadAsync(RangeQuery[] queries, int place, CancellationToken ct)
    {
        if (queries.Length == 0 || !Array.TrueForAll(queries, query => IsGet(query, queries[0].Revision)))
        {
            return null;
        }

        while (true)
        {
            RangeQuery[] all;
            int through;
            lock (run.Gate)
            {
                // The cache stays as long as a write that it was filled for has not run.
                if (Recall(queries) is var known && (known is not null || place <= lastPlace))
                {
                    return known;
                }

                (all, through) = Widen(queries, place);
            }

            if (all.Length == queries.Length)
            {
                return null;
            }

            try
            {
                RangeResult[] results = await RangeBatch
                    .InOneRequestAsync(run.Store, all, MaxBytes, ReadConsistency.Local, ct)
                    .ConfigureAwait(false);
                Keep(all, results, through);
                return results[..queries.Length];
            }
            catch (LoomException refusal) when (MayBeOfOtherKeys(refusal))
            {
                // This ends with a request for the write's own keys, so each write fails only with its own error.
                lock (run.Gate)
                {
                    maxKeys = Math.Min(maxKeys, all.Length) / 4;
                }
            }
        }
    }

    private static bool IsGet(RangeQuery query, Revision at) =>
        query is { Range.IsSingle: true, Source: RangeSource.Keys, Scan: null }
        && query is { KeysOnly: false, CountOnly: false, IsFiltered: false }
        && query.Revision == at;

    /// <summary>Returns whether a smaller request may succeed, as after a refusal for its size, or for the rights to one key.</summary>
    private static bool MayBeOfOtherKeys(LoomException refusal) =>
        refusal is { Code: LoomErrorCode.Overloaded } or { IsTransient: false, Code: not LoomErrorCode.Compacted };

    private RangeResult[]? Recall(RangeQuery[] queries) =>
        queries[0].Revision == fetchedAt && Array.TrueForAll(queries, query => fetched.ContainsKey(query.Range))
            ? Array.ConvertAll(queries, query => fetched[query.Range])
            : null;

    /// <summary>Adds the keys of this write and of the next ones to its queries, and returns the position of the last.</summary>
    private (RangeQuery[] All, int Through) Widen(RangeQuery[] queries, int place)
    {
        while (announced.TryPeek(out (int Place, Func<IEnumerable<byte[]>> Keys) first) && first.Place < place)
        {
            announced.Dequeue();
        }

        List<RangeQuery> all = [.. queries];
        HashSet<KeyRange> asked = [.. queries.Select(query => query.Range)];
        int through = place;
        foreach ((int next, Func<IEnumerable<byte[]>> keys) in announced.TakeWhile(_ => all.Count < maxKeys))
        {
            through = next;
            foreach (KeyRange key in keys().Select(key => KeyRange.Single(key)))
            {
                if (run.Set.Recall(key) is null && asked.Add(key))
                {
                    all.Add(new(key) { Revision = queries[0].Revision });
                }
            }
        }

        return ([.. all], through);
    }

    private void Keep(RangeQuery[] all, RangeResult[] results, int through)
    {
        lock (run.Gate)
        {
            fetched.Clear();
            fetchedAt = all[0].Revision.Number > 0 ? all[0].Revision : results[0].Revision;
            lastPlace = through;
            for (int i = 0; i < all.Length; i++)
            {
                fetched[all[i].Range] = results[i];
            }
        }
    }
}
