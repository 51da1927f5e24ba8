using Grpc.Core;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Client.Translation;

namespace Loom.Server.Cli.Client;

/// <summary>Wraps Loom.Client for one command, and translates its errors into those of the command line.</summary>
/// <remarks>
/// It calls only the endpoints that the user has named. It reports a failure at once, unless the command has called
/// <see cref="KeepTryingAsync"/>.
/// </remarks>
internal sealed class CommandClient : IAsyncDisposable
{
    /// <summary>How long a long-running command looks for a member, unless the user says otherwise.</summary>
    public static readonly TimeSpan DefaultRetryFor = TimeSpan.FromMinutes(5);

    private readonly SharedClientState shared;
    private readonly Credentials credentials;
    private readonly LoomClient store;
    private readonly CancellationToken interrupted;

    public CommandClient(
        IReadOnlyList<string> endpoints,
        ClientTls tls,
        Credentials credentials,
        TimeSpan timeout,
        CancellationToken interrupted
    )
    {
        Endpoints = endpoints;
        Tls = tls;
        this.credentials = credentials;
        this.interrupted = interrupted;
        LoomClientOptions options = new()
        {
            Endpoints = [.. endpoints.Select(endpoint => Client.Endpoints.Address(endpoint, tls.IsAsked))],
            FollowMembers = false,
            RequestTimeout = timeout,
        };
        shared = new SharedClientState(
            new ClientSettings(options) { IsForCommand = true, Handshakes = tls.Handshakes }
        );
        shared.Runner.MayRetry = false;
        store = new LoomClient(new CallerCalls(shared, credentials, isView: false));
    }

    /// <summary>The endpoints, as the user wrote them.</summary>
    public IReadOnlyList<string> Endpoints { get; }

    public ClientTls Tls { get; }

    /// <summary>How long one call may take: <c>--timeout</c>.</summary>
    public TimeSpan Timeout => shared.Settings.RequestTimeout;

    /// <summary>The endpoint that was called last.</summary>
    public string? LastEndpoint { get; private set; }

    /// <summary>
    /// The reason why the last search found no server. It is null if there is a server, or the first search is still
    /// running.
    /// </summary>
    public LoomException? NoServer => shared.Servers is { Server: null } servers ? servers.Failure : null;

    /// <summary>Creates a client of the same user for other endpoints. The caller disposes of it.</summary>
    public CommandClient At(
        IReadOnlyList<string> endpoints,
        TimeSpan? timeout = null,
        CancellationToken? stop = null
    ) => new(endpoints, Tls, credentials.Lend(), timeout ?? Timeout, stop ?? interrupted);

    /// <summary>
    /// Returns whether this client may call a URL that a member has named. A password or a token that was given for TLS
    /// never goes to a port without TLS.
    /// </summary>
    public bool MayFollow(string url) =>
        ClientSettings.UrlOf(url, Tls.IsAsked)?.Scheme is var scheme
        && (scheme == "https" || (scheme == "http" && !(credentials.HasPassword && IsSecure(LastEndpoint!))));

    public bool IsSecure(string endpoint) => ClientSettings.IsSecure(ClientSettings.UrlOf(endpoint, Tls.IsAsked)!);

    /// <summary>
    /// Runs reads of the store. If a member cannot get a good copy of a damaged record, the reads are retried at each
    /// other endpoint.
    /// </summary>
    /// <exception cref="CommandException">A read has failed.</exception>
    public async Task<T> ReadAsync<T>(Func<LoomClient, Task<T>> reads)
    {
        try
        {
            return await RunAsync(reads, write: false);
        }
        catch (CommandException damage) when (damage.Code == LoomError.NameOf(LoomErrorCode.Corruption))
        {
            foreach (string endpoint in Endpoints.Where(one => one != LastEndpoint))
            {
                await using CommandClient other = At([endpoint]);
                try
                {
                    return await other.RunAsync(reads, write: false);
                }
                catch (CommandException)
                {
                    // Ignore this error. We throw the first one, which names the record.
                }
            }

            throw;
        }
    }

    /// <summary>Runs a change of the store.</summary>
    /// <exception cref="CommandException">The change has failed. The message says whether it was applied.</exception>
    public Task<T> WriteAsync<T>(Func<LoomClient, Task<T>> change) => RunAsync(change, write: true);

