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
    /// A number that, unlike <see cref="Results"/>, survives a retry of the transaction. It is the counter that a put
    /// with <see cref="PutOperation.Adds"/> has written, or how many transactions of a commit group were applied, or 1
    /// if a <c>TurnRequest</c> has taken a place among the waiting writers.
    /// </summary>
    internal long Sum { get; init; }
}
