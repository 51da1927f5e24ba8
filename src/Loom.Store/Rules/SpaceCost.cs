using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Rules;

/// <summary>
/// Estimates by how many bytes a command may enlarge the state, as etcd does: a put costs its key, its value and 256
/// bytes, a lease costs 64, and a transaction costs as much as its larger branch.
/// </summary>
/// <remarks>
/// A command that costs 0 is admitted even when space has run out (rule S6). That includes a delete: it adds a
/// tombstone, but it is the way to get space back. Index entries are not counted here, because apply measures them
/// (<see cref="WorkBudget.MaxStateBytes"/>).
/// </remarks>
internal static class SpaceCost
{
    public const int PutOverheadBytes = 256;
    private const int LeaseBytes = 64;

    public static long Of(Command command) =>
        command switch
        {
            PutCommand put => Of(put.Put),
            TransactionCommand transaction => Of(transaction.Transaction),
            LeaseGrantCommand => LeaseBytes,
            ImportRecords step => step.Records.Count > 0 ? ImportStepCodec.EstimateBytes(step) : 0,
            _ when !command.Kind.Has(CommandTraits.WritesRecords) => 0,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static long Of(PutOperation put) => PutOverheadBytes + put.Key.Length + put.Value.Length;

    // The notes are free, so that a build can still say that it has stopped for lack of space.
    private static long Of(IndexOperation change) =>
        change.Action switch
        {
            IndexAction.Define or IndexAction.Build or IndexAction.Fill or IndexAction.IndexRecord => PutOverheadBytes
                + change.Text.Length,
            IndexAction.SetShape when !change.Text.IsEmpty => PutOverheadBytes + change.Text.Length,
            _ => 0,
        };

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
                IndexOperation change => Of(change),
                DeleteOperation or RangeOperation or ConflictOperation => 0,
                _ => throw new ArgumentOutOfRangeException(nameof(branch)),
            };
        }

        return cost;
    }
}
