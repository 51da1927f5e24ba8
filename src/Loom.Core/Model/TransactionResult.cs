namespace Loom.LowLevel;

/// <summary>Which branch of a <see cref="Transaction"/> ran, and what its operations returned.</summary>
public sealed record TransactionResult : OperationResult
{
    /// <summary>
    /// The revision of the store after the transaction. It is one more than before only if something has changed.
    /// </summary>
    public required Revision Revision { get; init; }

    /// <summary>Whether all conditions held. If not, the store has applied <see cref="Transaction.Failure"/>.</summary>
    public required bool Succeeded { get; init; }

    /// <summary>
    /// One result for each operation of the branch that ran. The list is empty if <see cref="WasConfirmedByRetry"/>.
    /// </summary>
    public IReadOnlyList<OperationResult> Results { get; init; } = [];

    /// <summary>
    /// Whether the first response was lost, and Loom has learnt the outcome by a retry. The write was applied once, but
    /// <see cref="Results"/> is empty then.
    /// </summary>
    public bool WasConfirmedByRetry { get; init; }

    /// <summary>
    /// The number that a put with <see cref="PutOperation.Adds"/> has written, or how many transactions of a group were
    /// applied, or whether a request for a turn has taken a place. Unlike <see cref="Results"/>, it survives a retry.
    /// </summary>
    internal long Sum { get; init; }
}
