namespace Loom;

/// <summary>
/// Reads and writes keys. A store implements it, and so does a <see cref="FencedStore"/>, whose writes also require
/// that its lock is still held. The methods here work on bytes. <c>LoomStoreExtensions</c> adds those with
/// string keys and typed values.
/// </summary>
/// <remarks>
/// Durability, order and errors are described at <see cref="ILoomStore"/>. Only Loom implements this interface.
/// </remarks>
public interface ILoomKeys
{
    /// <summary>
    /// The store itself, or the store behind a fence. Reads and leases go there, because they need no fence.
    /// </summary>
    internal ILoomStore Unfenced { get; }

    /// <summary>Stores bytes under a key, and replaces any value that the key has.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <param name="value">The value.</param>
    /// <param name="lease">A lease whose end deletes the key. By default the key stays until it is deleted.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="LoomException">LeaseNotFound, if the lease has ended. RequestTooLarge, above 1.5 MiB by
    /// default.</exception>
    Task<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId lease = default,
        CancellationToken cancellationToken = default
    );

    /// <summary>Stores bytes with the options of etcd's Put, such as returning the previous value.</summary>
    Task<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deletes a range of keys with the options of etcd's DeleteRange, such as returning what was deleted.
    /// </summary>
    Task<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default);

    /// <summary>Deletes all keys of a range at one revision, for example <c>KeyRange.Prefix("cache/")</c>.</summary>
    /// <exception cref="LoomException">RequestTooExpensive, above about 200,000 keys. Nothing was applied, and
    /// <c>DeleteInStepsAsync</c> deletes any number.</exception>
    Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends one transaction in etcd's form: conditions, and the operations for when they hold and for when they do
    /// not. It is not retried, so check <see cref="TransactionResult.Succeeded"/>. To read values and then decide what
    /// to write, use <c>CommitAsync</c>.
    /// </summary>
    /// <param name="transaction">The conditions and both branches.</param>
    /// <param name="readOnlyConsistency">How fresh a transaction that only reads must be. The default is
    /// linearizable.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    Task<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>Reads a key with its bytes and revisions, as fresh as <paramref name="consistency"/> asks.</summary>
    /// <returns>The key and its value, or null if the key does not exist.</returns>
    ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );

    /// <summary>Reads the keys of a range at one revision, as fresh as <paramref name="consistency"/> asks.</summary>
    ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );
}
