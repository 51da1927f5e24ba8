using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Calls of a command that asks once, and reports what that node says: also a node without a cluster or a quorum, an
/// older one, or etcd. Commands that run for long use <see cref="ClusterClient"/>. Each call goes to the first endpoint that can be connected to. An endpoint that took the
/// request is never left for another one, because a write might then happen twice. A member that stops, and says that it
/// applied nothing, did not take it. A frozen member takes connections, so each endpoint but the last must first respond to a
/// call that changes nothing.
/// </summary>
internal sealed class NodeClient : IDisposable
{
    public const string DefaultEndpoint = "127.0.0.1:2379";
    private const int MaxMessageBytes = 256 * 1024 * 1024;

    private static readonly TimeSpan KnockLimit = TimeSpan.FromSeconds(2);

    private readonly List<(string Endpoint, GrpcChannel Channel)> channels = [];
    private readonly Login? login;
    private readonly TimeSpan timeout;
    private readonly CancellationToken cancellationToken;

    public NodeClient(
        IReadOnlyList<string> endpoints,
        ClientTls tls,
        Login? login,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        Tls = tls;
        this.login = login;
        this.timeout = timeout;
        this.cancellationToken = cancellationToken;
        foreach (string endpoint in endpoints)
        {
            channels.Add((endpoint, Open(endpoint, tls, timeout)));
        }
    }

    public ClientTls Tls { get; }

    /// <summary>Null: no user is given.</summary>
    public Login? Login => login;

    /// <summary>How long one call may take.</summary>
    public TimeSpan Timeout => timeout;

    public IReadOnlyList<string> Endpoints => [.. channels.Select(c => c.Endpoint)];

    /// <summary>The endpoint that responded last.</summary>
    public string? LastEndpoint { get; private set; }

    /// <summary>"host:port", or a URL; several with commas.</summary>
    public static IReadOnlyList<string> ParseEndpoints(string text)
    {
        string[] parts = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (parts.Length == 0)
        {
            throw CommandException.Usage("no endpoint is given", "write --endpoints host:port,host:port");
        }

        foreach (string part in parts.Where(part => SocketUrl.Parse(part) is null))
        {
            if (
                !Uri.TryCreate(Address(part, hasTlsOptions: false), UriKind.Absolute, out Uri? uri)
                || uri.Scheme is not ("http" or "https")
                || uri.AbsolutePath != "/"
            )
            {
                throw CommandException.Usage(
                    $"'{part}' is not an endpoint",
                    "write host:port, http://host:port or https://host:port; for a Unix socket, unix:///path"
                );
            }
        }

        return parts;
    }

    /// <summary>A client of the same user for one endpoint, with its own time for a call. The caller disposes of it.</summary>
    public NodeClient Only(string endpoint, TimeSpan limit) => new([endpoint], Tls, login, limit, cancellationToken);

    /// <summary>
    /// Whether this client may call an address that a member has named. A password or a token that was given for TLS
    /// never goes to a port without it.
    /// </summary>
    public bool MayFollow(string url) =>
        Uri.TryCreate(Address(url, Tls), UriKind.Absolute, out Uri? address)
        && (address.Scheme == "https" || (address.Scheme == "http" && (login is null || !IsSecure(LastEndpoint!))));

    /// <summary>The token has expired: the next call gets a new one.</summary>
    public void ForgetToken() => login?.Forget();

    /// <summary>A client of the same user for other endpoints.</summary>
    public NodeClient At(IReadOnlyList<string> endpoints) => new(endpoints, Tls, login, timeout, cancellationToken);

    /// <summary>The first endpoint that responds. It needs no login.</summary>
    /// <exception cref="CommandException">There is none.</exception>
    public async Task<string> FindEndpointAsync(CancellationToken stop)
    {
        if (LastEndpoint is { } known)
        {
            return known;
        }

        using NodeClient anonymous = new(Endpoints, Tls, null, timeout, stop);
        await anonymous.ReadAsync(
            (invoker, call) => new AspNetCore.Etcd.Protos.Cluster.ClusterClient(invoker).MemberListAsync(new(), call)
        );
        return anonymous.LastEndpoint!;
    }

