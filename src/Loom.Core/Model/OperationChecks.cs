using System.Globalization;

namespace Loom.Store.Model;

/// <summary>
/// What makes an operation impossible whatever the state. A client, a member and apply all check it, in etcd's order.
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
    private static readonly RequestError InvalidSort = new(LoomErrorCode.InvalidSort);

    public static RequestError? Check(RangeQuery query) =>
        CheckKey(query.Range.Start) ?? (query.SortTarget > SortTarget.Value ? InvalidSort : null);

    public static RequestError? Check(PutOperation put)
    {
        RequestError? key = CheckKey(put.Key);
        return key
            ?? (
                put.KeepValue && !put.Value.IsEmpty ? ValueProvided
                : put.KeepLease && put.Lease != LeaseId.None ? LeaseProvided
                : put.Adds && (put.KeepValue || put.Lease != LeaseId.None || StoredNumber.Read(put.Value.Span) is null)
                    ? NoAmount
                : null
            );
    }

    public static RequestError? Check(DeleteOperation delete) => CheckKey(delete.Range.Start);

    public static RequestError? CheckForm(Transaction transaction, OperationLimits limits)
    {
        int together = limits.Together;
        RequestError? error = CheckOperations(transaction, limits.InList, OperationLimits.MaxNesting, ref together);
        return error?.Code == LoomErrorCode.TooManyOperations ? TooMany(limits) : error;
    }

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

    private static RequestError TooMany(OperationLimits limits) =>
        new(
            LoomErrorCode.TooManyOperations,
            string.Create(
                CultureInfo.InvariantCulture,
                $"a transaction has more than {limits.InList:N0} conditions or operations in one list, nested ones counted in, or {limits.Together:N0} in all. Split it, or raise LoomOptions.MaxTransactionOperations (--max-txn-ops), which may be {OperationLimits.MaxOperations:N0}"
            )
        );

    /// <summary>
    /// A transaction uses up the longest of its three lists; what is nested in it shares the rest. Every operation uses
    /// up what the whole request may hold.
    /// </summary>
    private static RequestError? CheckOperations(Transaction transaction, int budget, int nesting, ref int together)
    {
        int used = Math.Max(transaction.Compares.Count, Math.Max(transaction.Success.Count, transaction.Failure.Count));
        together -= transaction.Compares.Count + transaction.Success.Count + transaction.Failure.Count;
        if (used > budget || together < 0 || (nesting == 0 && used > 0))
        {
            // Its text is the caller's, who knows the limits.
            return new RequestError(LoomErrorCode.TooManyOperations, "");
        }

        foreach (Compare compare in transaction.Compares.Each())
        {
            if (CheckKey(compare.Range.Start) is { } error)
            {
                return error;
            }
        }

        return CheckBranch(transaction.Success, budget - used, nesting, ref together)
            ?? CheckBranch(transaction.Failure, budget - used, nesting, ref together);
    }

    private static RequestError? CheckBranch(
        IReadOnlyList<Operation> operations,
        int budget,
        int nesting,
        ref int together
    )
    {
        foreach (Operation operation in operations.Each())
        {
            RequestError? error = operation switch
            {
                PutOperation put => Check(put),
                DeleteOperation delete => Check(delete),
                RangeOperation range => Check(range.Query),
                NestedOperation nested => CheckOperations(nested.Transaction, budget, nesting - 1, ref together),
                ConflictOperation => null,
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
