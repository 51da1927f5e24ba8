using System.Text;

namespace Loom.Store.Model;

/// <summary>
/// Keeps a reserve of the quota for the work that Loom's packages store under the prefix <c>loom/</c> (rule J5).
/// </summary>
/// <remarks>
/// A backlog is stored work that drains only by more writes: a worker must write to take an item, and again to finish
/// it. If new work could fill the whole quota, those writes would be refused, and the store would stay full for ever.
/// So a replica refuses new work from four fifths of the quota on.
/// Work that has begun may grow too, as the journal of a workflow does. That stops at nine tenths.
/// <para>
/// The replica knows nothing of the keys below the prefix. It reads the conditions of a transaction:
/// <see cref="IsNewWork"/> and <see cref="IsGrowth"/> are marks, and a fence on a key of the prefix shows a worker.
/// Conditions reach the replica unchanged from every kind of client, so the rule needs no flag in the protocol.
/// </para>
/// </remarks>
internal static class Backlog
{
    public const string Prefix = "loom/";

    private const string Limits = "New jobs may fill only four fifths of it, and the steps of jobs nine tenths.";

    private static readonly byte[] PrefixBytes = Encoding.UTF8.GetBytes(Prefix);

    public static bool HasKey(ReadOnlySpan<byte> key) => key.StartsWith(PrefixBytes);

    /// <summary>
    /// Returns a condition that holds while the key is absent, and that marks its transaction as new work, such as an
    /// enqueue, which a nearly full store refuses first. It is written as "version less than 1", which tells it from
    /// the usual check that a key is missing.
    /// </summary>
    public static Compare IsNewWork(byte[] key) =>
        new(KeyRange.Single(key), CompareTarget.Version, CompareOperator.Less, 1);

    /// <summary>
    /// Returns a condition that holds while the key is absent, and that marks its transaction as adding to work that
    /// has started, such as a further step of a job. Such a write must leave a tenth of the quota free. The condition
    /// is written as "last changed before revision 1", and must come before the fence.
    /// </summary>
    public static Compare IsGrowth(ReadOnlyMemory<byte> key) =>
        new(KeyRange.Single(key), CompareTarget.Mod, CompareOperator.Less, 1);

    /// <summary>
    /// Returns whether an error says that a write was refused to keep part of the quota free for running jobs
    /// (<see cref="NoRoom"/>), also if it has come through a client.
    /// </summary>
    public static bool IsNoRoom(LoomException refusal) =>
        refusal.Code == LoomErrorCode.NoSpace && refusal.Message.Contains(Limits, StringComparison.Ordinal);

    /// <summary>
    /// Returns the bytes of the quota that a transaction must leave free. A worker may use all of the quota, even to
    /// add work, because it could not finish its item if that write were refused.
    /// </summary>
    public static long ReserveFor(Transaction transaction, long quota) =>
        Math.Max(0, quota / 10) * TenthsToLeave(transaction);

    /// <summary>
    /// Creates the error for a write that would use the part of the storage quota that is reserved for running jobs.
    /// </summary>
    public static LoomException NoRoom(long bytes, long quota) =>
        new(
            LoomErrorCode.NoSpace,
            $"The data has {bytes} bytes, and the quota is {quota}. {Limits} Outcome of this write: not applied. Let the workers finish queued work, cancel and remove some, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        );

    private static int TenthsToLeave(Transaction transaction)
    {
        // A fence comes before the conditions of the write that it guards, so the first match decides.
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            Compare compare = transaction.Compares[i];
            int? tenths = compare switch
            {
                _ when !HasKey(compare.Range.Start.Span) => null,
                { Target: CompareTarget.Create, Operator: CompareOperator.Equal, Number: > 0 } => 0,
                { Target: CompareTarget.Mod, Operator: CompareOperator.Less, Number: 1, Range.IsSingle: true } => 1,
                { Target: CompareTarget.Version, Operator: CompareOperator.Less, Number: 1 } => 2,
                _ => null,
            };
            if (tenths is not null)
            {
                return tenths.Value;
            }
        }

        return Math.Max(TenthsToLeave(transaction.Success), TenthsToLeave(transaction.Failure));
    }

    private static int TenthsToLeave(IReadOnlyList<Operation> branch)
    {
        int most = 0;
        for (int i = 0; i < branch.Count; i++)
        {
            most = branch[i] is NestedOperation nested ? Math.Max(most, TenthsToLeave(nested.Transaction)) : most;
        }

        return most;
    }
}
