namespace Loom.LowLevel;

/// <summary>Runs a transaction with its own conditions as one operation of another.</summary>
public sealed record NestedOperation : Operation
{
    /// <summary>Creates the operation. Its result is a <see cref="TransactionResult"/>.</summary>
    public NestedOperation(Transaction transaction) => Transaction = transaction;

    /// <summary>The inner transaction.</summary>
    public Transaction Transaction { get; init; }
}
