namespace Loom;

/// <summary>
/// The reads and writes of keys. A store has them, and so has a <see cref="FencedStore"/>, whose writes also need its
/// lock. Durability, visibility and errors are those of <see cref="ILoomStore"/>.
/// </summary>
public interface ILoomKeys
{
    /// <summary>
    /// Puts a value; returns its revision. With a lease the key is deleted when it ends (<see cref="ILoomStore.Leases"/>); 0, the
    /// default: none. One that does not exist is refused (LeaseNotFound).
    /// </summary>
    ValueTask<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        long lease = 0,
        CancellationToken cancellationToken = default
    );

    /// <summary>Put with every option; the response may hold the previous pair.</summary>
    ValueTask<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key or range; the response says how many and, if asked, which.</summary>
    ValueTask<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key or range.</summary>
    ValueTask<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default);

    /// <summary>
    /// Runs a transaction. A read-only one takes no log entry and reads with the given consistency (default
    /// Linearizable). To build a transaction from what it reads, use <c>CommitAsync</c>.
    /// </summary>
    ValueTask<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>Reads with the given consistency.</summary>
    ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );

    /// <summary>Range with the given consistency.</summary>
    ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    );
}
