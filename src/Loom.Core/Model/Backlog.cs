using System.Text;

namespace Loom.Store.Model;

/// <summary>
/// Keeps a reserve of the quota for the work that Loom's packages store under the prefix <c>loom/</c> (rule J5).
/// </summary>
/// <remarks>
/// A backlog is stored work that drains only by more writes: a worker must write to take an item, and again to finish
/// it. If new work could fill the whole quota, those writes would be refused, and the store would stay full for ever.
/// So a replica refuses new work from four fifths of the quota on, and may drop the young history of the prefix.
/// <para>
/// The replica knows nothing of the keys below the prefix. It reads two things from the conditions of a transaction:
/// <see cref="IsNewWork"/> marks new work, and a fence on a key of the prefix marks the write of a worker. Conditions
/// reach the replica unchanged from every kind of client, so the rule needs no flag in the protocol.
/// </para>
/// </remarks>
internal static class Backlog
{
    public const string Prefix = "loom/";

    private static readonly byte[] PrefixBytes = Encoding.UTF8.GetBytes(Prefix);

    public static bool HasKey(ReadOnlySpan<byte> key) => key.StartsWith(PrefixBytes);

    /// <summary>
    /// A condition that holds while the key is absent, and that marks its transaction as new work. It is spelt "version
    /// less than 1", which tells it from the usual check that a key is missing.
    /// </summary>
    public static Compare IsNewWork(byte[] key) =>
        new(KeyRange.Single(key), CompareTarget.Version, CompareOperator.Less, 1);

    /// <summary>
    /// Returns the bytes of the quota that a transaction must leave free. A worker may use all of the quota, even to add
    /// work, because it could not finish its item if that write were refused.
    /// </summary>
    public static long ReserveFor(Transaction transaction, long quota) =>
        AddsWork(transaction) ? Math.Max(0, quota / 5) : 0;

    /// <summary>The refusal of a write that would use the reserve.</summary>
    public static LoomException NoRoom(long bytes, long quota) =>
        new(
            LoomErrorCode.NoSpace,
            $"The data has {bytes} bytes, and new work in queues may fill only four fifths of the quota of {quota}. Outcome of this write: not applied. Let the workers finish queued work, cancel and remove some, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        );

    private static bool AddsWork(Transaction transaction)
    {
        // A fence comes before the conditions of the write that it guards, so the first match decides.
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            Compare compare = transaction.Compares[i];
            if (!HasKey(compare.Range.Start.Span))
            {
                continue;
            }

            if (compare is { Target: CompareTarget.Create, Operator: CompareOperator.Equal, Number: > 0 })
            {
                return false;
            }

            if (compare is { Target: CompareTarget.Version, Operator: CompareOperator.Less, Number: 1 })
            {
                return true;
            }
        }

        return AddsWork(transaction.Success) || AddsWork(transaction.Failure);
    }

    private static bool AddsWork(IReadOnlyList<Operation> branch)
    {
        for (int i = 0; i < branch.Count; i++)
        {
            if (branch[i] is NestedOperation nested && AddsWork(nested.Transaction))
            {
                return true;
            }
        }

        return false;
    }
}
