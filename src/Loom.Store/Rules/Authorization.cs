using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Decides who may do what, and is the only place that does. Commands are checked when they are applied, and also
/// before they are proposed, so that forbidden ones stay out of the log. Reads and watches are checked against the
/// state that they read.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>As in etcd, a transaction is checked with all its conditions and both branches, whether taken or not,
/// including nested ones.</item>
/// <item>Returning a previous value needs permission to read.</item>
/// <item>To attach a key to a lease or to end a lease, the caller must be allowed to write all keys of the lease,
/// because that decides how long they live. A lease without keys belongs to its owner.</item>
/// <item>Root may do everything.</item>
/// </list>
/// <para>A command names the auth revision at which its caller was identified. If users or roles have changed since,
/// the command is refused, and its replica checks it again. So a revoked permission is gone for every later entry in
/// the log, and a user who was deleted and added again is not mistaken for the earlier one.</para>
/// </remarks>
internal static class Authorization
{
    /// <summary>Returns the code with which a command is refused for its caller, or 0 if it is permitted.</summary>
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

    /// <summary>Returns whether the caller of a command may write all keys of a range.</summary>
    public static bool MayWrite(Caller? caller, AuthState auth, KeyRange range) =>
        caller is not { } known
        || !auth.IsEnabled
        || (auth.FindUser(known.User) is { } user && (user.IsRoot || user.RangesIn(auth).MayWrite(range)));

    /// <summary>
    /// Returns PermissionDenied if a user may not read a range, or else 0. Call it only while authentication is
    /// enabled.
    /// </summary>
    public static LoomErrorCode CheckRead(AuthState auth, AuthUser user, KeyRange range) =>
        user.IsRoot || user.RangesIn(auth).MayRead(range) ? 0 : LoomErrorCode.PermissionDenied;

    /// <summary>
    /// Returns PermissionDenied if a user may not run a read-only transaction, or else 0. The rules are those of a
    /// transaction that writes. Call it only while authentication is enabled.
    /// </summary>
    public static LoomErrorCode CheckRead(AuthState auth, AuthUser user, Transaction transaction, ILeaseKeys leases) =>
        user.IsRoot || IsPermitted(transaction, new Grants(user, auth, leases)) ? 0 : LoomErrorCode.PermissionDenied;

    /// <summary>
    /// Returns the first thing in a command that a user may not do, for the message of the refusal. Returns null if the
    /// command as a whole is only for root.
    /// </summary>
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

            // Only root or the cluster itself may send these.
            CompactCommand
            or LeaseRenewCommand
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
        && (!(put.IncludePrevious || put.Adds) || grants.MayRead(KeyRange.Single(put.Key)))
        && (put.Lease == LeaseId.None || grants.MayUse(put.Lease.Number));

    /// <summary>
    /// An index reads all records of its map, refuses writes to them, and writes fill keys. So a caller that changes it must be
    /// allowed all that. Indexing one record only does earlier what the index's definer has asked for. A shape speaks
    /// for all records, and for no other key.
    /// </summary>
    private static bool IsPermitted(IndexOperation change, Grants grants)
    {
        MapKeys map = new(change.Map);
        return change.Action switch
        {
            IndexAction.IndexRecord => grants.MayWrite(change.Records),
            IndexAction.SetShape => grants.MayRead(map.Records) && grants.MayWrite(map.Records),
            _ => grants.MayRead(map.Records) && grants.MayWrite(map.Whole),
        };
    }

    private static bool IsPermitted(DeleteOperation delete, Grants grants) =>
        grants.MayWrite(delete.Range) && (!delete.IncludePrevious || grants.MayRead(delete.Range));

    private static bool IsPermitted(Transaction transaction, Grants grants)
    {
        foreach (Compare compare in transaction.Compares.Each())
        {
            if (!grants.MayRead(compare.Source.KeysBehind(compare.Range)))
            {
                return false;
            }
        }

        return IsPermitted(transaction.Success, grants) && IsPermitted(transaction.Failure, grants);
    }

    private static bool IsPermitted(IReadOnlyList<Operation> operations, Grants grants)
    {
        foreach (Operation operation in operations.Each())
        {
            bool isPermitted = operation switch
            {
                PutOperation put => IsPermitted(put, grants),
                DeleteOperation delete => IsPermitted(delete, grants),
                RangeOperation range => grants.MayRead(range.Query.Source.KeysBehind(range.Query.Range)),
                IndexOperation change => IsPermitted(change, grants),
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
    /// Checks what the caller of one command may do, and remembers the first denial. A lease that the command names
    /// several times is checked once, because its keys do not change during the check.
    /// </summary>
    private sealed class Grants(AuthUser user, AuthState auth, ILeaseKeys leases)
    {
        private readonly PermissionRanges ranges = user.RangesIn(auth);

        // The leases that were found usable. There are no more of them than the command names.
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

            // A lease that may not be used ends the check, so it need not be remembered.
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
