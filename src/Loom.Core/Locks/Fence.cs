using static Loom.LowLevel.Conditions;

namespace Loom.Store.Locks;

/// <summary>
/// A transaction under the condition that a claim stands (F1), and its response without it. The condition is one more of
/// the transaction's own, so that the outcome alone, which survives a retry (P1), says that both held.
/// When they did not, the failure branch tells which: it reads the claim first if it writes nothing (a read does no
/// harm where the fence has fallen), and is nested under the fence once more if it writes.
/// </summary>
/// <param name="token">What must stand.</param>
internal sealed class Fence(FencingToken token)
{
    public FencingToken Token => token;

    /// <summary>
    /// A create revision belongs to one life of one key: an equal one is the same claim, without a gap in between.
    /// </summary>
    public Compare Stands { get; } = CreateRevision(token.Key) == token.Revision;

    public static bool Writes(IReadOnlyList<Operation> operations) =>
        operations.Any(operation =>
            operation is NestedOperation { Transaction: var nested }
                ? Writes(nested.Success) || Writes(nested.Failure)
                : operation is not (RangeOperation or ConflictOperation)
        );

    public Transaction Around(Transaction transaction) =>
        new(
            [Stands, .. transaction.Compares],
            transaction.Success,
            IsMoreThanReads(transaction.Failure)
                ? [new NestedOperation(new Transaction([Stands], transaction.Failure, []))]
                :
                [
                    new RangeOperation(new RangeQuery(KeyRange.Single(token.Key)) { KeysOnly = true }),
                    .. transaction.Failure,
                ]
        );

    /// <summary>The response without the fence; null: it has fallen. Not for a response that lost its results.</summary>
    public TransactionResult? Validate(Transaction transaction, TransactionResult result)
    {
        if (result.Succeeded)
        {
            return result;
        }

        if (IsMoreThanReads(transaction.Failure))
        {
            return result.Results is [TransactionResult { Succeeded: true } nested]
                ? result with
                {
                    Results = nested.Results,
                }
                : null;
        }

        bool stood =
            result.Results is [RangeResult { KeyValues: [KeyValue claim] }, ..]
            && claim.CreateRevision == token.Revision;
        return stood ? result with { Results = [.. result.Results.Skip(1)] } : null;
    }

    /// <summary>A nested transaction counts too: it may refuse the whole, and so hide that the fence has fallen.</summary>
    private static bool IsMoreThanReads(IReadOnlyList<Operation> operations) =>
        operations.Any(operation => operation is not RangeOperation);
}
