using System.Net.Sockets;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Translation;
using Loom.Store.Model;

namespace Loom.Client.Calls;

/// <summary>Reads why one attempt failed. It must never call a write "not applied" that a server may have taken.</summary>
internal static class AttemptFailure
{
    /// <param name="exception">An <see cref="RpcException"/>, or what a closed channel throws.</param>
    /// <param name="server">Where the attempt went.</param>
    /// <param name="wasBegun">The channel had taken the call.</param>
    public static LoomException Of(Exception exception, ServerConnection server, bool wasBegun)
    {
        if (exception is not RpcException failure)
        {
            WriteOutcome outcome = wasBegun ? WriteOutcome.Unknown : WriteOutcome.NotApplied;
            return new LoomException(
                LoomErrorCode.NoQuorum,
                $"The client has left {server.Address}.",
                outcome,
                exception
            );
        }

        if ((CallMetadata.ErrorOf(failure) ?? LimitOf(failure) ?? RefusalOf(failure)) is { } said)
        {
            return said;
        }

        string text = $"The call to {server.Address} failed: {failure.Status.Detail.TrimEnd('.')}.";
        return WasNotSent(failure) || failure.StatusCode == StatusCode.Unimplemented
            ? new LoomException(LoomErrorCode.NoQuorum, text, WriteOutcome.NotApplied, failure)
            : new OutcomeUnknownException(LoomErrorCode.NoQuorum, text, failure);
    }

    /// <summary>The reason lies in this server or in this moment, and not in the request.</summary>
    public static bool MayPass(LoomException error) =>
        error.Code
            is LoomErrorCode.NoQuorum
                or LoomErrorCode.LeaderChanged
                or LoomErrorCode.DeadlineExceeded
                or LoomErrorCode.NotInitialized
                or LoomErrorCode.Stopped
                or LoomErrorCode.MemberFailed
                or LoomErrorCode.Corruption;

    /// <summary>The server stops or was removed, or the connection to it has broken, or the client has closed that.</summary>
    public static bool IsServerGone(LoomException error) =>
        error.Code == LoomErrorCode.Stopped
        || error.InnerException
            is ObjectDisposedException
                or RpcException { Status.DebugException: not null }
                or RpcException { StatusCode: StatusCode.Cancelled };

    /// <summary>A response without the store's trailers, as etcd gives it. Only some statuses say that nothing was applied.</summary>
    private static LoomException? RefusalOf(RpcException failure)
    {
        return failure.Status switch
        {
            { DebugException: not null } => null,
            { Detail: var text } when text.EndsWith("invalid auth token", StringComparison.Ordinal) => Refusal(
                LoomErrorCode.InvalidToken
            ),
            { Detail: "etcdserver: authentication is not enabled" } => Refusal(LoomErrorCode.AuthNotEnabled),
            { Detail: "etcdserver: no leader" } => Refusal(LoomErrorCode.DeadlineExceeded),
            { Detail: var text } when text.StartsWith("etcdserver: request timed out", StringComparison.Ordinal) =>
                new OutcomeUnknownException(LoomErrorCode.DeadlineExceeded, text, failure),
            {
                StatusCode: StatusCode.InvalidArgument
                    or StatusCode.OutOfRange
                    or StatusCode.NotFound
                    or StatusCode.FailedPrecondition
                    or StatusCode.PermissionDenied
                    or StatusCode.Unauthenticated
            } => Refusal(LoomErrorCode.InvalidRequest),
            _ => null,
        };

        LoomException Refusal(LoomErrorCode code) => new(code, failure.Status.Detail, WriteOutcome.NotApplied, failure);
    }

    /// <summary>The server refuses these before it reads the request, in gRPC's words.</summary>
    private static LoomException? LimitOf(RpcException failure) =>
        failure.Status switch
        {
            { StatusCode: not StatusCode.ResourceExhausted } => null,
            { Detail: "etcdserver: too many requests" } => Refusals.ToException(LoomErrorCode.Overloaded),
            { Detail: var text }
                when text.Contains("message exceeds the maximum", StringComparison.Ordinal)
                    || text.Contains("message larger than max", StringComparison.Ordinal) => Refusals.ToException(
                LoomErrorCode.RequestTooLarge
            ),
            _ => null,
        };

    private static bool WasNotSent(RpcException failure) =>
        failure.Status.DebugException
            is HttpRequestException
            {
                HttpRequestError: HttpRequestError.ConnectionError,
                InnerException: SocketException
            };
}
