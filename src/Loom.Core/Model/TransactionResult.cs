namespace Loom.LowLevel;

/// <summary>Which branch of a <see cref="Transaction"/> ran, and what its operations returned.</summary>
public sealed record TransactionResult : OperationResult
{
    /// <summary>Revision after it; one more than before only if something changed.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Whether all conditions held. If not, the store has applied <see cref="Transaction.Failure"/>.</summary>
    public required bool Succeeded { get; init; }

    /// <summary>One per operation of the branch that ran; empty when <see cref="WasConfirmedByRetry"/>.</summary>
    public IReadOnlyList<OperationResult> Results { get; init; } = [];

    /// <summary>
    /// Whether the first response was lost, and Loom has learnt the outcome by a retry. The write was applied once, but
    /// <see cref="Results"/> is empty then.
    /// </summary>
    public bool WasConfirmedByRetry { get; init; }

    /// <summary>
    /// What its put that adds has written (<see cref="PutOperation.Adds"/>), or how many transactions of a group were
    /// applied. A retry gets it too.
    /// </summary>
    internal long Sum { get; init; }
}
