using System.Globalization;
using Grpc.Core;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Etcd.Translation;

/// <summary>Translates the store's errors into etcd's gRPC errors.</summary>
/// <remarks>The code and the exact text of an error are part of etcd's API, because clients compare the text. So each
/// is written once, here. The trailers also carry Loom's own message, which <c>loom</c> prints: what happened, what is
/// known of the write, and what to do.</remarks>
internal static class EtcdError
{
    public const string CodeTrailer = CallMetadata.CodeTrailer;
    public const string OutcomeTrailer = CallMetadata.OutcomeTrailer;
    public const string MessageTrailer = CallMetadata.MessageTrailer;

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
    public static RpcException Refused(LoomErrorCode code)
    {
        (StatusCode status, string text) = Words(code);
        return new RpcException(new Status(status, text), Trailers(code, WriteOutcome.NotApplied, null));
    }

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
        new(new Status(StatusCode.Unknown, text), Trailers(exception.Code, exception.Outcome, exception.Message));

    /// <summary>
    /// Returns etcd's error for an error of the store. If the outcome is unknown it is always "request timed out",
    /// whatever the code, because clients would retry a write after a definite refusal.
    /// </summary>
    public static RpcException From(LoomException exception)
    {
        (StatusCode status, string text) =
            exception.Outcome == WriteOutcome.Unknown ? (StatusCode.Unavailable, TimedOut)
            : exception is MembershipException refused ? Words(refused.Reason)
            : Words(exception.Code);
        if (text.Length == 0)
        {
            text = exception.Message;
        }

        return new RpcException(
            new Status(status, text),
            Trailers(exception.Code, exception.Outcome, exception.Message)
        );
    }

    /// <summary>
    /// Returns the gRPC code and the text that etcd's clients see for an error code. An empty text means that the
    /// exception's own message is sent.
    /// </summary>
    internal static (StatusCode Status, string Text) Words(LoomErrorCode code) =>
        code switch
        {
            LoomErrorCode.EmptyKey => (StatusCode.InvalidArgument, "etcdserver: key is not provided"),
            LoomErrorCode.KeyNotFound => (StatusCode.InvalidArgument, "etcdserver: key not found"),
            LoomErrorCode.ValueProvided => (StatusCode.InvalidArgument, "etcdserver: value is provided"),
            LoomErrorCode.LeaseProvided => (StatusCode.InvalidArgument, "etcdserver: lease is provided"),
            LoomErrorCode.TooManyOperations => (StatusCode.InvalidArgument, TooManyOperations),
            LoomErrorCode.DuplicateKey => (StatusCode.InvalidArgument, DuplicateKey),
            LoomErrorCode.RequestTooLarge or LoomErrorCode.RequestTooExpensive => (
                StatusCode.InvalidArgument,
                TooLarge
            ),
            LoomErrorCode.InvalidSort => (StatusCode.InvalidArgument, "etcdserver: invalid sort option"),
            LoomErrorCode.InvalidRequest => (StatusCode.InvalidArgument, ""),
            LoomErrorCode.Compacted => (StatusCode.OutOfRange, Compacted),
            LoomErrorCode.FutureRevision => (StatusCode.OutOfRange, FutureRevision),
            LoomErrorCode.LeaseNotFound => (StatusCode.NotFound, "etcdserver: requested lease not found"),
            LoomErrorCode.LeaseExists => (StatusCode.FailedPrecondition, "etcdserver: lease already exists"),
            LoomErrorCode.LeaseTooLong => (StatusCode.OutOfRange, "etcdserver: too large lease TTL"),
            LoomErrorCode.NoQuorum or LoomErrorCode.ClusterMismatch => (StatusCode.Unavailable, NoLeader),
            LoomErrorCode.LeaderChanged or LoomErrorCode.NewEpoch => (StatusCode.Unavailable, LeaderChanged),
            LoomErrorCode.DeadlineExceeded => (StatusCode.Unavailable, TimedOut),
            LoomErrorCode.Stopped
            or LoomErrorCode.MemberFailed
            or LoomErrorCode.NotInitialized
            or LoomErrorCode.WatchLost => (StatusCode.Unavailable, "etcdserver: server stopped"),
            LoomErrorCode.Overloaded or LoomErrorCode.TooManyLeases => (StatusCode.ResourceExhausted, TooManyRequests),

            // gRPC itself has this status for a message that is too large.
            LoomErrorCode.ResponseTooLarge => (StatusCode.ResourceExhausted, ""),
            LoomErrorCode.NotLeader => (StatusCode.FailedPrecondition, "etcdserver: not leader"),
            LoomErrorCode.InvalidMember => (StatusCode.FailedPrecondition, "etcdserver: bad leader transferee"),
            LoomErrorCode.MembershipRefused or LoomErrorCode.FeatureNotSupported => (StatusCode.FailedPrecondition, ""),
            LoomErrorCode.Corruption or LoomErrorCode.CorruptAlarm => (StatusCode.DataLoss, Corrupt),
            LoomErrorCode.NoSpace or LoomErrorCode.BacklogFull => (
                StatusCode.ResourceExhausted,
                "etcdserver: mvcc: database space exceeded"
            ),
            >= LoomErrorCode.AuthenticationRequired and <= LoomErrorCode.AuthLimitExceeded => AuthWords(code),
            LoomErrorCode.CannotOpen
            or LoomErrorCode.TargetExists
            or LoomErrorCode.EmptyBackup
            or LoomErrorCode.FenceLost
            or LoomErrorCode.LockWaitAborted
            or LoomErrorCode.UniqueViolation
            or LoomErrorCode.Conflict
            or LoomErrorCode.UnreadableRecord
            or LoomErrorCode.Overflow
            or LoomErrorCode.RecordExists
            or LoomErrorCode.TooManyIndexes
            or LoomErrorCode.TooManyShapes
            or LoomErrorCode.ShapeMismatch
            or LoomErrorCode.OutdatedMap
            or LoomErrorCode.IndexNotBuilt
            or LoomErrorCode.InvalidConfiguration => (StatusCode.Unknown, ""),

            // This is a code of a newer version of Loom.
            _ => (StatusCode.Unknown, ""),
        };

