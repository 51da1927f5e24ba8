using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Sends the reads of records and queries to the store, or through a transaction on it. So the same code serves inside
/// and outside of a transaction's function.
/// </summary>
/// <param name="Store">The store.</param>
/// <param name="Transaction">The run of the transaction. If it is null, the store itself finds out whether a
/// transaction's function is the caller.</param>
/// <param name="At">The position that decides which of the transaction's own writes the reads see. If it is null, they
/// see all writes made so far.</param>
internal readonly record struct Reader(ILoomStore Store, TransactionReads? Transaction = null, ReadPosition? At = null)
{
    /// <summary>The transaction object that this reader came from, or null.</summary>
    public LoomTransaction? Owner { get; init; }

    /// <summary>
    /// Returns a reader that sees the writes that the transaction has made so far, and no later ones. Outside of a
    /// transaction, it returns this reader.
    /// </summary>
    public Reader Pinned() =>
        (Transaction ?? TransactionReads.Current) is { } run
            ? this with
            {
                Transaction = run,
                At = At ?? run.Begin(Store),
            }
            : this;

    /// <summary>
    /// Returns the reader for the page after <paramref name="cursor"/> in a transaction. It sees the same writes of
    /// that transaction as the page that returned the cursor, so a loop over pages never meets a record again that it
    /// has moved.
    /// </summary>
    public Reader AsAt(string? cursor) =>
        cursor is not null && Transaction?.Cursors.GetValueOrDefault(cursor) is { } first
            ? this with
            {
                At = first,
            }
            : this;

    /// <summary>
    /// Remembers for a paging cursor which of the transaction's own writes this reader sees, so that the next page sees
    /// the same (<see cref="AsAt"/>). Returns the cursor.
    /// </summary>
    public string Note(string cursor)
    {
        Transaction?.Cursors[cursor] = At!;
        return cursor;
    }

    /// <summary>
    /// Returns a copy of this reader that sees only what is stored, and none of its transaction's own writes. Call it
    /// on a reader from <c>Pinned</c>.
    /// </summary>
    public Reader BeforeOwnWrites() => At is null ? this : this with { At = At with { Count = 0 } };

    /// <summary>
    /// Returns a copy of this reader whose reads its transaction does not note (<see cref="ReadPosition.IsUnprotected"/>).
    /// Call it on a reader from <c>Pinned</c>.
    /// </summary>
    public Reader Unprotected() => At is null ? this : this with { At = At with { IsUnprotected = true } };

    /// <summary>Returns a pinned reader for a query, which reads more keys than it returns (<see cref="ReadPosition.HidesKeys"/>).</summary>
    public Reader ForQuery()
    {
        Reader pinned = Pinned();
        return pinned.At is { } at ? pinned with { At = at with { HidesKeys = true } } : pinned;
    }

    /// <summary>
    /// Returns the entries of an index after the uncommitted writes that this reader sees: those of its commit group, and
    /// its transaction's own. It adds none if <paramref name="at"/> is not the transaction's revision. The reader must
    /// come from <c>Pinned</c>. Call this after a read, because a read waits until those writes are known.
    /// </summary>
    public WrittenEntries AddOwnWrites(WrittenEntries before, Revision at)
    {
        if (Transaction is not { } run || at.Number != run.Revision)
        {
            return before;
        }

        lock (run.Gate)
        {
            return run.Writes.EntriesAfter(At!.Earlier?.Written ?? before, At.Count);
        }
    }

    /// <summary>Lets the later queries of this reader's transaction build on these entries.</summary>
    public void Keep(WrittenEntries entries)
    {
        lock (Transaction!.Gate)
        {
            Transaction.Writes.Keep(entries);
        }
    }

    /// <summary>Reads a key synchronously from the replica in this process.</summary>
    /// <exception cref="InvalidOperationException">The store is a client.</exception>
    public KeyValue? GetNow(ReadOnlyMemory<byte> key)
    {
        if (Store is not ILoomLocalStore local)
        {
            throw TypedErrors.NoReplica();
        }

        return Transaction is { } run ? FirstOf(run.RangeNow(local, KeyRange.Single(key))) : local.Get(key);
    }

    /// <summary>
    /// Reads from the store, or through the transaction. A transaction ignores <paramref name="consistency"/>, because
    /// its commit detects a stale read.
    /// </summary>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency consistency, CancellationToken ct) =>
        Transaction is null ? Store.GetAsync(key, consistency, ct) : GetAsync(key);

    /// <summary>
    /// Reads a key through the transaction, which has its own consistency and token. The reader must have a
    /// transaction.
    /// </summary>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key) => Transaction!.GetAsync(Store, key, At);

    /// <summary>
    /// Reads a key in a transaction, for a caller that passes on its value but not its revision. Unlike other reads, it
    /// may see the write of an earlier transaction that commits in the same group, which has no revision yet (rule X4).
    /// Only calls on the transaction itself use it. Code that reads through the store may not know that it runs in a
    /// transaction, and could keep such a value in a cache.
    /// </summary>
    public ValueTask<KeyValue?> GetValueAsync(ReadOnlyMemory<byte> key) => Transaction!.GetValueAsync(Store, key, At);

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

    /// <summary>
    /// Reads several keys at a revision that this store has. The default revision is that of the transaction, or else
    /// the store's newest.
    /// </summary>
    /// <returns>One element for each key, which is null if the key does not exist.</returns>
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
    /// Checks a map's classes for a read (<see cref="ShapeGuard.CheckReadAsync"/>). Through a client that may be a request, which
    /// a transaction must count among its reads, to notice a missing <c>await</c>.
    /// </summary>
    public Task CheckShapeAsync(ShapeGuard shape, bool hasRecord, CancellationToken ct = default)
    {
        Task check = shape.CheckReadAsync(Store, hasRecord, ct);
        return check.IsCompleted || At is { IsForWrite: true }
            ? check
            : TransactionReads.WatchCurrentAsync(AsReadAsync(check)).AsTask();

        static async ValueTask<bool> AsReadAsync(Task check)
        {
            await check.ConfigureAwait(false);
            return true;
        }
    }

    private static KeyValue? FirstOf(RangeResult read) => read.KeyValues is [{ } pair, ..] ? pair : null;
}
