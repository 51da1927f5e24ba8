using System.Buffers.Binary;
using System.IO.Hashing;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Apply;

/// <summary>
/// Applies a <see cref="TransactionGroup"/>: each transaction as a command of its own, until one does not succeed
/// (rule X4). The later ones were built on that transaction's writes, so they must not be applied.
/// </summary>
internal static class GroupApplication
{
    /// <summary>Applies one transaction, and shows its changes to watches and the audit feed.</summary>
    public delegate ApplyResult ApplyOne(in CommittedEntry entry, Command? command);

    /// <summary>
    /// Applies several transactions that share one log entry in order, until one does not succeed.
    /// <paramref name="revision"/> is the store's revision before them.
    /// </summary>
    /// <returns>The result of the first transaction, if that does not succeed. Otherwise a success with the last
    /// revision, whose <see cref="Outcome.Extra"/> is the number of applied transactions.</returns>
    public static ApplyResult Run(in CommittedEntry entry, TransactionCommand group, long revision, ApplyOne apply)
    {
        ApplyResult whole = default;
        int applied = 0;
        for (int position = 0; position < group.Transaction.Success.Count; position++)
        {
            Transaction transaction = TransactionGroup.At(group.Transaction, position);
            Transaction own = ((NestedOperation)group.Transaction.Success[position]).Transaction;
            CommittedEntry part = entry with { Part = position + 1, WantsResult = entry.WantsResult && position == 0 };
            ApplyResult one = apply(part, group with { Transaction = transaction });
            bool hasSucceeded = one.Outcome is { Code: 0, Branch: 1 };
            if (position == 0 && !hasSucceeded)
            {
                return one;
            }

            whole.Hash = Chain(whole.Hash, one.Hash);
            whole.Keys += one.Keys;

            // Each caller computes its revision from its position in the group. A write that unexpectedly changes
            // nothing makes no revision and would break that count, so the group stops there.
            bool isCounted = hasSucceeded && (one.Outcome.Revision > revision || !TransactionGroup.MayChange(own));
            revision = one.Outcome.Revision;
            if (isCounted || position == 0)
            {
                applied = position + 1;
            }

            if (!isCounted)
            {
                break;
            }
        }

        whole.Outcome = new Outcome(0, 1, revision, applied);
        whole.Result = entry.WantsResult
            ? new TransactionResult
            {
                Revision = new Revision(revision),
                Succeeded = true,
                AppliedCount = applied,
            }
            : null;
        return whole;
    }

    private static UInt128 Chain(UInt128 before, UInt128 next)
    {
        Span<byte> both = stackalloc byte[32];
        BinaryPrimitives.WriteUInt128LittleEndian(both, before);
        BinaryPrimitives.WriteUInt128LittleEndian(both[16..], next);
        return XxHash128.HashToUInt128(both);
    }
}