    /// <summary>Calls an RPC that is safe to retry.</summary>
    public Task<T> ReadAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> rpc, TimeSpan? timeout = null) =>
        RunAsync(_ => CallAsync(CallKind.Read, rpc, timeout).AsTask(), write: false);

    /// <summary>Calls an RPC that must not be applied twice. A dry run is treated as a read.</summary>
    public Task<T> WriteAsync<T>(
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> rpc,
        bool isDryRun = false,
        TimeSpan? timeout = null
    ) =>
        isDryRun
            ? ReadAsync(rpc, timeout)
            : RunAsync(_ => CallAsync(CallKind.PlainWrite, rpc, timeout).AsTask(), write: true);

    public Task<RangeResult> RangeAsync(RangeQuery query, ReadConsistency? consistency = null) =>
        ReadAsync(store => store.RangeAsync(query, consistency ?? ReadConsistency.Linearizable, interrupted).AsTask());

    /// <summary>
    /// Returns the current revision, once the server has every write that was acknowledged until now.
    /// </summary>
    public Task<Revision> ReadBarrierAsync() => ReadAsync(store => store.ReadBarrierAsync(interrupted).AsTask());

    /// <inheritdoc cref="ILoomStore.AskPaceAsync"/>
    public Task<TimeSpan> AskPaceAsync() => ReadAsync(store => ((ILoomStore)store).AskPaceAsync(interrupted).AsTask());

    /// <summary>
    /// Starts a server-streaming RPC at the server that the client has called last, and returns a reader of its
    /// responses.
    /// </summary>
    public Task<ResponseStream<T>> StreamAsync<T>(Func<CallInvoker, CallOptions, AsyncServerStreamingCall<T>> rpc)
        where T : class =>
        ReadAsync(async _ =>
        {
            ClientCall call = shared.Runner.Begin(CallKind.Read, interrupted);
            (ServerConnection server, Metadata headers) = await shared.Runner.PrepareAsync(call, credentials);
            Use(server);
            return new ResponseStream<T>(
                this,
                server,
                () => rpc(server.Invoker, new(headers, null, interrupted)),
                interrupted
            );
        });

    /// <summary>
    /// Turns retries on, for a long-running command, and returns the client. From now on each call waits for a server,
    /// and is retried where that is safe.
    /// </summary>
    /// <exception cref="CommandException">No endpoint can be reached now. This is an error, so that a wrong address
    /// does not look like an outage.</exception>
    public async Task<LoomClient> KeepTryingAsync(CancellationToken stop)
    {
        await ConnectAsync(stop);
        shared.Runner.MayRetry = true;
        return store;
    }

    /// <summary>
    /// Creates a watch that resumes at another member if its stream breaks. The query must have a start revision.
    /// </summary>
    public ResumingWatch Watch(WatchQuery query) =>
        new(shared, credentials, ClientTranslation.Request(query)) { IsStrict = true };

    /// <summary>
    /// Records the server in <see cref="LastEndpoint"/> as the one that is being called, and returns its endpoint as
    /// the user wrote it.
    /// </summary>
    public string Use(ServerConnection server) =>
        LastEndpoint = Endpoints[Array.IndexOf(shared.Settings.Endpoints, server.Url)];

    public CommandException Translate(LoomException error, bool write = false) =>
        NoServer is { } none && !(write && error.Outcome == WriteOutcome.Unknown)
            ? ConnectionFailure.Translate(none, Endpoints)
            : CallFailure.Translate(error, write, LastEndpoint ?? Endpoints[0]);

    public ValueTask DisposeAsync() => shared.DisposeAsync();

    private async Task<T> RunAsync<T>(Func<LoomClient, Task<T>> work, bool write)
    {
        await ConnectAsync(interrupted);
        try
        {
            return await work(store);
        }
        catch (LoomException error)
        {
            throw Translate(error, write);
        }
    }

    private ValueTask<T> CallAsync<T>(
        CallKind kind,
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> rpc,
        TimeSpan? timeout
    ) =>
        store.Calls.CallAsync(
            kind,
            (server, options) =>
            {
                Use(server);
                return rpc(server.Invoker, options);
            },
            timeout,
            interrupted
        );

    /// <summary>
    /// Waits for the first connection to an endpoint. That search has its own time limit, so a silent endpoint does not
    /// use up the timeout of the first call.
    /// </summary>
    private async Task ConnectAsync(CancellationToken stop)
    {
        shared.Servers.Start();
        for (Task changed = shared.Servers.Changed; ; changed = shared.Servers.Changed)
        {
            if (shared.Servers.Server is { } server)
            {
                Use(server);
            }

            if (LastEndpoint is not null)
            {
                return;
            }

            await (NoServer is { } none ? throw ConnectionFailure.Translate(none, Endpoints) : changed.WaitAsync(stop));
        }
    }
}
