using System.Text;

namespace Loom.Core.Model;

/// <summary>
/// Keeps a reserve of the quota for the work that Loom's packages store under the prefix <c>loom/</c> (rule J5).
/// </summary>
/// <remarks>
/// A backlog is stored work that drains only by more writes: a worker must write to take an item, and again to finish
/// it. If new work could fill the whole quota, those writes would be refused, and the store would stay full for ever.
/// So a replica refuses new work from four fifths of the quota on.
/// Work that has begun may grow too, as the journal of a workflow does. That stops at nine tenths.
/// Each transaction states what it is, in <see cref="Transaction.BacklogRole"/>.
/// </remarks>
internal static class Backlog
{
    public const string Prefix = "loom/";

    private static readonly byte[] PrefixBytes = Encoding.UTF8.GetBytes(Prefix);

    public static bool HasKey(ReadOnlySpan<byte> key) => key.StartsWith(PrefixBytes);

    /// <summary>Returns the bytes of the quota that a transaction must leave free.</summary>
    public static long ReserveFor(Transaction transaction, long quota) =>
        RoleOf(transaction) switch
        {
            BacklogRole.NewWork => Math.Max(0, quota / 5),
            BacklogRole.Growth => Math.Max(0, quota / 10),
            _ => 0,
        };

    /// <summary>
    /// Creates the error for a write that would use the part of the storage quota that is reserved for running jobs.
    /// </summary>
    public static LoomException NoRoom(long bytes, long quota) =>
        new(
            LoomErrorCode.BacklogFull,
            $"The data has {bytes} bytes, and the quota is {quota}. New jobs may fill only four fifths of it, and the steps of jobs nine tenths. Outcome of this write: not applied. Let the workers finish queued work, cancel and remove some, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        );

    private static BacklogRole RoleOf(Transaction transaction) =>
        transaction.BacklogRole == BacklogRole.None
            ? Stricter(RoleOf(transaction.Success), RoleOf(transaction.Failure))
            : transaction.BacklogRole;

    private static BacklogRole RoleOf(IReadOnlyList<Operation> branch)
    {
        BacklogRole role = BacklogRole.None;
        foreach (Operation operation in branch.Each())
        {
            if (operation is NestedOperation nested)
            {
                role = Stricter(role, RoleOf(nested.Transaction));
            }
        }

        return role;
    }

    private static BacklogRole Stricter(BacklogRole one, BacklogRole other) => one > other ? one : other;
}
