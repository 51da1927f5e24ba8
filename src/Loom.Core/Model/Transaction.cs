using Loom.Store.Model;

namespace Loom.LowLevel;

/// <summary>
/// A transaction in etcd's form: if all conditions hold, the store applies one list of operations, and otherwise
/// another. All of it happens atomically, at one revision.
/// </summary>
public sealed record Transaction
{
    /// <summary>Creates a transaction from its conditions and its two branches.</summary>
    public Transaction(
        IReadOnlyList<Compare> compares,
        IReadOnlyList<Operation> success,
        IReadOnlyList<Operation> failure
    )
    {
        Compares = compares;
        Success = success;
        Failure = failure;
    }

    /// <summary>The conditions. With none, the transaction always succeeds.</summary>
    public IReadOnlyList<Compare> Compares { get; init; }

    /// <summary>The operations to apply if all conditions hold.</summary>
    public IReadOnlyList<Operation> Success { get; init; }

    /// <summary>The operations to apply if a condition does not hold.</summary>
    public IReadOnlyList<Operation> Failure { get; init; }

    /// <summary>
    /// As <see cref="RangeQuery.MaxBytes"/>, for all that a transaction returns together. Of one that writes it is
    /// estimated before it is proposed, with both branches: when it is refused, nothing was applied.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>The history that the revisions in its conditions are of. Any other refuses it with NewEpoch (H3).</summary>
    internal StoreHistory? History { get; init; }

    /// <summary>Whether its operations are transactions that are applied one after the other (<see cref="TransactionGroup"/>).</summary>
    internal bool IsGroup { get; init; }

    /// <summary>What it does in the queue of turns, if anything. No outcome depends on it (X5).</summary>
    internal TurnRequest? Turn { get; init; }

    /// <summary>Its puts in both branches, nested ones too, in the order in which they stand.</summary>
    internal List<PutOperation> Puts()
    {
        List<PutOperation> puts = [];
        foreach (Operation operation in Success.Concat(Failure))
        {
            if (operation is PutOperation put)
            {
                puts.Add(put);
            }
            else if (operation is NestedOperation nested)
            {
                puts.AddRange(nested.Transaction.Puts());
            }
        }

        return puts;
    }

    /// <summary>The same transaction with each put replaced. The function gets them in the order of <see cref="Puts"/>.</summary>
    internal Transaction WithPuts(Func<PutOperation, PutOperation> replace)
    {
        return this with { Success = [.. Success.Select(Replace)], Failure = [.. Failure.Select(Replace)] };

        Operation Replace(Operation operation) =>
            operation is PutOperation put ? replace(put)
            : operation is NestedOperation nested ? new NestedOperation(nested.Transaction.WithPuts(replace))
            : operation;
    }

    /// <summary>What it may put or delete, in either branch.</summary>
    internal List<KeyRange> Written()
    {
        List<KeyRange> written = new(Success.Count);
        AddWritten(Success, written);
        AddWritten(Failure, written);
        return written;
    }

    /// <summary>
    /// True when neither branch can write: such a transaction needs no log entry. A nested one counts as a write, as in
    /// etcd.
    /// </summary>
    public bool IsReadOnly =>
        Turn is null && Success.All(o => o is RangeOperation) && Failure.All(o => o is RangeOperation);

    private static void AddWritten(IReadOnlyList<Operation> branch, List<KeyRange> written)
    {
        for (int i = 0; i < branch.Count; i++)
        {
            switch (branch[i])
            {
                case PutOperation put:
                    written.Add(KeyRange.Single(put.Key));
                    break;
                case DeleteOperation delete:
                    written.Add(delete.Range);
                    break;
                case NestedOperation nested:
                    AddWritten(nested.Transaction.Success, written);
                    AddWritten(nested.Transaction.Failure, written);
                    break;
            }
        }
    }
}
