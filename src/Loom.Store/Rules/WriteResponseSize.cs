using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Estimates the size of a write's response: its previous pairs and ranges, in both branches. It uses the sizes that
/// the index knows (<see cref="RangeWeight"/>), and reads no record.
/// </summary>
internal static class WriteResponseSize
{
    /// <summary>
    /// Returns the max bytes of response that the command's caller allows, or 0 if there is no limit.
    /// </summary>
    public static long MostOf(Command command) =>
        command switch
        {
            TransactionCommand transaction => transaction.Transaction.MaxBytes,
            DeleteCommand delete => delete.Delete.MaxBytes,
            PutCommand or ControlCommand => 0,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    /// <summary>
    /// Returns the estimated bytes of the response. Call it only for a command for which <see cref="MostOf"/> returns a
    /// limit.
    /// </summary>
    public static long Weigh(Command command, in ReadView state) =>
        command switch
        {
            TransactionCommand transaction => Weigh(transaction.Transaction, state),
            DeleteCommand delete => Weigh(delete.Delete, state),
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static long Weigh(Transaction transaction, in ReadView state) =>
        Weigh(transaction.Success, state) + Weigh(transaction.Failure, state);

    private static long Weigh(IReadOnlyList<Operation> operations, in ReadView state)
    {
        long bytes = 0;
        foreach (Operation operation in operations)
        {
            bytes += Weigh(operation, state);
        }

        return bytes;
    }

    private static long Weigh(Operation operation, in ReadView state) =>
        operation switch
        {
            PutOperation put => put.IncludePrevious
                ? RangeWeight.Of(new RangeQuery(KeyRange.Single(put.Key)), state)
                : 0,
            DeleteOperation delete => delete.IncludePrevious ? RangeWeight.Of(new RangeQuery(delete.Range), state) : 0,
            RangeOperation range => RangeWeight.Of(range.Query, state),
            ConflictOperation or IndexOperation => 0,
            NestedOperation nested => Weigh(nested.Transaction, state),
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };
}
