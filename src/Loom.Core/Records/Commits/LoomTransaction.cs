using Loom.Core.Records;
using Loom.Core.Transactions;

namespace Loom;

/// <summary>
/// Reads and writes inside the function that you pass to <c>CommitAsync</c>. Reads return data at once, all from one
/// revision, and see the function's own writes. Writes are collected, and applied together when the function returns,
/// but only if nothing that it has read has changed. Otherwise the function runs again with a new transaction.
/// </summary>
/// <remarks>
/// <para>A transaction has one object for each key: a second read returns the object of the first, or the one that you
/// have put since. The commit fails with <see cref="InvalidOperationException"/> if you put a second object under one
/// key, or pass a map, query or queue of another store. If the function has written, the commit also fails if you have
/// changed an object and not put it, or if a read is still under way.</para>
/// A transaction may have 50,000 operations and 1.5 MiB by default. Its function may read 10,000 separate keys and
/// ranges, and a range or query may have any number of keys. After the function has returned, every method throws
/// <see cref="InvalidOperationException"/>. To abort the transaction, throw an exception or call <see cref="Rollback"/>.
/// </remarks>
public sealed partial class LoomTransaction
{
    private List<MapIndexes>? maps;

    internal LoomTransaction(TransactionReads reads)
    {
        Reads = reads;
        reads.Owner = this;
    }

    /// <summary>
    /// The transaction whose function has called this code, or null if there is none. An event bus or a repository uses
    /// it to write in its caller's transaction, without a parameter in each layer.
    /// </summary>
    /// <remarks>
    /// It flows across awaits, and is also set in the function of <c>UpdateAsync</c> and of a job's
    /// <c>CompleteAsync</c>. Each run of a function has a new transaction, so do not keep it in a field. A task that
    /// the function has started and not awaited keeps the ended transaction, and each call on that throws. Otherwise such a task would
    /// write by itself, even after the function has failed.
    /// </remarks>
    /// <example>
    /// <code>
    /// if (LoomTransaction.Current is { } t)
    /// {
    ///     t.Put("audit/last", "order placed");
    /// }
    /// else
    /// {
    ///     await store.PutAsync("audit/last", "order placed");
    /// }
    /// </code>
    /// </example>
    public static LoomTransaction? Current => (LoomTransaction?)TransactionReads.Inherited?.Owner;

    internal TransactionReads Reads { get; }

    /// <summary>The fence of the lock under which the transaction commits, if there is one.</summary>
    internal FencedStore? Fence { get; init; }

    /// <summary>
    /// Whether a write of this transaction depends on the current date, while the store did not know the cluster's date
    /// yet. The transaction's function then runs once more.
    /// </summary>
    internal bool LacksDate { get; set; }

    /// <inheritdoc cref="CommitLoop.AllowsRollback"/>
    internal bool AllowsRollback { get; init; }

    /// <summary>What <see cref="CommitLoop.NewTag"/> has made for this run of the function, or null.</summary>
    internal object? Tag { get; init; }

    /// <summary>
    /// The leases that the transaction's puts with a time to live need, or null if it has no such put.
    /// </summary>
    internal PendingLeases? Leases { get; private set; }

    /// <summary>The maps that the transaction writes.</summary>
    internal IReadOnlyCollection<MapIndexes> Maps => maps ?? (IReadOnlyCollection<MapIndexes>)[];

    internal Reader Reader => new(Reads.Store, Reads) { Owner = this };

