using Loom.Store.Commands;

namespace Loom.Store.Reads;

/// <summary>
/// Tells from a command alone which keys it may write. The holder of a read lease waits by it (G7), and the leader
/// decides by it whether the command must reach the holders before it commits (G9).
/// </summary>
internal static class WrittenKeys
{
    private static readonly KeyRange[] AllKeys = [KeyRange.All];

    /// <summary>Returns the ranges that the command names. The index entries that apply derives from them are not among these.</summary>
    public static IEnumerable<KeyRange> Of(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return Of(CommandReader.Decode(payload));
        }
        catch (CommandFormatException)
        {
            // The applier decides what becomes of this entry.
            return AllKeys;
        }
    }

    /// <summary>
    /// The end of a lease deletes keys that its entry does not name. A change of rights, an alarm or a compaction may
    /// turn a result into a refusal. So these affect each read.
    /// </summary>
    private static IEnumerable<KeyRange> Of(Command command) =>
        command switch
        {
            PutCommand put => [KeyRange.Single(put.Put.Key)],
            DeleteCommand delete => [delete.Delete.Range],
            TransactionCommand own => Of(own.Transaction),
            LeaseGrantCommand or LeaseRenewCommand or LeaseExpireCommand { Ids.Count: 0 } or AuditNoteCommand => [],
            LeaseRevokeCommand or LeaseExpireCommand or CompactCommand or AlarmCommand => AllKeys,
            AuthCommand or AuthenticateCommand or TokenUseCommand or ImportStep => AllKeys,
            _ => throw new ArgumentException($"unknown command {command}", nameof(command)),
        };

    /// <summary>Which branch runs is not known before the entry is applied.</summary>
    private static IEnumerable<KeyRange> Of(Transaction transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .SelectMany(operation =>
                operation switch
                {
                    PutOperation put => [KeyRange.Single(put.Key)],
                    DeleteOperation delete => [delete.Range],
                    NestedOperation nested => Of(nested.Transaction),
                    RangeOperation or ConflictOperation => [],
                    _ => throw new ArgumentException($"unknown operation {operation}", nameof(transaction)),
                }
            );
}
