using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Rules;

/// <summary>
/// Estimates by how many bytes a command may enlarge the state, as etcd does: a put costs its key, its value and 256
/// bytes, a lease costs 64, and a transaction costs as much as its larger branch.
/// </summary>
/// <remarks>
/// A command that costs 0 is admitted even when space has run out (rule S6). That includes a delete: it adds a
/// tombstone, but it is the way to get space back.
/// </remarks>
internal static class SpaceCost
{
    private const int PutOverheadBytes = 256;
    private const int LeaseBytes = 64;

    public static long Of(Command command) =>
        command switch
        {
            PutCommand put => Of(put.Put),
            TransactionCommand transaction => Of(transaction.Transaction),
            LeaseGrantCommand => LeaseBytes,
            ImportRecords { Records.Count: > 0 } step => ImportStepCodec.EstimateBytes(step),
            DeleteCommand
            or CompactCommand
            or LeaseRevokeCommand
            or LeaseRenewCommand
            or LeaseExpireCommand
            or AlarmCommand
            or AuthCommand
            or AuthenticateCommand
            or AuditNoteCommand
            or ImportStep
            or TokenUseCommand => 0,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static long Of(PutOperation put) => PutOverheadBytes + put.Key.Length + put.Value.Length + OfEntries(put);

    /// <summary>
    /// Returns the cost of a put's index entries. Each indexed value may become an entry, and is stored once more in
    /// the record's list of entries.
    /// </summary>
    private static long OfEntries(PutOperation put) =>
        put.IndexedValues.IsEmpty
            ? 0
            : (2L * put.IndexedValues.Length)
                + ((IndexedValues.Read(put.IndexedValues)?.Indexes.ValueCount ?? 0) + 1L)
                    * (PutOverheadBytes + put.Key.Length);

    // etcd ignores nested transactions here, so their puts get past a full store. We count them.
    private static long Of(Transaction transaction) => Math.Max(Of(transaction.Success), Of(transaction.Failure));

    private static long Of(IReadOnlyList<Operation> branch)
    {
        long cost = 0;
        foreach (Operation operation in branch.Each())
        {
            cost += operation switch
            {
                PutOperation put => Of(put),
                NestedOperation nested => Of(nested.Transaction),
                DeleteOperation or RangeOperation or ConflictOperation => 0,
                _ => throw new ArgumentOutOfRangeException(nameof(branch)),
            };
        }

        return cost;
    }
}
