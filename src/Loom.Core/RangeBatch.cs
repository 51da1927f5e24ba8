namespace Loom;

/// <summary>Reads several ranges at one revision. Through a client that is one request, if they fit into one.</summary>
internal static class RangeBatch
{
    /// <summary>
    /// Returns one result for each query. If the server refuses the request as too large, the queries are split into
    /// halves that read the same revision.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="queries">The ranges to read. Their largest <see cref="RangeQuery.MaxBytes"/> also limits each
    /// request.</param>
    /// <param name="consistency">How fresh the first request must be. With a read lease, its scope must cover the keys
    /// of all queries.</param>
    /// <param name="ct">Stops the reading.</param>
    public static async ValueTask<RangeResult[]> ReadAsync(
        ILoomStore store,
        RangeQuery[] queries,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        if (queries is [{ } only])
        {
            return [await store.RangeAsync(only, consistency, ct).ConfigureAwait(false)];
        }

        if (queries.Length == 0)
        {
            return [];
        }

        try
        {
            return await InOneRequestAsync(store, queries, queries.Max(query => query.MaxBytes), consistency, ct)
                .ConfigureAwait(false);
        }
        catch (LoomException refusal)
            when (refusal.Code is LoomErrorCode.TooManyOperations or LoomErrorCode.ResponseTooLarge)
        {
            // The server's settings do not allow such a large request or response, so read it in two halves.
            int half = queries.Length / 2;
            RangeResult[] first = await ReadAsync(store, queries[..half], consistency, ct).ConfigureAwait(false);
            RangeQuery[] rest =
            [
                .. queries[half..]
                    .Select(query => query.Revision.Number > 0 ? query : query with { Revision = first[0].Revision }),
            ];
            return [.. first, .. await ReadAsync(store, rest, ReadConsistency.Local, ct).ConfigureAwait(false)];
        }
    }

    /// <summary>Returns one result for each query, and fails if the request or its response is too large.</summary>
    public static async ValueTask<RangeResult[]> InOneRequestAsync(
        ILoomStore store,
        RangeQuery[] queries,
        long maxBytes,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        Transaction all = new([], Array.ConvertAll(queries, Operation (query) => new RangeOperation(query)), [])
        {
            MaxBytes = maxBytes,
        };
        TransactionResult read = await store.TransactAsync(all, consistency, ct).ConfigureAwait(false);
        return [.. read.Results.Cast<RangeResult>()];
    }
}
