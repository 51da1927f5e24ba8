using System.Security.Authentication;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Explains why no endpoint could be reached, and what to do. In that case nothing of the command was sent.
/// </summary>
internal static class ConnectionFailure
{
    /// <summary>
    /// OpenSSL's texts for the alerts with which a server refuses a client's certificate. With TLS 1.3, they arrive
    /// when the client thinks that the handshake is done.
    /// </summary>
    private static readonly string[] Refusals =
    [
        "certificate required",
        "bad certificate",
        "unknown ca",
        "certificate unknown",
        "handshake failure",
        "certificate expired",
        "unsupported certificate",
    ];

    /// <summary>
    /// Returns the error that a command reports when the client has found no usable server at any endpoint.
    /// </summary>
    /// <param name="none">The client's reason why it found no server.</param>
    /// <param name="endpoints">The endpoints, as the user wrote them.</param>
    public static CommandException Translate(LoomException none, IReadOnlyList<string> endpoints)
    {
        if (none.Code == LoomErrorCode.ClusterMismatch)
        {
            return CommandException.Failure(
                "the next endpoint belongs to another cluster than the member at which the command began",
                "name only members of one cluster; after a restore, read the keys again and start the command again"
            );
        }

        if (none.HasStoreEnded)
        {
            return CommandException.Failure(none.Text.TrimEnd('.'), "read the keys again, and start the command again");
        }

        if (none.Code == LoomErrorCode.PermissionDenied)
        {
            return CommandException.Failure(
                none.Text.TrimEnd('.'),
                "the server is running; ask its operator for access"
            );
        }

        if (none.InnerException is OnlyCopyException)
        {
            return CommandException.Unreachable(
                none.Text.TrimEnd('.'),
                "start the members of the original cluster, or name only the copy with --endpoints"
            );
        }

        CommandException first =
            none.InnerException is TimeoutException
                ? new CommandException(
                    ExitCode.Unreachable,
                    $"{endpoints[0]} gave no response in time (--timeout), so nothing was sent",
                    "the node may be busy, or the network may drop packets; raise --timeout, or name another with --endpoints"
                )
                {
                    IsTimeout = true,
                }
                : OfTls(none, endpoints[0])
                    ?? CommandException.Unreachable(
                        $"{endpoints[0]} cannot be reached",
                        "start a node with: loom serve, or name another with --endpoints host:port (or LOOM_ENDPOINTS)"
                    );
        string reason = OfTls(none, endpoints[0]) is { } tls ? $". {tls.Message}" : "";
        return endpoints.Count == 1
            ? first
            : CommandException.Unreachable($"none of {string.Join(", ", endpoints)} can be reached{reason}", first.Fix);
    }

    /// <summary>Returns the exception and all its causes, the outermost first.</summary>
    public static IEnumerable<Exception> Causes(Exception? exception)
    {
        for (
            ;
            exception is not null;
            exception = (exception as RpcException)?.Status.DebugException ?? exception.InnerException
        )
        {
            yield return exception;
        }
    }

    /// <summary>Returns the command's error for a TLS failure, or null if the failure has another cause.</summary>
    private static CommandException? OfTls(LoomException exception, string endpoint)
    {
        foreach (Exception inner in Causes(exception))
        {
            if (
                Array.Find(Refusals, text =>
                    inner.Message.Contains("alert " + text, StringComparison.OrdinalIgnoreCase)
                ) is
                { } refusal
            )
            {
                return CommandException.Unreachable(
                    $"{endpoint} refused this client's certificate ({refusal})",
                    "name one that its CA signed with --cert and --key"
                );
            }
        }

        if (
            Causes(exception)
                .Any(inner =>
                    inner.Message.Contains("HTTP/2 connection could not be established", StringComparison.Ordinal)
                )
        )
        {
            return Ended(endpoint);
        }

        foreach (Exception inner in Causes(exception))
        {
            switch (inner)
            {
                case AuthenticationException { InnerException: AuthenticationException }:
                    // .NET wraps the exception of the certificate's check, and only that one has the reason.
                    break;
                case WrongHostException:
                    return CommandException.Unreachable(
                        $"{endpoint}: {inner.Message}",
                        "name the member by a host that its certificate holds; for a try: --insecure-skip-tls-verify"
                    );
                case AuthenticationException when inner.Message.Contains("frame", StringComparison.Ordinal):
                    return CommandException.Unreachable(
                        $"{endpoint} does not speak TLS",
                        "write http:// before it, and leave --cacert, --cert and --key out"
                    );
                case AuthenticationException:
                    return CommandException.Unreachable(
                        $"{endpoint}: {inner.Message}",
                        "name the CA that signed the certificate with --cacert FILE; for a try: --insecure-skip-tls-verify"
                    );
                case HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                    when inner.InnerException is IOException broken:
                    return CommandException.Unreachable(
                        $"{endpoint} ended the TLS handshake: {broken.Message}",
                        "its log says why"
                    );
                case HttpRequestException
                {
                    StatusCode: null,
                    HttpRequestError: HttpRequestError.Unknown
                        or HttpRequestError.ResponseEnded
                        or HttpRequestError.HttpProtocolError
                        or HttpRequestError.InvalidResponse
                }:
                    return Ended(endpoint);
            }
        }

        return null;
    }

    private static CommandException Ended(string endpoint) =>
        CommandException.Unreachable(
            $"{endpoint} ended the connection before it responded",
            "name the port for clients, usually 2379, and not that for members; an application has one only with AddClientEndpoint; if it speaks TLS, write https:// before it; if it asks for a certificate, name one that its CA signed with --cert and --key"
        );
}
