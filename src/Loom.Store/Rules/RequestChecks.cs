using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// What makes a request impossible whatever the state: checked before a proposal, so that the log stays clean, and
/// again in apply. Order as in etcd: the first fault found is the response.
/// In two steps: <see cref="CheckForm"/> costs no more than reading the request, so it may
/// come before the caller is known; <see cref="CheckKeys"/> sorts the keys, and comes after.
/// </summary>
internal static class RequestChecks
{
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

    /// <summary>Both steps, as apply asks.</summary>
    public static RequestError? Check(Command command) => CheckForm(command) ?? CheckKeys(command);

    /// <summary>The fault of a transaction that writes a key twice.</summary>
    public static RequestError? CheckKeys(Command command) =>
        command is TransactionCommand { Transaction: { } transaction } && WritesKeyTwice(transaction)
            ? Duplicate
            : null;

    public static RequestError? CheckForm(Command command) =>
        command switch
        {
            LeaseGrantCommand grant => grant.Seconds > Lease.MaxSeconds ? LongLease
            : grant.Seconds < 1 ? ShortLease
            : grant.Id == 0 ? NoLeaseId
            : null,
            PutCommand put => OperationChecks.Check(put.Put),
            DeleteCommand delete => OperationChecks.Check(delete.Delete),
            TransactionCommand transaction => OperationChecks.CheckForm(transaction.Transaction),
            AuthCommand or AuthenticateCommand => AuthChecks.Check(command),
            AlarmCommand alarm => alarm.Alarm.Kind is < AlarmKind.NoSpace or > AlarmKind.LostWrites
                ? UnknownAlarm
                : null,
            CompactCommand
            or LeaseRevokeCommand
            or LeaseRenewCommand
            or LeaseExpireCommand
            or AuditNoteCommand
            or ImportStep
            or TokenUseCommand => null,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    /// <summary>The transactions of a group may write the same key, because each has its own revision.</summary>
    private static bool WritesKeyTwice(Transaction transaction) =>
        transaction.IsGroup
            ? Enumerable
                .Range(0, transaction.Success.Count)
                .Any(i => DuplicateKeys.Has(TransactionGroup.At(transaction, i)))
            : DuplicateKeys.Has(transaction);
}
