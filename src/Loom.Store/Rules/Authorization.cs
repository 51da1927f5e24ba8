using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Decides who may do what, and is the only place that does. Commands are checked when they are applied. They are also
/// checked before they are proposed, so that what will be refused stays out of the log. Reads and watches are checked
/// against the state that they read.
/// As in etcd, a transaction is checked by all its compares and both its branches, taken or not, nested ones too. A
/// previous pair needs permission to read. A caller that attaches a key to a lease, or ends the lease, must be allowed
/// to write all the lease's keys. That is because it decides how long those keys live. A lease without keys is its
/// owner's. Root may do everything.
/// </summary>
/// <remarks>
/// A command names the auth revision at which its caller was identified. If users or roles have changed since, the
/// command is refused, and its replica checks it again. So a permission that was taken away is gone for every later
/// entry in the log. And a user who was deleted and added again is not mistaken for the earlier one.
/// </remarks>
internal static class Authorization
{
    /// <summary>Why a command may not be applied, or 0.</summary>
    public static LoomErrorCode Check(Command command, AuthState auth, ILeaseKeys leases)
    {
        if (command.Caller is not { } caller || !auth.IsEnabled)
        {
            return 0;
        }

        LoomErrorCode refusal = Identify(caller, auth, out AuthUser? user);
        return refusal != 0 ? refusal
            : user!.IsRoot || IsPermitted(command, new Grants(user, auth, leases)) ? 0
            : LoomErrorCode.PermissionDenied;
    }

    /// <summary>Whether the caller of a command may write all keys of a range.</summary>
    public static bool MayWrite(Caller? caller, AuthState auth, KeyRange range) =>
        caller is not { } known
        || !auth.IsEnabled
        || (auth.FindUser(known.User) is { } user && (user.IsRoot || user.RangesIn(auth).MayWrite(range)));

    /// <summary>Why a caller may not read a range, or 0. Authentication is enabled.</summary>
    public static LoomErrorCode CheckRead(AuthState auth, AuthUser user, KeyRange range) =>
        user.IsRoot || user.RangesIn(auth).MayRead(range) ? 0 : LoomErrorCode.PermissionDenied;

    /// <summary>
    /// Why a caller may not run a read-only transaction, or 0: as for one that writes. Authentication is enabled.
    /// </summary>
    public static LoomErrorCode CheckRead(AuthState auth, AuthUser user, Transaction transaction, ILeaseKeys leases) =>
        user.IsRoot || IsPermitted(transaction, new Grants(user, auth, leases)) ? 0 : LoomErrorCode.PermissionDenied;

    /// <summary>
    /// Whether a caller may renew a lease. Renewals are no caller's any more (decision 0016); entries of before, which
    /// name one, are checked as they were: each lease by itself.
    /// </summary>
    public static bool MayRenew(Command command, long lease, AuthState auth, ILeaseKeys leases) =>
        command.Caller is not { } caller
        || !auth.IsEnabled
        || (auth.FindUser(caller.User) is { } user && (user.IsRoot || MayUse(lease, user, auth, leases)));

    /// <summary>For the message of a refusal: the first thing in a command that a user may not do. Null: only root may.</summary>
    public static Denial? FirstDenial(Command command, AuthUser user, AuthState auth, ILeaseKeys leases)
    {
        Grants grants = new(user, auth, leases);
        _ = IsPermitted(command, grants);
        return grants.Denial;
    }

    private static LoomErrorCode Identify(Caller caller, AuthState auth, out AuthUser? user)
    {
        user = null;
        if (caller.IsAnonymous)
        {
            return LoomErrorCode.AuthenticationRequired;
        }

        if (IsOld(caller, auth))
        {
            return LoomErrorCode.AuthRevisionOld;
        }

        user = auth.FindUser(caller.User);
        return user is null ? LoomErrorCode.PermissionDenied : 0;
    }

    private static bool IsOld(Caller caller, AuthState auth) => caller.AuthRevision != auth.Revision;

    private static bool IsPermitted(Command command, Grants grants) =>
        command switch
        {
            PutCommand put => IsPermitted(put.Put, grants),
            DeleteCommand delete => IsPermitted(delete.Delete, grants),
            TransactionCommand transaction => IsPermitted(transaction.Transaction, grants),
            LeaseGrantCommand => true,
            LeaseRevokeCommand revoke => grants.MayUse(revoke.Id),

            // Each of its leases is checked by itself.
            LeaseRenewCommand => true,

            // Root's alone, or the cluster's own.
            CompactCommand
            or LeaseExpireCommand
            or AlarmCommand
            or AuthCommand
            or AuthenticateCommand
            or AuditNoteCommand
            or ImportStep
            or TokenUseCommand => false,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static bool IsPermitted(PutOperation put, Grants grants) =>
        grants.MayWrite(KeyRange.Single(put.Key))
        && (!ShowsPrevious(put.IncludePrevious || put.Adds) || grants.MayRead(KeyRange.Single(put.Key)))
        && (put.Lease == LeaseId.None || grants.MayUse(put.Lease.Number));

    private static bool IsPermitted(DeleteOperation delete, Grants grants) =>
        grants.MayWrite(delete.Range) && (!ShowsPrevious(delete.IncludePrevious) || grants.MayRead(delete.Range));

    private static bool IsPermitted(Transaction transaction, Grants grants)
    {
        foreach (Compare compare in transaction.Compares.Each())
        {
            if (!grants.MayRead(compare.Range))
            {
                return false;
            }
        }

        return IsPermitted(transaction.Success, grants) && IsPermitted(transaction.Failure, grants);
    }

    private static bool ShowsPrevious(bool asked) => asked;

    private static bool IsPermitted(IReadOnlyList<Operation> operations, Grants grants)
    {
        foreach (Operation operation in operations.Each())
        {
            bool isPermitted = operation switch
            {
                PutOperation put => IsPermitted(put, grants),
                DeleteOperation delete => IsPermitted(delete, grants),
                RangeOperation range => grants.MayRead(range.Query.Range),
                ConflictOperation => true,
                NestedOperation nested => IsPermitted(nested.Transaction, grants),
                _ => throw new ArgumentOutOfRangeException(nameof(operations)),
            };
            if (!isPermitted)
            {
                return false;
            }
        }

        return true;
    }

    private static bool MayUse(long lease, AuthUser user, AuthState auth, ILeaseKeys leases) =>
        leases.MayUse(lease, user.Name, user.RangesIn(auth));

    /// <summary>
    /// What one command's caller may do. A lease that the command names often is looked at once: its keys are the same
    /// all through the check.
    /// </summary>
    private sealed class Grants(AuthUser user, AuthState auth, ILeaseKeys leases)
    {
        private readonly PermissionRanges ranges = user.RangesIn(auth);

        // No more than the command names.
        private SortedSet<long>? usable;

        public Denial? Denial { get; private set; }

        public bool MayRead(KeyRange range) => ranges.MayRead(range) || Deny(new Denial("read", range));

        public bool MayWrite(KeyRange range) => ranges.MayWrite(range) || Deny(new Denial("write", range));

        public bool MayUse(long lease)
        {
            if (usable?.Contains(lease) == true)
            {
                return true;
            }

            // The first that may not be used ends the check: nothing to remember.
            return Authorization.MayUse(lease, user, auth, leases)
                ? (usable ??= []).Add(lease)
                : Deny(new Denial("use", default, lease));
        }

        private bool Deny(Denial denial)
        {
            Denial = denial;
            return false;
        }
    }
}
