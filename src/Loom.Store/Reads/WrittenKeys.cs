using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Store.Commands;

namespace Loom.Store.Reads;

/// <summary>
/// Tells from a command alone which keys it may write. The holder of a read lease uses that to see whether a read must
/// wait for the command (rule G7). The leader uses it to see whether the command must reach the holders before it
/// commits (rule G9).
/// </summary>
internal static class WrittenKeys
{
    private static readonly KeyRange[] AllKeys = [KeyRange.All];

    /// <summary>
    /// Returns the ranges that an encoded command may write. The index entries that apply derives from them are not
    /// included.
    /// </summary>
    public static IEnumerable<KeyRange> Of(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return Of(CommandReader.Decode(payload));
        }
        catch (CommandFormatException)
        {
            // Only the applier decides what becomes of an entry that cannot be decoded, so assume that it affects all
            // keys.
            return AllKeys;
        }
    }

    /// <summary>
    /// Returns the ranges that a command may write. Some commands count as writing all keys: the end of a lease deletes
    /// keys that its entry does not name, and a change of rights, an alarm or a compaction may turn the result of any
    /// read into a refusal.
    /// </summary>
    private static IEnumerable<KeyRange> Of(Command command) =>
        command switch
        {
            PutCommand put => [KeyRange.Single(put.Put.Key)],
            DeleteCommand delete => [delete.Delete.Range],
            TransactionCommand own => Of(own.Transaction),
            LeaseExpireCommand { Ids.Count: 0 } => [],
            ControlCommand => command.Kind.Has(CommandTraits.AffectsNoRead) ? [] : AllKeys,
            _ => throw new ArgumentException($"unknown command {command}", nameof(command)),
        };

    /// <summary>
    /// Returns the ranges of both branches, because the branch is chosen only when the entry is applied.
    /// </summary>
    private static IEnumerable<KeyRange> Of(Transaction transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .SelectMany(operation =>
                operation switch
                {
                    PutOperation put => [KeyRange.Single(put.Key)],
                    DeleteOperation delete => [delete.Range],
                    NestedOperation nested => Of(nested.Transaction),
                    IndexOperation change => [new MapKeys(change.Map).Whole],
                    RangeOperation or ConflictOperation => [],
                    _ => throw new ArgumentException($"unknown operation {operation}", nameof(transaction)),
                }
            );
}
