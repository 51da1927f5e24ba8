using System.Net.Sockets;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Turns a failed call into an exit code and a sentence. The one thing it must never get wrong: a write whose outcome
/// is not known is reported as unknown.
/// </summary>
internal static class RpcFailure
{
    /// <summary>
    /// Nothing was sent: the next endpoint may be tried, a write too. Only errors that a connection gives while it is
    /// made count.
    /// </summary>
    public static bool NeverConnected(RpcException exception) =>
        IsConnectTimeout(exception)
        || Causes(exception)
            .Any(inner =>
                inner switch
                {
                    HttpRequestException http => http.HttpRequestError
                        is HttpRequestError.ConnectionError
                            or HttpRequestError.NameResolutionError,
                    SocketException socket => socket.SocketErrorCode
                        is SocketError.ConnectionRefused
                            or SocketError.HostNotFound
                            or SocketError.TryAgain
                            or SocketError.NoData
                            or SocketError.HostUnreachable
                            or SocketError.NetworkUnreachable,
                    _ => false,
                }
            );

    /// <summary>The connect time-out of SocketsHttpHandler has no code of its own.</summary>
    public static bool IsConnectTimeout(RpcException exception) =>
        Causes(exception)
            .Any(inner =>
                inner is TimeoutException && inner.Message.Contains("ConnectTimeout", StringComparison.Ordinal)
            );

    /// <summary>What failed below gRPC, the outermost exception first.</summary>
    public static IEnumerable<Exception> Causes(RpcException exception)
    {
        for (Exception? inner = exception.Status.DebugException; inner is not null; inner = inner.InnerException)
        {
            yield return inner;
        }
    }

    /// <summary>The member stops or was removed, and has changed nothing: the next endpoint may be tried.</summary>
    public static bool IsLeftForAnother(RpcException exception, bool write) =>
        exception.Trailers.GetValue(EtcdError.CodeTrailer) == "LOOM1010"
        && (!write || exception.Trailers.GetValue(EtcdError.OutcomeTrailer) == "not-applied");

    public static CommandException NoneReached(IReadOnlyList<string> endpoints) =>
        CommandException.Unreachable(
            endpoints is [var only]
                ? $"{only} cannot be reached"
                : $"none of {string.Join(", ", endpoints)} can be reached",
            "start a node with: loom serve, or name another with --endpoints host:port (or LOOM_ENDPOINTS)"
        );

    public static CommandException Translate(RpcException exception, bool write, string endpoint)
    {
        string? code = exception.Trailers.GetValue(EtcdError.CodeTrailer);
        string? outcome = exception.Trailers.GetValue(EtcdError.OutcomeTrailer);
        string text =
            exception.Status.Detail.Length > 0
                ? exception.Status.Detail
                : WithoutDetail(exception.StatusCode, endpoint);
        bool own = false;
        if (exception.Trailers.GetValueBytes(EtcdError.MessageTrailer) is { } bytes)
        {
            // The store's message holds the outcome and the fix already.
            text = System.Text.Encoding.UTF8.GetString(bytes);
            own = true;
        }

        if (
            write
            && code is null
            && exception.StatusCode == StatusCode.ResourceExhausted
            && text.Contains("maximum configured message size", StringComparison.Ordinal)
        )
        {
            // gRPC refused it before the node saw it, in words that name no limit.
            (text, code, outcome) = ("the request is too large", "LOOM1006", "not-applied");
        }

        if (TlsFailure.Translate(exception, write, endpoint) is { } refused)
        {
            return refused;
        }

        if (IsConnectTimeout(exception))
        {
            return new CommandException(
                ExitCode.Unreachable,
                $"{endpoint} accepted no connection in time (--timeout), so nothing was sent",
                "the node may be busy, or the network may drop packets; raise --timeout, or name another with --endpoints"
            )
            {
                IsTimeout = true,
            };
        }

        if (NeverConnected(exception))
        {
            return NoneReached([endpoint]);
        }

        if (write && (outcome == "unknown" || (outcome is null && IsAmbiguous(exception))))
        {
            string unknown = Outcome(WithoutCode(text, code), "unknown: it may have been applied, or may still be");
            return new CommandException(
                ExitCode.OutcomeUnknown,
                unknown,
                own ? null : "read the key back before you write again",
                code ?? "LOOM1009"
            );
        }

        string? fix = code is null || own ? null : ErrorText.Hint(code);
        int exit = code switch
        {
            "LOOM1007" => ExitCode.NoQuorum,
            "LOOM1009" or "LOOM1017" when !write => ExitCode.NoQuorum,
            "LOOM1003" or "LOOM1014" => ExitCode.NotFound,
            _ => FromStatus(exception.StatusCode, write),
        };
        text = WithoutCode(text, code);
        return new CommandException(
            exit,
            write && outcome == "not-applied" ? Outcome(text, "not applied") : text,
            fix,
            code
        )
        {
            IsUnimplemented = exception.StatusCode == StatusCode.Unimplemented,
            IsTimeout = exception.Status is { StatusCode: StatusCode.DeadlineExceeded, Detail: "" },
        };
    }

    /// <summary>What this side of the connection ended by itself comes without words.</summary>
    private static string WithoutDetail(StatusCode status, string endpoint) =>
        status switch
        {
            StatusCode.DeadlineExceeded => $"{endpoint} gave no response in time (--timeout)",
            StatusCode.Cancelled => $"the call to {endpoint} was cancelled",
            _ => $"{endpoint} responded with {status}",
        };

    private static string WithoutCode(string text, string? code) =>
        code is not null && text.StartsWith(code, StringComparison.Ordinal)
            ? text[code.Length..].TrimStart(':', ' ')
            : text;

    private static int FromStatus(StatusCode status, bool write) =>
        status switch
        {
            StatusCode.NotFound => ExitCode.NotFound,
            StatusCode.Unavailable or StatusCode.DeadlineExceeded when !write => ExitCode.NoQuorum,
            _ => ExitCode.Failure,
        };

    /// <summary>
    /// Without our trailers (an etcd, or a connection that broke) only these codes say that nothing happened.
    /// </summary>
    private static bool IsAmbiguous(RpcException exception) =>
        exception.StatusCode
            is not (
                StatusCode.InvalidArgument
                or StatusCode.OutOfRange
                or StatusCode.NotFound
                or StatusCode.FailedPrecondition
                or StatusCode.ResourceExhausted
                or StatusCode.PermissionDenied
                or StatusCode.Unauthenticated
                or StatusCode.Unimplemented
            )
        && exception.Status.Detail != EtcdError.NoLeader;

    /// <summary>The store's own messages may say the outcome already.</summary>
    private static string Outcome(string text, string outcome) =>
        text.Contains("Outcome of this write", StringComparison.Ordinal)
        || text.Contains("Nothing was applied", StringComparison.Ordinal)
            ? text
            : $"{text.TrimEnd('.')}. Outcome of this write: {outcome}.";
}