    private static (StatusCode Status, string Text) Words(MembershipRefusal refusal) =>
        refusal switch
        {
            MembershipRefusal.NotFound => (StatusCode.NotFound, MemberNotFound),
            MembershipRefusal.NameTaken => (StatusCode.FailedPrecondition, "etcdserver: member ID already exist"),
            MembershipRefusal.PeerUrlTaken => (StatusCode.FailedPrecondition, "etcdserver: Peer URLs already exists"),
            MembershipRefusal.BadPeerUrl => (StatusCode.InvalidArgument, BadMemberUrls),
            MembershipRefusal.NotInStep => (StatusCode.FailedPrecondition, LearnerNotReady),
            MembershipRefusal.NoQuorumLeft or MembershipRefusal.LessTolerance => (
                StatusCode.FailedPrecondition,
                "etcdserver: re-configuration failed due to not enough started members"
            ),
            MembershipRefusal.TooManyMembers => (StatusCode.ResourceExhausted, ""),
            MembershipRefusal.AskedObserver
            or MembershipRefusal.QuorumInOneDatacenter
            or MembershipRefusal.OlderVersion => (StatusCode.FailedPrecondition, ""),
            _ => (StatusCode.InvalidArgument, ""),
        };

    private static (StatusCode Status, string Text) AuthWords(LoomErrorCode code) =>
        code switch
        {
            LoomErrorCode.AuthenticationRequired or LoomErrorCode.UserNameEmpty => (
                StatusCode.InvalidArgument,
                UserEmpty
            ),
            LoomErrorCode.RoleNameEmpty => (StatusCode.InvalidArgument, "etcdserver: role name is empty"),
            LoomErrorCode.AuthenticationFailed => (StatusCode.InvalidArgument, AuthFailed),
            LoomErrorCode.PermissionNotGiven => (StatusCode.InvalidArgument, "etcdserver: permission not given"),
            LoomErrorCode.InvalidAuthManagement => (StatusCode.InvalidArgument, "etcdserver: invalid auth management"),
            LoomErrorCode.AuthRevisionOld => (StatusCode.InvalidArgument, "etcdserver: revision of auth store is old"),
            LoomErrorCode.RootUserMissing => (StatusCode.FailedPrecondition, "etcdserver: root user does not exist"),
            LoomErrorCode.RootRoleMissing => (StatusCode.FailedPrecondition, RootRoleMissing),
            LoomErrorCode.UserExists => (StatusCode.FailedPrecondition, "etcdserver: user name already exists"),
            LoomErrorCode.UserNotFound => (StatusCode.FailedPrecondition, "etcdserver: user name not found"),
            LoomErrorCode.RoleExists => (StatusCode.FailedPrecondition, "etcdserver: role name already exists"),
            LoomErrorCode.RoleNotFound => (StatusCode.FailedPrecondition, "etcdserver: role name not found"),
            LoomErrorCode.RoleNotGranted => (StatusCode.FailedPrecondition, RoleNotGranted),
            LoomErrorCode.PermissionNotGranted => (StatusCode.FailedPrecondition, PermissionNotGranted),
            LoomErrorCode.AuthNotEnabled => (StatusCode.FailedPrecondition, AuthNotEnabled),
            LoomErrorCode.PermissionDenied => (StatusCode.PermissionDenied, PermissionDenied),
            LoomErrorCode.InvalidToken => (StatusCode.Unauthenticated, "etcdserver: invalid auth token"),
            LoomErrorCode.NoPasswordUser => (StatusCode.Unknown, NoPasswordUser),

            // etcd has no such limits, so the exception's own message is sent.
            _ => (StatusCode.ResourceExhausted, ""),
        };

    private static Metadata Trailers(LoomErrorCode code, WriteOutcome outcome, string? message)
    {
        Metadata trailers = new()
        {
            { CodeTrailer, "LOOM" + ((int)code).ToString(CultureInfo.InvariantCulture) },
            { OutcomeTrailer, outcome == WriteOutcome.Unknown ? "unknown" : "not-applied" },
        };
        if (message is not null)
        {
            // Binary, because a message may hold any text and header values may not.
            trailers.Add(MessageTrailer, System.Text.Encoding.UTF8.GetBytes(message));
        }

        return trailers;
    }
}
