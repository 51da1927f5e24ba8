using System.Buffers.Binary;
using System.IO.Hashing;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Apply;

/// <summary>
/// Applies a <see cref="TransactionGroup"/>: each of its transactions as a command of its own, until one does not
/// succeed (X4). Those behind it were built on its writes, so they must not be applied.
/// </summary>
internal static class GroupApplication
{
    /// <summary>Applies one transaction, and shows its changes to watches and the audit feed.</summary>
    public delegate ApplyResult ApplyOne(in CommittedEntry entry, Command? command);

    /// <returns>
    /// If the first transaction does not succeed, its own result. Otherwise a success with the last revision, whose
    /// <see cref="Outcome.Extra"/> is the number of applied transactions.
    /// </returns>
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

            // Writes that change nothing make no revision, and the callers could not tell their revisions behind that.
            bool isCounted = hasSucceeded && (one.Outcome.Revision > revision || !TransactionGroup.MayChange(own));
            revision = one.Outcome.Revision;
            applied = isCounted || position == 0 ? position + 1 : applied;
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
                Sum = applied,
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
