namespace Loom.Jobs;

/// <summary>
/// Runs a transaction on a cluster, as
/// <see cref="ILoomKeys.TransactAsync(Transaction, ReadConsistency?, CancellationToken)"/> does. One that only reads
/// must be linearizable.
/// </summary>
internal delegate ValueTask<TransactionResult> TransactionRunner(
    Transaction transaction,
    CancellationToken cancellationToken
);
