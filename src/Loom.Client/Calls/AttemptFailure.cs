using System.Net.Sockets;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Translation;
using Loom.Core.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Turns the failure of one gRPC attempt into a <see cref="LoomException"/> with a code and an outcome. It must never
/// report "not applied" for a write that a server may have received, because a retry could then apply the write twice.
/// </summary>
internal static class AttemptFailure
{
    /// <summary>
    /// Returns the error of a failed attempt, whose outcome says whether a write may have been applied.
    /// </summary>
    /// <param name="exception">An <see cref="RpcException"/>, or the exception that a closed channel throws.</param>
    /// <param name="server">The server that the attempt went to.</param>
    /// <param name="wasBegun">True if the channel had accepted the call, so that the request may have been
    /// sent.</param>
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
            // Only a refusal with a position says that the cluster has lost what this client has seen. Any other comes
            // from an observer that has ended, and another server may still serve the client.
            bool isAboutServer =
                said.Code == LoomErrorCode.NewEpoch && failure.Trailers.GetValue(CallMetadata.Position) is null;
            return isAboutServer
                ? new LoomException(LoomErrorCode.MemberFailed, said.Text, said.Outcome, failure)
                : said;
        }

        string reason =
            failure.Status.DebugException?.GetBaseException() is ObjectDisposedException
                ? "its connection was closed"
                : failure.Status.Detail.TrimEnd('.');
        string text = $"The call to {server.Address} failed: {reason}.";
        return WasNotSent(failure) || failure.StatusCode == StatusCode.Unimplemented
            ? new LoomException(LoomErrorCode.NoQuorum, text, WriteOutcome.NotApplied, failure)
            : new OutcomeUnknownException(LoomErrorCode.NoQuorum, text, failure);
    }

    /// <summary>
    /// Returns whether a retry may succeed, because the cause lies in this server or in this moment, and not in the
    /// request.
    /// </summary>
    public static bool MayPass(LoomException error) =>
        error.Code
            is LoomErrorCode.NoQuorum
                or LoomErrorCode.LeaderChanged
                or LoomErrorCode.DeadlineExceeded
                or LoomErrorCode.NotInitialized
                or LoomErrorCode.Stopped
                or LoomErrorCode.MemberFailed
                or LoomErrorCode.Corruption;

    /// <summary>
    /// Returns whether the error means that the server is stopping or was removed, or that the connection to it has
    /// broken or was closed by the client.
    /// </summary>
    public static bool IsServerGone(LoomException error) =>
        error.Code == LoomErrorCode.Stopped
        || error.InnerException
            is ObjectDisposedException
                or RpcException { Status.DebugException: not null }
                or RpcException { StatusCode: StatusCode.Cancelled };

    /// <summary>
    /// Interprets a failure that lacks Loom's error trailers, such as a response of the etcd from which
    /// <c>loom import</c> reads. Only some statuses prove that nothing was applied.
    /// </summary>
    /// <returns>The error, or null if the status is not one that this method knows.</returns>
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

    /// <summary>
    /// Returns the error if the server was overloaded or the request too large, and null otherwise. The server refuses
    /// such a request before it reads it, so the reason is only in the text of the gRPC status.
    /// </summary>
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
