namespace Loom.LowLevel;

/// <summary>Result of a transaction.</summary>
public sealed record TransactionResult : OperationResult
{
    /// <summary>Revision after it; one more than before only if something changed.</summary>
    public required Revision Revision { get; init; }

    /// <summary>All compares held.</summary>
    public required bool Succeeded { get; init; }

    /// <summary>One per operation of the branch that ran; empty when <see cref="Deduplicated"/>.</summary>
    public IReadOnlyList<OperationResult> Results { get; init; } = [];

    /// <summary>
    /// This response settles a retry: the branch and revision are those of the first application,
    /// its reads are gone.
    /// </summary>
    public bool Deduplicated { get; init; }

    /// <summary>What its put that adds has written (<see cref="PutOperation.Adds"/>). A retry gets it too.</summary>
    internal long Sum { get; init; }
}
