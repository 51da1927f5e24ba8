using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Decides a transaction, in etcd's order of steps. If any step refuses it, nothing is written.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>All conditions, including nested ones, are evaluated against the state before the transaction. That chooses
/// the branches.</item>
/// <item>The chosen branches are checked for a refusal: first a conflict, then the puts, then the revisions of
/// ranges.</item>
/// <item>Their operations run in order, and later ones see the writes of earlier ones.</item>
/// </list>
/// </remarks>
internal static class TransactionRule
{
    public static Decision Decide(Transaction transaction, StagedView state, bool wantsResult)
    {
        List<bool> path = [];
        Choose(transaction, state, path);
        int at = 0;

        // A conflict comes first, because a stale read may be why a put names a key or a lease that is gone (rule X1).
        LoomErrorCode refusal = Check(transaction, state, path, ref at, static (operation, _) =>
            operation is ConflictOperation ? LoomErrorCode.Conflict : 0
        );
        if (refusal == 0)
        {
            at = 0;
            refusal = Check(transaction, state, path, ref at, static (operation, view) =>
                operation is PutOperation put ? CheckPut(put, view) : 0
            );
        }

        if (refusal == 0)
        {
            refusal = CheckRanges(transaction, state, path);
        }

        at = 0;
        OperationResult[] results = [];
        refusal = refusal != 0 ? refusal : Run(transaction, state, state, path, ref at, wantsResult, out results);
        if (refusal != 0)
        {
            return Decision.Refuse(refusal, state.Batch.BeginRevision);
        }

        Outcome outcome = new(0, path[0] ? 1 : 0, state.Revision, state.Sum);
        return new Decision(
            outcome,
            wantsResult
                ? new TransactionResult
                {
                    Revision = new Revision(state.Revision),
                    Succeeded = path[0],
                    Results = results,
                    Counter = state.Sum,
                }
                : null
        );
    }

    /// <summary>Runs a read-only transaction on a published state.</summary>
    public static LoomErrorCode Read(Transaction transaction, IReadState state, out TransactionResult? result)
    {
        List<bool> path = [];
        Choose(transaction, state, path);
        LoomErrorCode refusal = CheckRanges(transaction, state, path);
        result =
            refusal == 0
                ? new TransactionResult
                {
                    Revision = new Revision(state.Revision),
                    Succeeded = path[0],
                    Results = ReadBranch(transaction, state, path),
                }
                : null;
        return refusal;
    }

    private static OperationResult[] ReadBranch(Transaction transaction, IReadState state, List<bool> path)
    {
        IReadOnlyList<Operation> reads = Branch(transaction, path[0]);
        if (reads.Count > 1 && reads.All(static read => read is RangeOperation range && RangeRule.IsGet(range.Query)))
        {
            return RangeReads.Together(reads, state);
        }

        // Only a write can be refused while it runs.
        int at = 0;
        _ = Run(transaction, state, null, path, ref at, wantsResult: true, out OperationResult[] results);
        return results;
    }

    private static IReadOnlyList<Operation> Branch(Transaction transaction, bool held) =>
        held ? transaction.Success : transaction.Failure;

    /// <summary>
    /// Evaluates the conditions, and adds to <paramref name="path"/> which branch each transaction takes, in the order
    /// in which the run will meet them.
    /// </summary>
    private static void Choose(Transaction transaction, IReadState state, List<bool> path)
    {
        bool held = true;
        foreach (Compare compare in transaction.Compares.Each())
        {
            if (!CompareRule.Holds(compare, state))
            {
                held = false;
                break;
            }
        }

        path.Add(held);
        foreach (Operation operation in Branch(transaction, held).Each())
        {
            if (operation is NestedOperation nested)
            {
                Choose(nested.Transaction, state, path);
            }
        }
    }

    private static LoomErrorCode Check<TState>(
        Transaction transaction,
        TState state,
        List<bool> path,
        ref int at,
        Func<Operation, TState, LoomErrorCode> check
    )
        where TState : IReadState
    {
        foreach (Operation operation in Branch(transaction, path[at++]).Each())
        {
            LoomErrorCode refusal = operation is NestedOperation nested
                ? Check(nested.Transaction, state, path, ref at, check)
                : check(operation, state);
            if (refusal != 0)
            {
                return refusal;
            }
        }

        return 0;
    }

    private static LoomErrorCode CheckPut(PutOperation put, StagedView state)
    {
        LoomErrorCode refusal = PutRule.CheckKey(put, state);
        return refusal != 0 ? refusal : PutRule.CheckLease(put, state.Leases);
    }

    /// <summary>
    /// Checks the revisions that the ranges ask for, against the revision before the transaction. So the transaction's
    /// own revision counts as the future. A negative revision counts as old, unlike outside a transaction.
    /// </summary>
    private static LoomErrorCode CheckRanges(Transaction transaction, IReadState state, List<bool> path)
    {
        int at = 0;
        return Check(transaction, state, path, ref at, static (operation, view) =>
        {
            long revision = operation is RangeOperation range ? range.Query.Revision.Number : 0;
            return revision == 0 ? 0
                : revision > view.Revision ? LoomErrorCode.FutureRevision
                : revision < view.CompactRevision ? LoomErrorCode.Compacted
                : 0;
        });
    }

    /// <summary>
    /// Runs the operations of the branch that a transaction's conditions have chosen, which <paramref name="path"/>
    /// gives at the position <paramref name="at"/>. Returns the error code of a refusal, or 0.
    /// </summary>
    private static LoomErrorCode Run(
        Transaction transaction,
        IReadState reads,
        StagedView? writes,
        List<bool> path,
        ref int at,
        bool wantsResult,
        out OperationResult[] results
    )
    {
        IReadOnlyList<Operation> operations = Branch(transaction, path[at++]);
        results = wantsResult && operations.Count > 0 ? new OperationResult[operations.Count] : [];
        LoomErrorCode refusal = 0;
        for (int i = 0; i < operations.Count && refusal == 0; i++)
        {
            OperationResult? result;
            Operation operation = operations[i];
            switch (operation)
            {
                case PutOperation put:
                    refusal = PutRule.Stage(put, writes!, wantsResult, out PutResult? response);
                    result = response;
                    break;
                case DeleteOperation delete:
                    DeleteRule.Stage(delete, writes!, wantsResult, out DeleteResult? deleted);
                    result = deleted;
                    break;
                case IndexOperation change:
                    refusal = CatalogRule.Stage(change, writes!);
                    result = new PutResult { Revision = new Revision(reads.Revision) };
                    break;
                case RangeOperation { Query.Source: not RangeSource.Keys } when writes is not null:
                    // No proposer sends this. A read of an index throws if that is not built, which would stop apply.
                    refusal = LoomErrorCode.InvalidRequest;
                    result = null;
                    break;
                case RangeOperation range:
                    result = writes is null
                        ? RangeRule.Run(range.Query, reads)
                        : writes.Responses.Range(range.Query, wantsResult);
                    break;
                case NestedOperation nested:
                    bool held = path[at];
                    refusal = Run(
                        nested.Transaction,
                        reads,
                        writes,
                        path,
                        ref at,
                        wantsResult,
                        out OperationResult[] inner
                    );
                    result = wantsResult
                        ? new TransactionResult
                        {
                            Revision = new Revision(reads.Revision),
                            Succeeded = held,
                            Results = inner,
                        }
                        : null;
                    break;
                default:
                    throw new ArgumentOutOfRangeException(nameof(transaction));
            }

            if (wantsResult)
            {
                results[i] = result!;
            }
        }

        return refusal;
    }
}
