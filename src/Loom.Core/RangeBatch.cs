namespace Loom;

/// <summary>Reads several ranges at one revision. Through a client that is one request, if they fit into one.</summary>
internal static class RangeBatch
{
    /// <param name="store">The store.</param>
    /// <param name="queries">The largest <see cref="RangeQuery.MaxBytes"/> also limits each request.</param>
    /// <param name="consistency">Of the first request. With a read lease, its scope must have the keys of all queries.</param>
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
            Transaction all = new([], [.. queries.Select(query => new RangeOperation(query))], [])
            {
                MaxBytes = queries.Max(query => query.MaxBytes),
            };
            return
            [
                .. (await store.TransactAsync(all, consistency, ct).ConfigureAwait(false)).Results.Cast<RangeResult>(),
            ];
        }
        catch (LoomException refusal)
            when (refusal.Code is LoomErrorCode.TooManyOperations or LoomErrorCode.ResponseTooLarge)
        {
            // The server's settings allow less than this.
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
}