    public Task<T> ReadAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call) =>
        CallAsync(call, write: false);

    public Task<T> WriteAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call) =>
        CallAsync(call, write: true);

    /// <param name="request">The read.</param>
    /// <param name="maxAge">How old the response may be; null: the request decides.</param>
    public Task<RangeResponse> RangeAsync(RangeRequest request, TimeSpan? maxAge = null) =>
        ReadAsync(
            (invoker, options) =>
                new KV.KVClient(invoker).RangeAsync(
                    request,
                    maxAge is { } age ? options.WithHeaders([new(ReadMetadata.MaxAge, GoDuration.Write(age))]) : options
                )
        );

    /// <summary>
    /// Begins a stream, on the endpoint that responded to the last call where there was one. The time-out is for each
    /// message (<see cref="NextAsync"/>): a stream that takes long as a whole is no error.
    /// </summary>
    public async Task<AsyncServerStreamingCall<T>> StreamAsync<T>(
        Func<CallInvoker, CallOptions, AsyncServerStreamingCall<T>> call
    )
    {
        CommandException? unreachable = null;
        await foreach ((string endpoint, GrpcChannel channel) in InTurnAsync(LastEndpoint))
        {
            AsyncServerStreamingCall<T>? begun = null;
            try
            {
                begun = call(
                    await InvokerAsync(channel, endpoint),
                    new CallOptions(cancellationToken: cancellationToken)
                );
                _ = await begun.ResponseHeadersAsync.WaitAsync(timeout, cancellationToken);
                LastEndpoint = endpoint;
                return begun;
            }
            catch (Exception exception) when (exception is RpcException or TimeoutException or CommandException)
            {
                begun?.Dispose();
                CommandException translated = exception as CommandException ?? Translate(exception, endpoint);
                if (translated.ExitCode != ExitCode.Unreachable)
                {
                    throw translated;
                }

                unreachable ??= translated;
            }
        }

        throw unreachable!;
    }

    /// <summary>The next message of a stream; null: its end.</summary>
    public async Task<T?> NextAsync<T>(AsyncServerStreamingCall<T> stream)
        where T : class
    {
        try
        {
            return await stream.ResponseStream.MoveNext(cancellationToken).WaitAsync(timeout, cancellationToken)
                ? stream.ResponseStream.Current
                : null;
        }
        catch (Exception exception) when (exception is RpcException or TimeoutException)
        {
            throw Translate(exception, LastEndpoint!);
        }
    }

    public void Dispose()
    {
        foreach ((_, GrpcChannel channel) in channels)
        {
            channel.Dispose();
        }
    }

    /// <param name="endpoint">Where it connects.</param>
    /// <param name="tls">With which certificates.</param>
    /// <param name="timeout">Of a call. Connecting ends a little earlier, so that the caller learns that nothing was sent.</param>
    public static GrpcChannel Open(string endpoint, ClientTls tls, TimeSpan timeout)
    {
        SocketUrl? socket = SocketUrl.Parse(endpoint);
        Uri address = socket?.HttpUrl ?? new(Address(endpoint, tls));
        return GrpcChannel.ForAddress(
            address,
            new GrpcChannelOptions
            {
                MaxReceiveMessageSize = MaxMessageBytes,
                MaxSendMessageSize = null,

                // Without this a client on a machine with a proxy configured would send its database traffic there.
                HttpHandler = new SocketsHttpHandler
                {
                    UseProxy = false,
                    AllowAutoRedirect = false,
                    ConnectTimeout = TimeSpan.FromMilliseconds(
                        Math.Clamp(timeout.TotalMilliseconds * 0.9, 1, int.MaxValue)
                    ),
                    ConnectCallback = socket is null
                        ? null
                        : (_, token) => HeardStream.ConnectAsync(socket.EndPoint, static () => { }, token),
                    EnableMultipleHttp2Connections = true,
                    SslOptions = tls.Handshakes.With(address.Host.Trim('[', ']')),
                },
                DisposeHttpClient = true,
            }
        );
    }

    private CommandException Translate(Exception exception, string endpoint)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException("interrupted", exception, cancellationToken);
        }

        return exception is RpcException error
            ? RpcFailure.Translate(error, write: false, endpoint)
            : new CommandException(
                ExitCode.NoQuorum,
                $"{endpoint} sent nothing for {timeout.TotalSeconds} s",
                "give it more time with --timeout, or ask another member with --endpoints",
                "LOOM1009"
            );
    }

    public bool IsSecure(string endpoint) =>
        SocketUrl.Parse(endpoint)?.IsSecure
        ?? Address(endpoint, Tls).StartsWith("https:", StringComparison.OrdinalIgnoreCase);

    /// <summary>The URL of an endpoint. One without a scheme is https if any option of TLS is given.</summary>
    public static string Address(string endpoint, bool hasTlsOptions) =>
        endpoint.Contains("://", StringComparison.Ordinal)
            ? endpoint
            : (hasTlsOptions ? "https://" : "http://") + endpoint;

    private static string Address(string endpoint, ClientTls tls) => Address(endpoint, tls.IsAsked);

    private async Task<T> CallAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call, bool write)
    {
        CommandException? unreachable = null,
            stopping = null;
        await foreach ((string endpoint, GrpcChannel channel) in InTurnAsync(only: null))
        {
            try
            {
                if (write && IsSecure(endpoint))
                {
                    await KnockAsync(channel, endpoint);
                }

                T response = await SendAsync(call, channel, endpoint, write);
                LastEndpoint = endpoint;
                return response;
            }
            catch (RpcException exception) when (cancellationToken.IsCancellationRequested)
            {
                throw new OperationCanceledException("interrupted", exception, cancellationToken);
            }
            catch (Exception exception) when (exception is RpcException or CommandException)
            {
                CommandException translated =
                    exception as CommandException ?? RpcFailure.Translate((RpcException)exception, write, endpoint);
                if (exception is RpcException error && RpcFailure.IsLeftForAnother(error, write))
                {
                    stopping ??= translated;
                    continue;
                }

                if (translated.ExitCode != ExitCode.Unreachable)
                {
                    throw translated;
                }

                unreachable ??= translated;
            }
        }

        if (stopping is not null)
        {
            throw stopping;
        }

        throw channels.Count == 1
            ? unreachable!
            : CommandException.Unreachable($"none of {string.Join(", ", Endpoints)} can be reached", unreachable!.Fix);
    }

    private async Task<T> SendAsync<T>(
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call,
        GrpcChannel channel,
        string endpoint,
        bool write
    )
    {
        while (true)
        {
            CallInvoker invoker = await InvokerAsync(channel, endpoint);
            try
            {
                CallOptions options = new(deadline: DateTime.UtcNow + timeout, cancellationToken: cancellationToken);
                return await call(invoker, options);
            }
            catch (RpcException exception) when (!write && login?.NeedsOwnToken(endpoint, exception) == true)
            {
                // Once more, after a login at this endpoint.
            }
        }
    }

    /// <summary>The endpoint that responded last, then the others. A silent one may only be busy: it comes at the end.</summary>
    private async IAsyncEnumerable<(string Endpoint, GrpcChannel Channel)> InTurnAsync(string? only)
    {
        (string Endpoint, GrpcChannel Channel)[] all =
        [
            .. channels.Where(c => only is null || c.Endpoint == only).OrderBy(c => c.Endpoint != LastEndpoint),
        ];
        List<(string, GrpcChannel)> silent = [];
        foreach ((string Endpoint, GrpcChannel Channel) next in all)
        {
            if (next != all[^1] && next.Endpoint != LastEndpoint && await IsSilentAsync(next.Channel))
            {
                silent.Add(next);
            }
            else
            {
                yield return next;
            }
        }

        foreach ((string, GrpcChannel) late in silent)
        {
            yield return late;
        }
    }

    private async Task<bool> IsSilentAsync(GrpcChannel channel)
    {
        try
        {
            CallOptions options = new(
                deadline: DateTime.UtcNow + (timeout < KnockLimit ? timeout : KnockLimit),
                cancellationToken: cancellationToken
            );
            await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest(), options);
            return false;
        }
        catch (RpcException exception)
        {
            // The call itself meets any other failure, and explains it.
            return exception.StatusCode == StatusCode.DeadlineExceeded || RpcFailure.IsConnectTimeout(exception);
        }
    }

    private ValueTask<CallInvoker> InvokerAsync(GrpcChannel channel, string endpoint) =>
        InvokerAsync(channel, endpoint, new(deadline: DateTime.UtcNow + timeout, cancellationToken: cancellationToken));

    /// <summary>The invoker of a channel with the user's token. The options are for the call that gets the token.</summary>
    public async ValueTask<CallInvoker> InvokerAsync(GrpcChannel channel, string endpoint, CallOptions options)
    {
        CallInvoker invoker = channel.CreateCallInvoker();
        return login is null ? invoker : await login.SignAsync(invoker, options, endpoint);
    }

    /// <summary>
    /// With TLS 1.3 a server refuses a client's certificate when the client has sent its first request already, which a
    /// write would have to report as unknown. A call before it that changes nothing shows whether it is let in.
    /// </summary>
    /// <exception cref="CommandException">It is not.</exception>
    private async Task KnockAsync(GrpcChannel channel, string endpoint)
    {
        if (LastEndpoint == endpoint)
        {
            return;
        }

        try
        {
            CallOptions options = new(deadline: DateTime.UtcNow + timeout, cancellationToken: cancellationToken);
            await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest(), options);
        }
        catch (RpcException exception)
            when (RpcFailure.Translate(exception, write: false, endpoint) is { ExitCode: ExitCode.Unreachable } refused)
        {
            throw refused;
        }
        catch (RpcException)
        {
            // Whatever it says to this call, it has let us in.
        }
    }
}
