using Loom.Core.Model;
using Loom.Store.Commands;

namespace Loom.Store.Tracing;

/// <summary>Gives the key by which a report identifies a write.</summary>
internal static class CommandLabel
{
    /// <summary>Returns the first key that a command may change, or empty if it names none.</summary>
    public static ReadOnlyMemory<byte> KeyOf(Command command) =>
        command switch
        {
            PutCommand put => put.Put.Key,
            DeleteCommand delete => delete.Delete.Range.Start,
            TransactionCommand transaction => KeyOf(transaction.Transaction),
            ControlCommand => default,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static ReadOnlyMemory<byte> KeyOf(Transaction transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .Select(operation =>
                operation switch
                {
                    PutOperation put => put.Key,
                    DeleteOperation delete => delete.Range.Start,
                    NestedOperation nested => KeyOf(nested.Transaction),
                    IndexOperation change => change.Map,
                    RangeOperation or ConflictOperation => default,
                    _ => throw new ArgumentOutOfRangeException(nameof(transaction)),
                }
            )
            .FirstOrDefault(key => !key.IsEmpty);
}
