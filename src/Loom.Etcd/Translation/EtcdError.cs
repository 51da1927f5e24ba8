using Grpc.Core;
using Loom.AspNetCore.Calls;

namespace Loom.Etcd.Translation;

/// <summary>Translates the store's errors into etcd's gRPC errors.</summary>
/// <remarks>The code and the exact text of an error are part of etcd's API, because clients compare the text. So each
/// is written once, here. The trailers also carry Loom's own message: what happened, what is known of the
/// write, and what to do.</remarks>
internal static class EtcdError
{
    public const string NoLeader = "etcdserver: no leader";
    public const string LeaderChanged = "etcdserver: leader changed";
    public const string TimedOut = "etcdserver: request timed out";
    public const string TooManyRequests = "etcdserver: too many requests";
    public const string TooManyOperations = "etcdserver: too many operations in txn request";
    public const string DuplicateKey = "etcdserver: duplicate key given in txn request";
    public const string TooLarge = "etcdserver: request is too large";
    public const string Compacted = "etcdserver: mvcc: required revision has been compacted";
    public const string FutureRevision = "etcdserver: mvcc: required revision is a future revision";
    public const string MemberNotFound = "etcdserver: member not found";
    public const string BadMemberUrls = "etcdserver: given member URLs are invalid";
    public const string NotALearner = "etcdserver: can only promote a learner member";
    public const string LearnerNotReady = "etcdserver: can only promote a learner member which is in sync with leader";
    public const string Corrupt = "etcdserver: corrupt cluster";
    public const string DuplicateWatch = "mvcc: duplicate watch ID provided on the WatchStream";
    public const string EmptyWatchRange = "mvcc: watcher range is empty";
    public const string UserEmpty = "etcdserver: user name is empty";
    public const string AuthFailed = "etcdserver: authentication failed, invalid user ID or password";
    public const string RootRoleMissing = "etcdserver: root user does not have root role";
    public const string RoleNotGranted = "etcdserver: role is not granted to the user";
    public const string PermissionNotGranted = "etcdserver: permission is not granted to the role";
    public const string AuthNotEnabled = "etcdserver: authentication is not enabled";
    public const string PermissionDenied = "etcdserver: permission denied";
    public const string NoPasswordUser = "auth: authentication failed, password was given for no password user";

    /// <summary>
    /// Returns etcd's error for a request that is refused before it reaches the store, so that nothing was applied.
    /// </summary>
    public static RpcException Refused(LoomErrorCode code) => Reword(GrpcErrors.Refused(code));

    /// <summary>
    /// Returns the cancel reason for a watch whose caller may not see its keys, or null if the error is of another
    /// kind. As in etcd, the reason is Go's text for the whole gRPC error.
    /// </summary>
    public static string? DenialOf(LoomException exception)
    {
        (StatusCode status, string text) = Words(exception.Code);
        return
            exception.Code
                is LoomErrorCode.AuthenticationRequired
                    or LoomErrorCode.InvalidToken
                    or LoomErrorCode.PermissionDenied
            ? $"rpc error: code = {status} desc = {text}"
            : null;
    }

    /// <summary>
    /// Translates an error for those Maintenance calls for which etcd passes on the errors of its auth store
    /// untranslated. Clients expect them with the code Unknown.
    /// </summary>
    public static RpcException FromUnmapped(LoomException exception) =>
        exception.Code switch
        {
            LoomErrorCode.AuthenticationRequired => Unmapped(exception, "auth: user name is empty"),
            LoomErrorCode.PermissionDenied => Unmapped(exception, "auth: permission denied"),
            LoomErrorCode.InvalidToken => Unmapped(exception, "auth: invalid auth token"),
            _ => From(exception),
        };

    private static RpcException Unmapped(LoomException exception, string text) =>
        new(new Status(StatusCode.Unknown, text), GrpcErrors.From(exception).Trailers);

    /// <summary>Returns etcd's error for an error of the store.</summary>
    public static RpcException From(LoomException exception) => Reword(GrpcErrors.From(exception));

    /// <summary>
    /// Gives an error the text that etcd has for it. If the outcome is unknown that is always "request timed out",
    /// whatever the code, because clients would retry a write after a definite refusal.
    /// </summary>
    public static RpcException Reword(CallRefusedException refusal)
    {
        string text =
            refusal.Error.Outcome == WriteOutcome.Unknown ? TimedOut
            : refusal.Error is MembershipException refused ? TextOf(refused.Reason)
            : TextOf(refusal.Error.Code);
        Status status = new(refusal.StatusCode, text.Length > 0 ? text : refusal.Status.Detail);
        return new RpcException(status, refusal.Trailers);
    }

