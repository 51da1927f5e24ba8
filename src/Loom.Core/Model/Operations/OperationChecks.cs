using System.Globalization;

namespace Loom.Core.Model;

/// <summary>
/// Finds the faults that make an operation invalid whatever the store holds, such as an empty key. Clients, members and
/// apply all run these checks, in etcd's order. Each check returns the first fault, or null.
/// </summary>
internal static class OperationChecks
{
    private static readonly RequestError EmptyKey = new(LoomErrorCode.EmptyKey);
    private static readonly RequestError ValueProvided = new(LoomErrorCode.ValueProvided);
    private static readonly RequestError LeaseProvided = new(LoomErrorCode.LeaseProvided);
    private static readonly RequestError NoAmount = new(
        LoomErrorCode.InvalidRequest,
        "a put that adds needs a decimal number, and no lease"
    );
    private static readonly RequestError NoRequiredIndexes = new(
        LoomErrorCode.InvalidRequest,
        "a put has a list of indexes that cannot be read, or its key is no record of a map"
    );
    private static readonly RequestError NoGroup = new(
        LoomErrorCode.InvalidRequest,
        "a group must have 1 to 1,000 nested transactions without a failure branch"
    );
    private static readonly RequestError NoTurn = new(
        LoomErrorCode.InvalidRequest,
        "a request for a turn needs a known step, 20,000 keys at most, and no operations unless it uses the turn"
    );
    private static readonly RequestError UnknownCondition = new(
        LoomErrorCode.FeatureNotSupported,
        "a condition has a target or an operator that this version does not know. Build it with Conditions"
    );
    private static readonly RequestError InvalidSort = new(LoomErrorCode.InvalidSort);

    public static RequestError? Check(RangeQuery query) =>
        CheckKey(query.Range.Start)
        ?? (
            query.SortTarget > SortTarget.Value || query.SortOrder > SortOrder.Descend
                ? InvalidSort
                : IndexChecks.Check(query)
        );

    public static RequestError? Check(PutOperation put)
    {
        RequestError? key = CheckKey(put.Key);
        return key
            ?? (
                put.KeepValue && !put.Value.IsEmpty ? ValueProvided
                : put.KeepLease && put.Lease != LeaseId.None ? LeaseProvided
                : put.Adds && (put.KeepValue || put.Lease != LeaseId.None || StoredNumber.Read(put.Value.Span) is null)
                    ? NoAmount
                : !put.RequiredIndexes.IsEmpty && !IndexChecks.HasValidRequirements(put) ? NoRequiredIndexes
                : null
            );
    }

    public static RequestError? Check(DeleteOperation delete) => CheckKey(delete.Range.Start);

    public static RequestError? CheckForm(Transaction transaction)
    {
        if (transaction.IsGroup && !TransactionGroup.IsWellFormed(transaction))
        {
            return NoGroup;
        }

        if (
            transaction.Turn
                is { Step: < TurnStep.JoinIfContended or > TurnStep.Leave }
                    or { Keys.Count: > TurnRequest.MaxKeys }
            || transaction
                is { Turn: { Step: not (TurnStep.Use or TurnStep.UseAndRejoin) } }
                    and not { Compares: [], Success: [], Failure: [] }
        )
        {
            return NoTurn;
        }

        int room = OperationLimits.MaxOperations;
        return CheckOperations(transaction, OperationLimits.MaxNesting, ref room)
            ?? (UsesIndexes(transaction) ? IndexChecks.Check(transaction) : null);
    }

    private static bool UsesIndexes(Transaction transaction) =>
        transaction.Success.Any(UsesIndexes) || transaction.Failure.Any(UsesIndexes);

    private static bool UsesIndexes(Operation operation) =>
        operation is IndexOperation or RangeOperation { Query.Source: not RangeSource.Keys }
        || (operation is NestedOperation nested && UsesIndexes(nested.Transaction));

    // An unknown condition must not reach the log, where each member would take it for a newer version's and stop.
    private static RequestError? Check(Compare compare) =>
        compare
            is {
                Target: >= CompareTarget.Version and <= CompareTarget.Count,
                Operator: >= CompareOperator.Equal and <= CompareOperator.NotEqual
            }
            ? CheckKey(compare.Range.Start) ?? IndexChecks.Check(compare)
            : UnknownCondition;

    private static RequestError? CheckKey(ReadOnlyMemory<byte> key) =>
        key.IsEmpty ? EmptyKey
        : key.Length > OperationLimits.MaxKeyBytes ? LongKey(key.Length)
        : null;

    private static RequestError LongKey(int bytes) =>
        new(
            LoomErrorCode.InvalidRequest,
            string.Create(
                CultureInfo.InvariantCulture,
                $"a key is {bytes:N0} bytes long, and 65,535 are the most. Shorten it, or put the long part into the value"
            )
        );

    private static RequestError TooMany() =>
        new(
            LoomErrorCode.TooManyOperations,
            string.Create(
                CultureInfo.InvariantCulture,
                $"a transaction has more than {OperationLimits.MaxOperations:N0} conditions and operations, or is nested more than {OperationLimits.MaxNesting} deep. Split it, or change many records with UpdateInStepsAsync"
            )
        );

    /// <summary>Checks the size and the operations of a transaction, and of all transactions nested in it.</summary>
    /// <param name="transaction">The request, or a transaction inside it.</param>
    /// <param name="nesting">How many levels may still follow.</param>
    /// <param name="room">How many more conditions and operations the whole request may have.</param>
    private static RequestError? CheckOperations(Transaction transaction, int nesting, ref int room)
    {
        int used = transaction.Compares.Count + transaction.Success.Count + transaction.Failure.Count;
        room -= used;
        if (room < 0 || (nesting == 0 && used > 0))
        {
            return TooMany();
        }

        foreach (Compare compare in transaction.Compares.Each())
        {
            if (Check(compare) is { } error)
            {
                return error;
            }
        }

        return CheckBranch(transaction.Success, nesting, ref room)
            ?? CheckBranch(transaction.Failure, nesting, ref room);
    }

    private static RequestError? CheckBranch(IReadOnlyList<Operation> operations, int nesting, ref int room)
    {
        foreach (Operation operation in operations.Each())
        {
            RequestError? error = operation switch
            {
                PutOperation put => Check(put),
                DeleteOperation delete => Check(delete),
                RangeOperation range => IndexChecks.CheckInside(range.Query) ?? Check(range.Query),
                NestedOperation nested => CheckOperations(nested.Transaction, nesting - 1, ref room),
                ConflictOperation or IndexOperation => null,
                _ => throw new ArgumentOutOfRangeException(nameof(operations)),
            };
            if (error is not null)
            {
                return error;
            }
        }

        return null;
    }
}
