using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Finds the faults that make a request invalid in any state. The checks run before the proposal, to keep the log
/// clean, and again in apply. They have etcd's order, and the first fault is reported.
/// </summary>
/// <remarks>
/// There are two steps. <see cref="CheckForm"/> costs no more than reading the request, so it may run before the caller
/// is known. <see cref="CheckKeys"/> sorts the keys, and runs afterwards.
/// </remarks>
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

    private static readonly RequestError StepOfStore = new(
        LoomErrorCode.InvalidRequest,
        "only the store itself builds an index, sweeps it, or notes its use. Define the index, and wait for its build"
    );

    /// <summary>
    /// Checks that a command is well formed, is one that a caller may send, and writes no key twice, as is done when it is
    /// applied. Returns the first fault, or null.
    /// </summary>
    public static RequestError? Check(Command command) =>
        CheckForm(command) ?? (command.Caller is null ? null : CheckOfCaller(command)) ?? CheckKeys(command);

    /// <summary>
    /// Returns a fault if a well-formed command is a part of the store's own upkeep of indexes, or else null. No caller may
    /// send those, not even root: the store paces them, and stops a build before it fills the quota (rule X7).
    /// </summary>
    public static RequestError? CheckOfCaller(Command command) =>
        command
            is TransactionCommand
            {
                Transaction.Success: [
                    IndexOperation
                    {
                        Action: IndexAction.Build or IndexAction.Fill or IndexAction.Sweep or IndexAction.NoteUse
                    },
                    ..,
                ]
            }
            ? StepOfStore
            : null;

    /// <summary>Returns a fault if the command is a transaction that writes a key twice, or else null.</summary>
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
            AlarmCommand { Raises: false, Alarm.Kind: Alarm.RestorePause } => null,
            AlarmCommand alarm => alarm.Alarm.Kind is < AlarmKind.NoSpace or > AlarmKind.LostWrites
                ? UnknownAlarm
                : null,
            ControlCommand => null,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    /// <summary>
    /// Returns whether a transaction writes a key twice. Those of a group are checked one by one: they may write the
    /// same key, because each has its own revision.
    /// </summary>
    private static bool WritesKeyTwice(Transaction transaction) =>
        transaction.IsGroup
            ? DuplicateKeys.Has(new Transaction([], [], transaction.Failure))
                || transaction.Success.Any(static one => DuplicateKeys.Has(((NestedOperation)one).Transaction))
            : DuplicateKeys.Has(transaction);
}