    /// <summary>
    /// Returns the gRPC code and the text that etcd's clients see for an error code. An empty text means that etcd has
    /// no such error, so the exception's own message is sent.
    /// </summary>
    internal static (StatusCode Status, string Text) Words(LoomErrorCode code) =>
        (GrpcErrors.StatusOf(code), TextOf(code));

    private static string TextOf(LoomErrorCode code) =>
        code switch
        {
            LoomErrorCode.EmptyKey => "etcdserver: key is not provided",
            LoomErrorCode.KeyNotFound => "etcdserver: key not found",
            LoomErrorCode.ValueProvided => "etcdserver: value is provided",
            LoomErrorCode.LeaseProvided => "etcdserver: lease is provided",
            LoomErrorCode.TooManyOperations => TooManyOperations,
            LoomErrorCode.DuplicateKey => DuplicateKey,
            LoomErrorCode.RequestTooLarge or LoomErrorCode.RequestTooExpensive => TooLarge,
            LoomErrorCode.InvalidSort => "etcdserver: invalid sort option",
            LoomErrorCode.Compacted => Compacted,
            LoomErrorCode.FutureRevision => FutureRevision,
            LoomErrorCode.LeaseNotFound => "etcdserver: requested lease not found",
            LoomErrorCode.LeaseExists => "etcdserver: lease already exists",
            LoomErrorCode.LeaseTooLong => "etcdserver: too large lease TTL",
            LoomErrorCode.NoQuorum or LoomErrorCode.ClusterMismatch => NoLeader,
            LoomErrorCode.LeaderChanged or LoomErrorCode.NewEpoch => LeaderChanged,
            LoomErrorCode.DeadlineExceeded => TimedOut,
            LoomErrorCode.Stopped
            or LoomErrorCode.MemberFailed
            or LoomErrorCode.NotInitialized
            or LoomErrorCode.WatchLost => "etcdserver: server stopped",
            LoomErrorCode.Overloaded or LoomErrorCode.TooManyLeases => TooManyRequests,
            LoomErrorCode.NotLeader => "etcdserver: not leader",
            LoomErrorCode.InvalidMember => "etcdserver: bad leader transferee",
            LoomErrorCode.Corruption or LoomErrorCode.CorruptAlarm => Corrupt,
            LoomErrorCode.NoSpace or LoomErrorCode.BacklogFull => "etcdserver: mvcc: database space exceeded",
            LoomErrorCode.AuthenticationRequired or LoomErrorCode.UserNameEmpty => UserEmpty,
            LoomErrorCode.RoleNameEmpty => "etcdserver: role name is empty",
            LoomErrorCode.AuthenticationFailed => AuthFailed,
            LoomErrorCode.PermissionNotGiven => "etcdserver: permission not given",
            LoomErrorCode.InvalidAuthManagement => "etcdserver: invalid auth management",
            LoomErrorCode.AuthRevisionOld => "etcdserver: revision of auth store is old",
            LoomErrorCode.RootUserMissing => "etcdserver: root user does not exist",
            LoomErrorCode.RootRoleMissing => RootRoleMissing,
            LoomErrorCode.UserExists => "etcdserver: user name already exists",
            LoomErrorCode.UserNotFound => "etcdserver: user name not found",
            LoomErrorCode.RoleExists => "etcdserver: role name already exists",
            LoomErrorCode.RoleNotFound => "etcdserver: role name not found",
            LoomErrorCode.RoleNotGranted => RoleNotGranted,
            LoomErrorCode.PermissionNotGranted => PermissionNotGranted,
            LoomErrorCode.AuthNotEnabled => AuthNotEnabled,
            LoomErrorCode.PermissionDenied => PermissionDenied,
            LoomErrorCode.InvalidToken => "etcdserver: invalid auth token",
            LoomErrorCode.NoPasswordUser => NoPasswordUser,
            _ => "",
        };

    private static string TextOf(MembershipRefusal refusal) =>
        refusal switch
        {
            MembershipRefusal.NotFound => MemberNotFound,
            MembershipRefusal.NameTaken => "etcdserver: member ID already exist",
            MembershipRefusal.PeerUrlTaken => "etcdserver: Peer URLs already exists",
            MembershipRefusal.BadPeerUrl => BadMemberUrls,
            MembershipRefusal.NotInStep => LearnerNotReady,
            MembershipRefusal.NoQuorumLeft or MembershipRefusal.LessTolerance =>
                "etcdserver: re-configuration failed due to not enough started members",
            _ => "",
        };
}
