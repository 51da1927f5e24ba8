using Loom.Store.Records;
using Loom.Store.Transactions;

namespace Loom;

/// <summary>
/// Reads and writes inside the function that you pass to <c>CommitAsync</c>. Reads return data at once, all from one
/// revision, and see the function's own writes. Writes are collected, and applied together when the function returns,
/// but only if nothing that it has read has changed. Otherwise the function runs again with a new transaction.
/// </summary>
/// <remarks>
/// A function may read up to 10,000 keys and ranges, and fails with <see cref="LoomErrorCode.TooManyOperations"/> beyond
/// that. After the function has returned, every method throws <see cref="InvalidOperationException"/>. To abort the
/// transaction, throw an exception.
/// </remarks>
public sealed partial class LoomTransaction
{
    internal LoomTransaction(TransactionReads reads) => Reads = reads;

    internal TransactionReads Reads { get; }

    /// <summary>A write depends on the date, and the store did not know the date of the cluster yet. The function then runs once more.</summary>
    internal bool LacksDate { get; set; }

    /// <summary>The leases that its puts with a time to live need, or null if it has no such put.</summary>
    internal PendingLeases? Leases { get; private set; }

    internal Reader Reader => new(Reads.Store, Reads);

    /// <summary>Stores bytes under a key when the transaction commits.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <param name="value">The value. Do not change its bytes until the commit has returned.</param>
    /// <param name="lease">A lease whose end deletes the key. By default the key stays until it is deleted.</param>
    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, LeaseId lease = default) =>
        Add(new PutOperation(key, value) { Lease = lease });

    /// <summary>Deletes a key when the transaction commits. A key that does not exist is no error.</summary>
    public void Delete(ReadOnlyMemory<byte> key) => Delete(KeyRange.Single(key));

    /// <summary>Deletes all keys of a range when the transaction commits.</summary>
    public void Delete(KeyRange range) => Add(new DeleteOperation(range));

    /// <summary>Reads a key with its bytes. The transaction commits only if the key is then unchanged, or still absent.</summary>
    /// <returns>
    /// The key and its value, or null if the key does not exist. A key that this transaction has put has no revision
    /// yet, and shows <see cref="long.MaxValue"/>. If it was put with a time to live, its lease is a placeholder that is
    /// valid only inside this transaction.
    /// </returns>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key) => Reader.GetAsync(key);

    /// <summary>Reads a range. The transaction commits only if no key of it has then changed, entered or left.</summary>
    /// <param name="query">
    /// It must be sorted by key, and have no filters by revision. With a limit, the transaction reads and protects one key
    /// more, and <see cref="RangeResult.TotalCount"/> is at most the limit plus one.
    /// </param>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        return Reads.RangeAsync(Reads.Store, query);
    }

    /// <summary>Adds a write. It may be a nested transaction with conditions of its own.</summary>
    internal void Add(Operation write)
    {
        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            Reads.Writes.Add(write);
        }
    }

    /// <summary>Adds a write, and drops the earlier ones that it replaces, so that many updates of a key stay one write.</summary>
    internal void Fold(Operation write)
    {
        lock (Reads.Gate)
        {
            List<Operation> writes = Reads.Writes;
            Operation[] all = writes.Count == 0 ? [write] : LastWrites.Flat([.. writes, write]);
            writes.Clear();
            writes.AddRange(all);
        }
    }

    private LeaseId LeaseFor(string map, TimeSpan timeToLive)
    {
        lock (Reads.Gate)
        {
            Reads.ThrowIfEnded();
            Leases ??= new PendingLeases();
            return Leases.Add(map, timeToLive);
        }
    }
}
