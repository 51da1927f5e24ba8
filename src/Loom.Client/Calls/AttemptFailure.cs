using System.Net.Sockets;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Translation;
using Loom.Store;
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

        if ((CallMetadata.ErrorOf(failure) ?? LimitOf(failure)) is { } said)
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
                or LoomErrorCode.StateAwaited
                or LoomErrorCode.Stopped
                or LoomErrorCode.Failed
                or LoomErrorCode.Corruption;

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
