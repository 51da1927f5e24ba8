using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Platform;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Loom.Client for a command that runs for long, with its errors in the words of the command line. It calls only the
/// endpoints that the user has named. A call is repeated at any of them, so each must be safe to repeat.
/// </summary>
internal sealed class ClusterClient(NodeClient node) : IAsyncDisposable
{
    /// <summary>How long a command looks for a member after it lost its own, unless the user says otherwise.</summary>
    public static readonly TimeSpan DefaultRetryFor = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Credentials credentials = new(token: null, node.Login?.User, node.Login?.Password);
    private ClientCore? core;
    private string? lastEndpoint;
    private bool hadResponse;

    /// <summary>How long one call may take: <c>--timeout</c>.</summary>
    public TimeSpan Timeout => node.Timeout;

    /// <summary>Why the last search has found no server. Null: there is one, or the first search is under way.</summary>
    public LoomException? NoServer => core?.Servers is { Server: null } servers ? servers.Failure : null;

    /// <summary>The time since a reading of <see cref="MonotonicClock"/>.</summary>
    public static TimeSpan Since(long nanoseconds) =>
        TimeSpan.FromTicks((MonotonicClock.Nanoseconds - nanoseconds) / TimeSpan.NanosecondsPerTick);

    /// <summary>A command's first call must end before it begins another.</summary>
    /// <param name="request">The same in each attempt.</param>
    /// <param name="rpc">Begins an attempt.</param>
    /// <param name="retryFor">No attempt begins after this time. Before the first response it is <see cref="Timeout"/>.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <param name="eachTry">A server that takes longer is left. Null: <see cref="Timeout"/>.</param>
    /// <exception cref="CommandException">The cluster refused the call, or the time is over.</exception>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        TimeSpan retryFor,
        CancellationToken cancellationToken,
        TimeSpan? eachTry = null
    )
        where TRequest : IMessage
    {
        CallRunner runner = (await ConnectAsync(cancellationToken)).Runner;
        TimeSpan limit = hadResponse ? retryFor : Timeout;
        for (long began = MonotonicClock.Nanoseconds; ; await Task.Delay(Pause, cancellationToken))
        {
            try
            {
                ClientCall call = new(CallKind.Read, eachTry ?? Timeout, cancellationToken)
                {
                    RetryFor = limit - Since(began),
                };
                TResponse response = await runner.RunAsync(call, credentials, request, (server, sent, options) =>
                {
                    Use(server);
                    return rpc(server, sent, options);
                });
                hadResponse = true;
                return response;
            }
            catch (LoomException error) when (!error.MayRetryIfIdempotent || Since(began) >= limit)
            {
                throw Translate(error);
            }
            catch (LoomException)
            {
                // It may pass.
            }
        }
    }

    /// <param name="request">With a first revision.</param>
    /// <param name="cancellationToken">Ends the wait for an endpoint.</param>
    /// <exception cref="CommandException">No endpoint can be reached.</exception>
    public async Task<ResumingWatch> WatchAsync(WatchCreateRequest request, CancellationToken cancellationToken) =>
        new(await ConnectAsync(cancellationToken), credentials, request) { IsStrict = true };

    /// <summary>Notes that a server is called, and returns its endpoint as the user wrote it.</summary>
    public string Use(ServerConnection server) =>
        lastEndpoint = node.Endpoints.First(endpoint => UrlOf(endpoint) == server.Url);

    public CommandException Translate(LoomException error)
    {
        if (NoServer is { } none)
        {
            return none.Code == LoomErrorCode.Failed
                    ? CommandException.Failure(
                        "the next endpoint belongs to another cluster than the member at which the command began",
                        "name only members of one cluster; after a restore, read the keys again and start the command again"
                    )
                : !none.IsTransient
                    ? new CommandException(ExitCode.Failure, none.Text, null, LoomError.NameOf(none.Code))
                : core!.Servers.Cluster == 0
                    ? new CommandException(ExitCode.NoQuorum, none.Text, "loom status says what is missing", "LOOM1007")
                : RpcFailure.NoneReached(node.Endpoints);
        }

        // Only a call that has run out of time has no response of gRPC among its causes.
        Exception? cause = error;
        while (cause is not (null or RpcException))
        {
            cause = cause.InnerException;
        }

        RpcException failure = cause as RpcException ?? new(new Status(StatusCode.DeadlineExceeded, ""));
        return RpcFailure.Translate(failure, write: false, lastEndpoint!);
    }

    public ValueTask DisposeAsync() => core?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Loom.Client would wait for a server. A wrong address or certificate shall be reported at once, with its fix.</summary>
    private async ValueTask<ClientCore> ConnectAsync(CancellationToken cancellationToken)
    {
        if (core is null)
        {
            lastEndpoint = await node.FindEndpointAsync(cancellationToken);
            LoomClientOptions options = new()
            {
                Endpoints =
                [
                    .. node.Endpoints.Prepend(lastEndpoint).Select(UrlOf).OfType<Uri>().Select(url => url.AbsoluteUri),
                ],
                FollowMembers = false,
            };
            core = new ClientCore(new ClientSettings(options) { KeepsOrder = true, Handshakes = node.Tls.Handshakes });
        }

        return core;
    }

    private Uri? UrlOf(string endpoint)
    {
        if (SocketUrl.Parse(endpoint) is { } socket)
        {
            return socket.Url;
        }

        Uri address = new(NodeClient.Address(endpoint, node.Tls.IsAsked));
        return ClientSettings.UrlOf($"{address.Scheme}://{address.Authority}", hasTls: false);
    }
}