    /// <summary>Stores bytes under a key when the transaction commits.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <param name="value">The value. Do not change its bytes until the commit has returned.</param>
    /// <param name="lease">A lease whose end deletes the key. By default, a key that the function has read keeps its
    /// time to live, and any other has none.</param>
    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, LeaseId lease = default)
    {
        TrackedRecord<ReadOnlyMemory<byte>> tracked = new(value, RawBytes<ReadOnlyMemory<byte>>.Instance!);
        lock (Reads.Gate)
        {
            Put(key, value, Named(lease), keep: null);
            NotePut(KeyRange.Single(key), tracked);
        }
    }

    /// <summary>Deletes a key when the transaction commits. A key that does not exist is no error.</summary>
    public void Delete(ReadOnlyMemory<byte> key) => Delete(KeyRange.Single(key));

    /// <summary>Deletes all keys of a range when the transaction commits.</summary>
    public void Delete(KeyRange range) => Add(new DeleteOperation(range));

    /// <summary>
    /// Reads a key with its bytes. The transaction commits only if the key is then unchanged, or still absent.
    /// </summary>
    /// <returns>
    /// The key and its value, or null if the key does not exist. A key that this transaction has put has no revision
    /// yet, and shows <see cref="long.MaxValue"/>. If it was put with a time to live, its lease is a placeholder that
    /// is valid only inside this transaction.
    /// </returns>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key) => Reader.GetAsync(key);

    /// <summary>
    /// Reads a range. The transaction commits only if no key of it has then changed, entered or left.
    /// </summary>
    /// <param name="query">
    /// It must be sorted by key, and have no filters by revision. With a limit, the transaction reads and protects one
    /// key more, and <see cref="RangeResult.TotalCount"/> is at most the limit plus one.
    /// </param>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return Reads.RangeAsync(Reads.Store, query);
    }

    /// <summary>
    /// Discards all writes of this transaction, so that its function can return a result, such as "sold out", and apply
    /// nothing. Call it just before the <c>return</c>, because each further read or write throws.
    /// </summary>
    /// <remarks>
    /// The result is as reliable as that of a commit. If the function has read stale data, it runs again, and that run
    /// may commit. A call in a helper method rolls back the whole transaction, including the writes of its caller.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// The function is not that of <c>CommitAsync</c>. Calls such as <c>UpdateAsync</c>, <c>SaveChangesAsync</c> and a
    /// job's <c>CompleteAsync</c> add writes of their own, and cannot report a rollback. Throw an exception there.
    /// </exception>
    /// <example>
    /// <code>
    /// bool isReserved = await store.CommitAsync(async t =>
    /// {
    ///     foreach (string key in new[] { "stock/apple", "stock/pear" })
    ///     {
    ///         if (await t.UpdateAsync&lt;int&gt;(key, count => count - 1) &lt; 0)
    ///         {
    ///             t.Rollback();
    ///             return false;
    ///         }
    ///     }
    ///
    ///     return true;
    /// });
    /// </code>
    /// </example>
    public void Rollback()
    {
        lock (Reads.Gate)
        {
            if (!AllowsRollback)
            {
                throw Reads.Refuse(TransactionErrors.CannotRollBack());
            }

            Reads.RollBack();
        }
    }

    /// <summary>
    /// Declares that the next <c>return</c> is meant to commit the writes so far, although it skips later ones. Without
    /// this call or <see cref="Rollback"/>, the compiler rejects such a <c>return</c> (LOOMTXN003).
    /// </summary>
    /// <remarks>It commits nothing itself. If the function throws afterwards, nothing is applied.</remarks>
    /// <exception cref="InvalidOperationException">The transaction was rolled back, or its function has returned.</exception>
    public void KeepWrites() => Reads.ThrowIfEnded();

    /// <summary>Adds a write. It may be a nested transaction with conditions of its own.</summary>
    internal void Add(Operation write)
    {
        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            Reads.Writes.Add(write);
        }
    }

    /// <summary>Fails the transaction if a map or a queue belongs to another store.</summary>
    /// <param name="store">The store with which the map or queue was created.</param>
    /// <param name="what">"map" or "queue", for the message.</param>
    /// <param name="name">The name of the map or queue.</param>
    internal void RequireStore(ILoomStore store, string what, string name)
    {
        Reads.ThrowIfEnded();
        if (!Reads.IsOn(store) && !SharesReplica(store))
        {
            throw Reads.Refuse(TransactionErrors.OfOtherStore(what, name));
        }
    }

    /// <summary>
    /// Throws if a map may be written only under a lock (<paramref name="ofMap"/>), and this transaction's commit would
    /// not check that lock.
    /// </summary>
    internal void RequireFence(FencedStore? ofMap)
    {
        if (ofMap is not null && !ofMap.Token.Equals(Fence?.Token))
        {
            throw TransactionErrors.LacksFence();
        }
    }

    internal void NoteWrite(MapIndexes map)
    {
        lock (Reads.Gate)
        {
            maps ??= [];
            if (!maps.Contains(map))
            {
                maps.Add(map);
            }
        }
    }

    /// <summary>
    /// Returns a placeholder for the lease of a put with this time to live, or no lease if the time is infinite. The
    /// commit replaces the placeholder.
    /// </summary>
    internal LeaseId LeaseFor(string map, TimeSpan timeToLive)
    {
        if (timeToLive == TimeSpan.MaxValue)
        {
            return LeaseId.None;
        }

        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            Leases ??= new PendingLeases();
            return Leases.Add(map, timeToLive);
        }
    }

    /// <summary>
    /// Returns whether another store is a second process on the same replica. A test store and its hosts are such, so a
    /// test can pass a host's queue to a transaction of the test store.
    /// </summary>
    private bool SharesReplica(ILoomStore other) => other.History == Reads.Store.History;

    private static LeaseId? Named(LeaseId lease) => lease == LeaseId.None ? null : lease;

    /// <summary>
    /// Adds the put of a key outside of a map. If this transaction has read the key, the put is an update, and so may
    /// keep the key's lease and the stored members that its type does not know.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The new bytes.</param>
    /// <param name="lease">The key's new lease. With null, an update keeps the lease that the key has.</param>
    /// <param name="keep">Gets the stored bytes, and returns the new bytes with the members that an update must keep.
    /// It is null if there is nothing to keep.</param>
    private void Put(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId? lease,
        Func<ReadOnlyMemory<byte>, byte[]>? keep
    )
    {
        PutOperation put = new(key, value) { Lease = lease ?? LeaseId.None };
        long basis = keep is not null || (lease is null && HadLease(key)) ? BasisOf(key) : 0;
        if (basis == 0)
        {
            Add(put);
            return;
        }

        Plan(
            async reader =>
            {
                KeyValue? old = await reader.GetValueAsync(key).ConfigureAwait(false);
                return put with
                {
                    Value = keep is not null && Updates.Continues(basis, old) ? keep(old.Value) : value,
                    KeepLease = lease is null && Updates.KeepsLease(basis, old),
                };
            },
            () => [key.ToArray()]
        );
    }

    private bool HadLease(ReadOnlyMemory<byte> key)
    {
        lock (Reads.Gate)
        {
            return Reads.HadLease(KeyRange.Single(key));
        }
    }
}
