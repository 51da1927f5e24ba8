namespace Loom.Core.Model;

/// <summary>
/// Packs the transactions of a commit group into one log entry, and unpacks their outcome (rule X4). Each was built on
/// the writes of those before it. So the store applies them in their order, each with a revision of its own, and stops
/// at the first one that does not succeed.
/// </summary>
/// <remarks>
/// The outcome of an entry has only 32 bytes, and must be enough after a retry (rule P2). So it names just the number
/// of applied transactions and the last revision. The other revisions follow from that, because each transaction that
/// <see cref="MayChange"/> something makes exactly one. If it makes none, as a delete of an empty range does, the group
/// ends there.
/// </remarks>
internal static class TransactionGroup
{
    public const int MaxTransactions = 1000;

    /// <summary>
    /// Packs transactions into one, which the store applies in their order from one log entry. None of them may have a
    /// failure branch.
    /// </summary>
    public static Transaction Of(IReadOnlyList<Transaction> transactions) =>
        transactions is [{ } only]
            ? only
            : new Transaction([], [.. transactions.Select(static one => new NestedOperation(one))], [])
            {
                IsGroup = true,
            };

    public static bool IsWellFormed(Transaction group) =>
        group.Success.Count is > 0 and <= MaxTransactions
        && group.Success.All(static one => one is NestedOperation { Transaction.Failure.Count: 0 });

    /// <summary>
    /// Returns one transaction of a group, as the store applies it. The conditions of the group itself, such as a
    /// fence, are added to each. The group's failure branch runs only if the first transaction fails.
    /// </summary>
    public static Transaction At(Transaction group, int position)
    {
        Transaction own = ((NestedOperation)group.Success[position]).Transaction;
        IReadOnlyList<Compare> compares =
            group.Compares.Count == 0 ? own.Compares : [.. group.Compares, .. own.Compares];
        return new Transaction(compares, own.Success, position == 0 ? group.Failure : []);
    }

    /// <summary>
    /// Returns whether a transaction does more than delete keys that its own conditions require to be missing.
    /// </summary>
    public static bool MayChange(Transaction transaction)
    {
        if (!transaction.Success.All(static write => write is DeleteOperation { Range.IsSingle: true }))
        {
            return true;
        }

        HashSet<KeyRange> missing =
        [
            .. transaction
                .Compares.Where(static one =>
                    one is { Target: CompareTarget.Mod, Operator: CompareOperator.Equal, Number: 0 }
                )
                .Select(static one => one.Range),
        ];
        return transaction.Success.Any(write => !missing.Contains(((DeleteOperation)write).Range));
    }

    /// <summary>
    /// Returns the revision of each transaction that was applied. The transactions beyond the end of the array were not
    /// applied.
    /// </summary>
    public static Revision[] RevisionsOf(IReadOnlyList<Transaction> transactions, TransactionResult result)
    {
        int applied =
            !result.Succeeded ? 0
            : transactions.Count == 1 ? 1
            : result.AppliedCount;
        Revision[] revisions = new Revision[applied];
        long revision = result.Revision.Number;
        for (int i = revisions.Length - 1; i >= 0; i--)
        {
            revisions[i] = new Revision(revision);
            revision -= MayChange(transactions[i]) ? 1 : 0;
        }

        return revisions;
    }
}
