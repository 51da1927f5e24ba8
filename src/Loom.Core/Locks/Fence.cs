using Loom.Core.Model;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Locks;

/// <summary>
/// Wraps a transaction so that it applies only while a lock's claim exists, and unwraps the response (rule F1).
/// </summary>
/// <remarks>
/// <para>The fence is one more of the transaction's own conditions. So success alone says that both the fence and the
/// caller's conditions held, and success survives a retry (rule P1).</para>
/// <para>After a failure, the failure branch tells which of the two has failed. If that branch only reads, a read of
/// the claim is put before it, because a read does no harm when the lock is lost. If it writes, it is nested in a
/// transaction that checks the fence again.</para>
/// </remarks>
/// <param name="token">Names the claim that must still exist.</param>
internal sealed class Fence(FencingToken token)
{
    public FencingToken Token => token;

    /// <summary>
    /// The condition that the key of the lock's holder still exists. A create revision belongs to one life of one key,
    /// so an equal one proves that it is the same holder, without a gap in between.
    /// </summary>
    public Compare Stands { get; } = CreateRevision(token.Key) == token.Revision;

    /// <summary>Returns whether any of the operations may write, also inside a nested transaction.</summary>
    public static bool Writes(IReadOnlyList<Operation> operations) =>
        operations.Any(operation =>
            operation is NestedOperation { Transaction: var nested }
                ? Writes(nested.Success) || Writes(nested.Failure)
                : operation is not (RangeOperation or ConflictOperation)
        );

    /// <summary>
    /// Returns the transaction with conditions added, so that it writes only while the lock is still held.
    /// </summary>
    public Transaction Around(Transaction transaction) =>
        transaction with
        {
            Compares = [Stands, .. transaction.Compares],
            Failure = IsMoreThanReads(transaction.Failure)
                ? [new NestedOperation(new Transaction([Stands], transaction.Failure, []))]
                :
                [
                    new RangeOperation(new RangeQuery(KeyRange.Single(token.Key)) { KeysOnly = true }),
                    .. transaction.Failure,
                ],

            // The token of a job may have come from another process, so only its key shows that it is a worker's.
            BacklogRole = Backlog.HasKey(token.Key.Span) ? BacklogRole.Worker : transaction.BacklogRole,
        };

    /// <summary>
    /// Checks the response to a fenced transaction, and removes what the fence has added to it. Do not call it for a
    /// response whose results were lost in a retry.
    /// </summary>
    /// <returns>The response as the caller expects it, or null if the lock is lost.</returns>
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

    /// <summary>
    /// Returns whether a branch has anything but range reads. A nested transaction counts too, because it may abort the
    /// whole transaction, and so hide that the lock is lost.
    /// </summary>
    private static bool IsMoreThanReads(IReadOnlyList<Operation> operations) =>
        operations.Any(operation => operation is not RangeOperation);
}
