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
    /// The number that a put with <see cref="PutOperation.Adds"/> has written. Unlike <see cref="Results"/>, it survives
    /// a retry.
    /// </summary>
    internal long Counter { get; init; }

    /// <summary>How many transactions of a commit group were applied. It survives a retry too.</summary>
    internal int AppliedCount { get; init; }

    /// <summary>
    /// After a request for a turn, the number of processes for which the caller must still wait. It is 0 if the turn
    /// has come, and null if the caller has no place in the queue.
    /// </summary>
    internal int? PlacesAhead { get; init; }

    /// <summary>Whether a request for a turn has found another process in the queue for its keys.</summary>
    internal bool HasRivals { get; init; }
}
