using System.Text;
using Grpc.Core;
using Loom.Client.Translation;
using Loom.Core.Model;

namespace Loom.AspNetCore.Calls;

/// <summary>A gRPC error that stands for an error of Loom. An <see cref="IApiAdapter"/> may put it in other words.</summary>
internal sealed class CallRefusedException(LoomException error, Metadata trailers)
    : RpcException(new Status(GrpcErrors.StatusOf(error), error.Message), trailers)
{
    public LoomException Error { get; } = error;
}

/// <summary>Turns the store's errors into gRPC errors.</summary>
/// <remarks>Loom.Client reads the trailers, which have the code, the outcome and the message. The status code is for
/// proxies, metrics and other clients.</remarks>
internal static class GrpcErrors
{
    public static CallRefusedException From(LoomException error) =>
        new(error, Trailers(error.Code, error.Outcome, error.Message));

    /// <summary>
    /// Returns the error for a request that is refused before it reaches the store, so that nothing was applied. The
    /// trailers have no message, and the client uses its own for the code.
    /// </summary>
    public static CallRefusedException Refused(LoomErrorCode code) =>
        new(
            new LoomException(code, Refusals.ToException(code).Text, WriteOutcome.NotApplied),
            Trailers(code, WriteOutcome.NotApplied, message: null)
        );

    /// <summary>
    /// Returns the status code of an error. If the outcome is unknown it is always Unavailable, whatever the error,
    /// because clients would retry a write after a definite refusal.
    /// </summary>
    public static StatusCode StatusOf(LoomException error) =>
        error.Outcome == WriteOutcome.Unknown ? StatusCode.Unavailable
        : error is MembershipException refused ? StatusOf(refused.Reason)
        : StatusOf(error.Code);

    /// <summary>
    /// Returns the status code of a definite refusal. Where etcd has the same error, the code is that of etcd, whose
    /// clients get it too.
    /// </summary>
    public static StatusCode StatusOf(LoomErrorCode code) =>
        code switch
        {
            LoomErrorCode.EmptyKey
            or LoomErrorCode.KeyNotFound
            or LoomErrorCode.ValueProvided
            or LoomErrorCode.LeaseProvided
            or LoomErrorCode.TooManyOperations
            or LoomErrorCode.DuplicateKey
            or LoomErrorCode.RequestTooLarge
            or LoomErrorCode.RequestTooExpensive
            or LoomErrorCode.InvalidSort
            or LoomErrorCode.InvalidRequest
            or LoomErrorCode.AuthenticationRequired
            or LoomErrorCode.UserNameEmpty
            or LoomErrorCode.RoleNameEmpty
            or LoomErrorCode.AuthenticationFailed
            or LoomErrorCode.PermissionNotGiven
            or LoomErrorCode.InvalidAuthManagement
            or LoomErrorCode.AuthRevisionOld => StatusCode.InvalidArgument,
            LoomErrorCode.Compacted or LoomErrorCode.FutureRevision or LoomErrorCode.LeaseTooLong =>
                StatusCode.OutOfRange,
            LoomErrorCode.LeaseNotFound => StatusCode.NotFound,
            LoomErrorCode.LeaseExists
            or LoomErrorCode.NotLeader
            or LoomErrorCode.InvalidMember
            or LoomErrorCode.MembershipRefused
            or LoomErrorCode.FeatureNotSupported
            or LoomErrorCode.TableWriteRefused
            or LoomErrorCode.RootUserMissing
            or LoomErrorCode.RootRoleMissing
            or LoomErrorCode.UserExists
            or LoomErrorCode.UserNotFound
            or LoomErrorCode.RoleExists
            or LoomErrorCode.RoleNotFound
            or LoomErrorCode.RoleNotGranted
            or LoomErrorCode.PermissionNotGranted
            or LoomErrorCode.AuthNotEnabled => StatusCode.FailedPrecondition,
            LoomErrorCode.NoQuorum
            or LoomErrorCode.ClusterMismatch
            or LoomErrorCode.LeaderChanged
            or LoomErrorCode.NewEpoch
            or LoomErrorCode.DeadlineExceeded
            or LoomErrorCode.Stopped
            or LoomErrorCode.MemberFailed
            or LoomErrorCode.NotInitialized
            or LoomErrorCode.WatchLost => StatusCode.Unavailable,
            LoomErrorCode.Overloaded
            or LoomErrorCode.TooManyLeases
            or LoomErrorCode.ResponseTooLarge
            or LoomErrorCode.NoSpace
            or LoomErrorCode.BacklogFull
            or LoomErrorCode.AuthLimitExceeded => StatusCode.ResourceExhausted,
            LoomErrorCode.Corruption or LoomErrorCode.CorruptAlarm => StatusCode.DataLoss,
            LoomErrorCode.PermissionDenied => StatusCode.PermissionDenied,
            LoomErrorCode.InvalidToken => StatusCode.Unauthenticated,
            _ => StatusCode.Unknown,
        };

    private static StatusCode StatusOf(MembershipRefusal refusal) =>
        refusal switch
        {
            MembershipRefusal.NotFound => StatusCode.NotFound,
            MembershipRefusal.NameTaken
            or MembershipRefusal.PeerUrlTaken
            or MembershipRefusal.NotInStep
            or MembershipRefusal.NoQuorumLeft
            or MembershipRefusal.LessTolerance
            or MembershipRefusal.AskedObserver
            or MembershipRefusal.QuorumInOneDatacenter
            or MembershipRefusal.OlderVersion => StatusCode.FailedPrecondition,
            MembershipRefusal.TooManyMembers => StatusCode.ResourceExhausted,
            _ => StatusCode.InvalidArgument,
        };

    private static Metadata Trailers(LoomErrorCode code, WriteOutcome outcome, string? message)
    {
        Metadata trailers = new()
        {
            { CallMetadata.CodeTrailer, LoomError.NameOf(code) },
            { CallMetadata.OutcomeTrailer, outcome == WriteOutcome.Unknown ? "unknown" : "not-applied" },
        };
        if (message is not null)
        {
            // Binary, because a message may hold any text and header values may not.
            trailers.Add(CallMetadata.MessageTrailer, Encoding.UTF8.GetBytes(message));
        }

        return trailers;
    }
}
