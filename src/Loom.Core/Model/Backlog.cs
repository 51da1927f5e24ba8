using System.Text;

namespace Loom.Store.Model;

/// <summary>
/// A backlog is work in the store that drains only by more writes, as a queue of jobs does. So a replica keeps a reserve
/// of its quota from writes that add to a backlog (J5). It may also drop the young history of a backlog's keys.
/// </summary>
/// <remarks>
/// The keys of a write decide, and no flag does. So the rule also holds for a caller of etcd's API.
/// The keys of a backlog are <c>ROOT NAME/…</c>, and its name has no slash.
/// </remarks>
internal static class Backlog
{
    public const string Root = "loom/jobs/";

    /// <summary>Follows the name in the key of an item. A write that adds the item requires that key to be absent.</summary>
    public const string Item = "/live/job/";

    /// <summary>Follows the name in the key of a claim. A write of the claim's holder requires that key to exist.</summary>
    public const string Claim = "/live/claim/";

    private static readonly byte[] RootBytes = Encoding.UTF8.GetBytes(Root);
    private static readonly byte[] ItemBytes = Encoding.UTF8.GetBytes(Item);
    private static readonly byte[] ClaimBytes = Encoding.UTF8.GetBytes(Claim);

    public static bool HasKey(ReadOnlySpan<byte> key) => key.StartsWith(RootBytes);

    /// <summary>
    /// The part of the quota that a transaction must leave free. The holder of a claim may use all of the quota: if its
    /// write were refused, its item could not end.
    /// </summary>
    public static long ReserveFor(Transaction transaction, long quota) =>
        AddsItem(transaction) ? Math.Max(0, quota / 5) : 0;

    /// <summary>The refusal of a write that would use the reserve.</summary>
    public static LoomException NoRoom(long bytes, long quota) =>
        new(
            LoomErrorCode.NoSpace,
            $"The data has {bytes} bytes, and new jobs may fill only four fifths of the quota of {quota}. Outcome of this write: not applied. Let workers finish jobs, cancel and remove some, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        );

    private static bool AddsItem(Transaction transaction)
    {
        // A holder's condition comes before those of the write that it guards.
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            Compare compare = transaction.Compares[i];
            if (compare.Number > 0 ? Names(compare, ClaimBytes) : IsAbsence(compare))
            {
                return compare.Number == 0;
            }
        }

        return AddsItem(transaction.Success) || AddsItem(transaction.Failure);
    }

    private static bool AddsItem(IReadOnlyList<Operation> branch)
    {
        for (int i = 0; i < branch.Count; i++)
        {
            if (branch[i] is NestedOperation nested && AddsItem(nested.Transaction))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsAbsence(Compare compare) =>
        compare is { Target: CompareTarget.Create, Number: 0 } && Names(compare, ItemBytes);

    private static bool Names(Compare compare, ReadOnlySpan<byte> family)
    {
        ReadOnlySpan<byte> key = compare.Range.Start.Span;
        if (compare.Operator != CompareOperator.Equal || !HasKey(key))
        {
            return false;
        }

        // The name has no slash, but the id of an item may.
        key = key[RootBytes.Length..];
        return key[Math.Max(0, key.IndexOf((byte)'/'))..].StartsWith(family);
    }
}
