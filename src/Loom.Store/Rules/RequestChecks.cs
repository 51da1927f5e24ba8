using System.Globalization;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// What makes a request impossible whatever the state: checked before a proposal, so that the log stays clean, and
/// again in apply. Order as in etcd: the first fault found is the response.
/// In two steps: <see cref="CheckForm(Command, OperationLimits)"/> costs no more than reading the request, so it may
/// come before the caller is known; <see cref="CheckKeys"/> sorts the keys, and comes after.
/// </summary>
internal static class RequestChecks
{
    private static readonly RequestError EmptyKey = new(LoomErrorCode.EmptyKey);
    private static readonly RequestError ValueProvided = new(LoomErrorCode.ValueProvided);
    private static readonly RequestError LeaseProvided = new(LoomErrorCode.LeaseProvided);
    private static readonly RequestError InvalidSort = new(LoomErrorCode.InvalidSort);
    private static readonly RequestError Duplicate = new(LoomErrorCode.DuplicateKey);

    private static readonly RequestError UnknownAlarm = new(
        LoomErrorCode.InvalidRequest,
        "this kind of alarm is not known. Name NOSPACE or CORRUPT"
    );

    private static readonly RequestError NoLeaseId = new(
        LoomErrorCode.InvalidRequest,
        "a lease needs an id other than 0. Leave it out, and one is chosen"
    );
    private static readonly RequestError LongLease = new(LoomErrorCode.LeaseTooLong);
    private static readonly RequestError ShortLease = new(
        LoomErrorCode.InvalidRequest,
        "a lease lives at least one second. Ask for more"
    );

    /// <summary>As apply asks: by the bounds of the log, which every member of every setting holds.</summary>
    public static RequestError? Check(Command command) =>
        CheckForm(command, OperationLimits.OfLog) ?? CheckKeys(command);

    /// <summary>The fault of a transaction that writes a key twice.</summary>
    public static RequestError? CheckKeys(Command command) =>
        command is TransactionCommand { Transaction: { } transaction } && DuplicateKeys.Has(transaction)
            ? Duplicate
            : null;

    public static RequestError? CheckForm(Command command, OperationLimits limits) =>
        command switch
        {
            LeaseGrantCommand grant => grant.Seconds > Lease.MaxSeconds ? LongLease
            : grant.Seconds < 1 ? ShortLease
            : grant.Id == 0 ? NoLeaseId
            : null,
            PutCommand put => Check(put.Put),
            DeleteCommand delete => Check(delete.Delete),
            TransactionCommand transaction => CheckForm(transaction.Transaction, limits),
            AuthCommand or AuthenticateCommand => AuthChecks.Check(command),
            AlarmCommand alarm => alarm.Alarm.Kind is < AlarmKind.NoSpace or > AlarmKind.LowDisk ? UnknownAlarm : null,
            CompactCommand
            or LeaseRevokeCommand
            or LeaseRenewCommand
            or LeaseExpireCommand
            or AuditNoteCommand
            or ImportStep
            or TokenUseCommand => null,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    public static RequestError? Check(RangeQuery query) =>
        CheckKey(query.Range.Start) ?? (query.SortTarget > SortTarget.Value ? InvalidSort : null);

    public static RequestError? Check(PutOperation put)
    {
        RequestError? key = CheckKey(put.Key);
        return key
            ?? (
                put.IgnoreValue && !put.Value.IsEmpty ? ValueProvided
                : put.IgnoreLease && put.Lease != 0 ? LeaseProvided
                : null
            );
    }

    public static RequestError? Check(DeleteOperation delete) => CheckKey(delete.Range.Start);

    public static RequestError? CheckForm(Transaction transaction, OperationLimits limits)
    {
        int together = limits.Together;
        RequestError? error = CheckOperations(transaction, limits.InList, CommandLimits.MaxNesting, ref together);
        return error?.Code == LoomErrorCode.TooManyOperations ? TooMany(limits) : error;
    }

    private static RequestError? CheckKey(ReadOnlyMemory<byte> key) =>
        key.IsEmpty ? EmptyKey
        : key.Length > CommandLimits.MaxKeyBytes ? LongKey(key.Length)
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
                $"a transaction has more than {limits.InList:N0} conditions or operations in one list, nested ones counted in, or {limits.Together:N0} in all. Split it, or raise LoomOptions.MaxTransactionOperations (--max-txn-ops), which may be {CommandLimits.MaxOperations:N0}"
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

        foreach (Compare compare in transaction.Compares)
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
        foreach (Operation operation in operations)
        {
            RequestError? error = operation switch
            {
                PutOperation put => Check(put),
                DeleteOperation delete => Check(delete),
                RangeOperation range => Check(range.Query),
                NestedOperation nested => CheckOperations(nested.Transaction, budget, nesting - 1, ref together),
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

/// <summary>How many operations a transaction may have.</summary>
/// <param name="InList">As etcd counts: in the longest of its three lists, what is nested in it counted in.</param>
/// <param name="Together">Of the whole request: the rule above lets nested transactions multiply.</param>
internal readonly record struct OperationLimits(int InList, int Together)
{
    /// <summary>
    /// What stands in the log was accepted when it was proposed, maybe by a member with a higher limit: apply holds only what
    /// protects the member.
    /// </summary>
    public static OperationLimits OfLog { get; } = new(CommandLimits.MaxOperations, int.MaxValue);

    /// <summary>What a member accepts with a setting.</summary>
    public static OperationLimits Of(int setting) => new(setting, CommandLimits.MaxOperationsTogether);
}
