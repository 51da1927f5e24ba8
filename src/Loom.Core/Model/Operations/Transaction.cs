using Loom.Core.Model;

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
    /// The maximum memory that all results of the transaction may take together, in bytes, like
    /// <see cref="RangeQuery.MaxBytes"/>. For a transaction that writes, the size of both branches is estimated before
    /// it is proposed. So if it is refused, nothing was applied.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>
    /// Whether its operations are transactions that are applied one after the other (<see cref="TransactionGroup"/>).
    /// </summary>
    internal bool IsGroup { get; init; }

    /// <summary>
    /// A request to join, use or leave the cluster's queue of processes that wait to change the same keys, or null.
    /// That queue only saves conflicts, and no outcome depends on it (rule X5).
    /// </summary>
    internal TurnRequest? Turn { get; init; }

    /// <summary>
    /// Whether the transaction adds or finishes jobs, which decides how much of the quota it may fill (rule J5). It
    /// overrides the roles of nested transactions.
    /// </summary>
    internal BacklogRole BacklogRole { get; init; }

    /// <summary>Returns the puts of both branches, nested ones too, in their order.</summary>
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

    /// <summary>
    /// Returns the same transaction with each put replaced. The function gets the puts in the order of
    /// <see cref="Puts"/>.
    /// </summary>
    internal Transaction WithPuts(Func<PutOperation, PutOperation> replace)
    {
        return this with { Success = [.. Success.Select(Replace)], Failure = [.. Failure.Select(Replace)] };

        Operation Replace(Operation operation) =>
            operation is PutOperation put ? replace(put)
            : operation is NestedOperation nested ? new NestedOperation(nested.Transaction.WithPuts(replace))
            : operation;
    }

    /// <summary>Returns the keys and ranges that the transaction may put or delete, in either branch.</summary>
    internal List<KeyRange> Written()
    {
        List<KeyRange> written = new(Success.Count);
        AddWritten(Success, written);
        AddWritten(Failure, written);
        return written;
    }

    /// <summary>
    /// Whether neither branch can write, so that the transaction needs no log entry. A nested transaction counts as a
    /// write, as in etcd.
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
