using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>Where typed reads go: to the store, or through a transaction on it.</summary>
/// <param name="Store">The store.</param>
/// <param name="Transaction">If it is null, the store itself finds out whether the function of a transaction is the caller.</param>
/// <param name="At">For the reads of a write in a transaction: the place of that write.</param>
internal readonly record struct Reader(ILoomStore Store, TransactionReads? Transaction = null, ReadPosition? At = null)
{
    /// <summary>The transaction as its function has it, if this reader came from there.</summary>
    public LoomTransaction? Owner { get; init; }

    /// <summary>Inside a transaction, a reader that sees the writes made so far, and no later ones.</summary>
    public Reader Pinned() =>
        (Transaction ?? TransactionReads.Current) is { } run
            ? this with
            {
                Transaction = run,
                At = At ?? run.Begin(Store),
            }
            : this;

    /// <summary>
    /// For the next page in a transaction: a pinned reader that sees the same own writes as the page that gave the cursor. So a
    /// loop over pages never meets a record again that it has moved.
    /// </summary>
    public Reader AsAt(string? cursor) =>
        cursor is not null && Transaction?.Cursors.GetValueOrDefault(cursor) is { } first
            ? this with
            {
                At = first,
            }
            : this;

    /// <summary>Remembers for <see cref="AsAt"/> which own writes this pinned reader sees, and returns the cursor.</summary>
    public string Note(string cursor)
    {
        Transaction?.Cursors[cursor] = At!;
        return cursor;
    }

    /// <summary>A pinned reader that sees only what is stored.</summary>
    public Reader BeforeOwnWrites() => At is null ? this : this with { At = At with { Count = 0 } };

    /// <summary>The writes to a range that a pinned reader sees at a revision. Call it after a read, which has waited for them.</summary>
    public Operation[] OwnWritesAt(KeyRange range, Revision at)
    {
        if (Transaction is not { } run || at.Number != run.Revision)
        {
            return [];
        }

        lock (run.Gate)
        {
            return OwnWrites.Within(range, At!);
        }
    }

    /// <summary>Reads the replica in this process.</summary>
    /// <exception cref="InvalidOperationException">The store is a client.</exception>
    public KeyValue? GetNow(ReadOnlyMemory<byte> key) =>
        Store is not ILoomLocalStore local ? throw TypedErrors.NoReplica()
        : Transaction is { } run ? FirstOf(run.RangeNow(local, KeyRange.Single(key)))
        : local.Get(key);

    /// <summary>A transaction ignores the consistency: its commit finds a stale read out.</summary>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency consistency, CancellationToken ct) =>
        Transaction is null ? Store.GetAsync(key, consistency, ct) : GetAsync(key);

    /// <summary>For a transaction, which has its own consistency and token.</summary>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key) => Transaction!.GetAsync(Store, key, At);

    /// <summary>
    /// Reads a key for a caller that shows only its value to the function. Unlike other reads, it may see what an earlier
    /// transaction of the same group has written, which has no revision yet (X4).
    /// </summary>
    public ValueTask<KeyValue?> GetValueAsync(ReadOnlyMemory<byte> key) => Transaction!.GetValueAsync(Store, key, At);

    /// <inheritdoc cref="GetValueAsync(ReadOnlyMemory{byte})"/>
    public ValueTask<KeyValue?> GetValueAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken ct
    ) =>
        (Transaction ?? TransactionReads.Current) is { FollowsOthers: true } run
            ? run.GetValueAsync(Store, key, At)
            : GetAsync(key, consistency, ct);

    /// <inheritdoc cref="GetValueAsync(ReadOnlyMemory{byte})"/>
    public KeyValue? GetValueNow(ReadOnlyMemory<byte> key) =>
        Store is ILoomLocalStore local && (Transaction ?? TransactionReads.Current) is { FollowsOthers: true } run
            ? run.GetValueNow(local, key)
            : GetNow(key);

    /// <inheritdoc cref="GetAsync(ReadOnlyMemory{byte}, ReadConsistency, CancellationToken)"/>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query, ReadConsistency consistency, CancellationToken ct) =>
        Transaction is { } run ? run.RangeAsync(Store, query, At) : Store.RangeAsync(query, consistency, ct);

    /// <inheritdoc cref="RangeBatch.ReadAsync"/>
    public ValueTask<RangeResult[]> RangesAsync(
        RangeQuery[] queries,
        ReadConsistency consistency,
        CancellationToken ct
    ) =>
        Transaction is { } run
            ? run.RangesAsync(Store, queries, At)
            : RangeBatch.ReadAsync(Store, queries, consistency, ct);

    /// <summary>The pair of each key, or null, at a revision that this store has (0: that of the transaction).</summary>
    public async ValueTask<KeyValue?[]> GetManyAsync(
        IEnumerable<byte[]> keys,
        Revision at = default,
        CancellationToken ct = default
    )
    {
        RangeQuery[] queries = [.. keys.Select(key => new RangeQuery(KeyRange.Single(key)) { Revision = at })];
        return Array.ConvertAll(await RangesAsync(queries, ReadConsistency.Local, ct).ConfigureAwait(false), FirstOf);
    }

    /// <summary>
    /// As <see cref="GetManyAsync"/>, but it ends early, after at least one key, if the values do not fit into a step of
    /// <see cref="Scan"/>. A transaction reads them all.
    /// </summary>
    public async ValueTask<KeyValue?[]> GetFirstAsync(byte[][] keys, Revision at, CancellationToken ct)
    {
        if (Transaction is not null)
        {
            return await GetManyAsync(keys, at, ct).ConfigureAwait(false);
        }

        RangeQuery[] queries = Array.ConvertAll(keys, key => new RangeQuery(KeyRange.Single(key)) { Revision = at });
        return Array.ConvertAll(
            await RangeBatch.ReadFirstAsync(Store, queries, Scan.MaxStepBytes, ct).ConfigureAwait(false),
            FirstOf
        );
    }

    /// <summary>Whether a range has a key, in a transaction.</summary>
    public async ValueTask<bool> HasAnyAsync(KeyRange range) =>
        FirstOf(
            await Transaction!.RangeAsync(Store, new(range) { Limit = 1, KeysOnly = true }, At).ConfigureAwait(false)
        )
            is not null;

    private static KeyValue? FirstOf(RangeResult read) => read.KeyValues is [{ } pair, ..] ? pair : null;
}
