using System.Net;
using System.Net.Sockets;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.AspNetCore.Clients;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Hosting;
using Loom.AspNetCore.Metrics;
using Loom.Client.Options;
using Loom.Core.Options;
using Loom.Etcd.Hosting;
using Loom.Etcd.Services;
using Loom.Server.Configuration;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// The web server of a node's client port. It serves one store, over gRPC and HTTP on the same addresses, and does not
/// own that store.
/// </summary>
internal sealed class NodeServer : IAsyncDisposable
{
    // The min rate at which a client must read, in bytes a second. Kestrel allows a write the time that it needs at
    // this rate, and at least the timeout.
    private const double SlowestClient = 16 * 1024;

    // The min timeout for a response, in seconds. Kestrel checks once a second, and accepts nothing shorter.
    private const double LeastTimeout = 1.5;

    private readonly WebApplication application;

    private NodeServer(WebApplication application)
    {
        this.application = application;
        Health = application.Services.GetRequiredService<HealthProbe>();
        Addresses = application.Services.GetRequiredService<NodeAddresses>();
        Connections = application.Services.GetRequiredService<ClientConnections>();
    }

    public HealthProbe Health { get; }

    public NodeAddresses Addresses { get; }

    public ClientConnections Connections { get; }

    /// <summary>
    /// How long a stop waits for open streams to send their last messages. That takes milliseconds, unless a client
    /// does not read.
    /// </summary>
    public TimeSpan StreamsTimeout { get; set; } = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Starts the server, which binds its addresses once the store is open. Until then it prepares the gRPC methods,
    /// which takes a quarter of a node's start.
    /// </summary>
    /// <param name="opening">The task that opens the store. The server does not own the store. If the task fails, this
    /// method throws its exception.</param>
    /// <param name="settings">The addresses and the limits.</param>
    /// <param name="tls">The certificates of the https addresses, or null if there are no such addresses.</param>
    /// <param name="logging">Configures where the web host's logs go.</param>
    /// <param name="restore">Says where a restore is, while the store opens.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="ConfigurationException">An address cannot be bound.</exception>
    public static async Task<NodeServer> StartAsync(
        Task<ILoomReplica> opening,
        ServeSettings settings,
        TlsPort? tls = null,
        Action<ILoggingBuilder>? logging = null,
        RestoreStatus? restore = null,
        CancellationToken cancellationToken = default
    )
    {
        CrossOrigin crossOrigin = new(settings);

        // Use the empty builder. The usual ones read appsettings.json and watch the working directory with all folders
        // below it, even after their sources are cleared. The data directory is often there, so each write to the log
        // would wake a thread of the web host. That cost a quarter of the throughput.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());

        // Only what is given here counts: ASPNETCORE_URLS must not move a database's port.
        builder.Configuration.Sources.Clear();
        logging?.Invoke(builder.Logging);

        // This logger would only report the start and end of requests, at a level that is off. But while any of its
        // levels is on, the host creates an activity and a log scope for each request, and every await in the request
        // carries both.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        CallLog.Use(builder.Services);
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromMilliseconds(1500));
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        ILoomReplica? store = null;
        ApiSettings api = new(settings.Store.DataDirectory, settings.Store.ElectionTimeout, settings.Limits)
        {
            SignedTokens = settings.SignedTokens,
            Adapter = new EtcdApi(settings.EtcdVersion, settings.EnableGateway),
            ExtensiveMetrics = settings.ExtensiveMetrics,
        };
        builder.Services.AddApi(api, () => store ?? throw new InvalidOperationException("The store is not open."));
        builder.WebHost.UseKestrelCore();
        builder.Services.AddSingleton(services => new ClientConnections(
            ConnectionBudget.OfProcess(),
            services.GetRequiredService<ILoggerFactory>().CreateLogger("Loom.Server.Port")
        ));
        builder.WebHost.UseSockets(sockets =>
        {
            sockets.CreateBoundListenSocket = endpoint =>
                TcpKeepAlive.Listen(endpoint, settings.Limits.ResponseTimeout);
            sockets.MaxReadBufferSize = ConnectionBudget.ReadBufferBytes;
        });

        // The transport must get the host's own options, because only those have Kestrel's memory pool. Kestrel uses
        // the listener factory that was added last.
        builder.Services.AddSingleton<IConnectionListenerFactory>(services => new ClientListeners(
            new SocketTransportFactory(
                services.GetRequiredService<IOptions<SocketTransportOptions>>(),
                services.GetRequiredService<ILoggerFactory>()
            ),
            services.GetRequiredService<ClientConnections>()
        ));
        builder
            .Services.AddOptions<KestrelServerOptions>()
            .Configure<ClientConnections>((kestrel, connections) => Configure(kestrel, settings, tls, connections));

        WebApplication application = builder.Build();
        RequestBudget budget = application.Services.GetRequiredService<RequestBudget>();
        CallBodies bodies = application.Services.GetRequiredService<CallBodies>();
        SharedServices shared = new(application.Services);
        application.Services.GetRequiredService<PostOffer>().HasRoom = application
            .Services.GetRequiredService<ClientConnections>()
            .IsHalfFree;
        application.Use(next => context => SpareConnections.RunAsync(context, next));
        application.Use(next => context => shared.RunAsync(context, next));
        application.Use(next =>
        {
            CallGate gate = application.Services.GetRequiredService<CallGate>();
            return context => gate.RunAsync(context, next);
        });
        if (settings.ListenMetricsUrls.Count > 0)
        {
            application.Use(next => context => MetricsPort.RunAsync(context, next));
        }

        application.Use(next => context => crossOrigin.RunAsync(context, next));
        application.Use(next =>
        {
            ShortCalls calls = application.Services.GetRequiredService<ShortCalls>();
            return context => calls.RunAsync(context, next);
        });
        application.Use(next =>
        {
            PostedCalls posts = application.Services.GetRequiredService<PostedCalls>();
            return context =>
                PostResponse.IsExpected(context.Request)
                    ? posts.ServeAsync(context, context.Request.Path.Value)
                    : next(context);
        });
        application.UseRouting();
        application.Use(next => context => bodies.RunAsync(context, next));
        try
        {
            application.MapGrpcApi();
            await StartProbes.ServeUntilAsync(opening, settings, restore);
            store = await opening;
            application.MapHttpApi(store, bodies);
            if (settings.EnableDashboard)
            {
                LoomDashboard.Map(application, store, settings.HostWhitelist, budget);
            }

            application.Services.GetRequiredService<NodeMetrics>().Start();
            ClientPort port = application.Services.GetRequiredService<ClientPort>();
            port.Start(() => NodePortReport.Of(settings), tls is null ? null : () => tls.Certificates);

            // The clients of --auto-tls verify no certificate, so its expiry does not stop them and is no fault.
            application.Services.GetRequiredService<HealthProbe>().PortFault = () =>
                settings.ClientAutoTls ? null : port.Expired;
            await ListenAsync(application, settings, cancellationToken);
            return new NodeServer(application);
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Checks that the client ports are free, and reserves them. This runs before the data directory is touched,
    /// because a node that was started with a wrong port must not leave a newly formed cluster behind.
    /// </summary>
    /// <returns>The reservation. Dispose of it once the ports are open.</returns>
    /// <exception cref="ConfigurationException">A port or a socket is in use, or cannot be bound.</exception>
    public static ClaimedPorts RequireFreePorts(ServeSettings settings)
    {
        ClaimedPorts claimed = new();
        try
        {
            foreach (
                Uri uri in settings.ListenClientUrls.Concat(settings.ListenMetricsUrls).Select(url => new Uri(url))
            )
            {
                IPAddress address =
                    uri.Host == "localhost" ? IPAddress.Loopback : IPAddress.Parse(uri.Host.Trim('[', ']'));
                claimed.Add(new IPEndPoint(address, uri.Port));
                using TcpListener listener = new(address, uri.Port);
                listener.Start();
            }

            foreach (SocketUrl socket in settings.ListenSockets)
            {
                claimed.Add(socket);
                SocketFile.RequireFree(socket);
            }

            return claimed;
        }
        catch (ConfigurationException)
        {
            claimed.Dispose();
            throw;
        }
        catch (SocketException exception)
        {
            claimed.Dispose();
            throw CannotBind(exception, settings);
        }
    }

    /// <summary>
    /// Stops accepting connections, and waits a bounded time for the running calls. Calls that remain when the token is
    /// cancelled are aborted.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await application.Services.GetRequiredService<OpenStreams>().EndAsync(StreamsTimeout, cancellationToken);
        try
        {
            await application.StopAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The web host throws this when its time is up. That must not skip the rest of the stop.
        }
    }

    public ValueTask DisposeAsync() => application.DisposeAsync();

    private static async Task ListenAsync(
        WebApplication application,
        ServeSettings settings,
        CancellationToken cancellationToken
    )
    {
        application.Services.GetRequiredService<NodeAddresses>().Advertised = settings.Store.AdvertiseClientUrls;
        try
        {
            await application.StartAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            throw CannotBind(exception, settings);
        }

        // Kestrel writes a socket as http://unix:/path, which no client of etcd reads.
        application.Services.GetRequiredService<NodeAddresses>().Bound =
        [
            .. application
                .Services.GetRequiredService<IServer>()
                .Features.Get<IServerAddressesFeature>()!
                .Addresses.Where(address => !BindingAddress.Parse(address).IsUnixPipe),
            .. settings.ListenSockets.Select(socket => socket.ToString()),
        ];
    }

    private static void Configure(
        KestrelServerOptions kestrel,
        ServeSettings settings,
        TlsPort? tls,
        ClientConnections connections
    )
    {
        kestrel.AddServerHeader = false;
        kestrel.AllowSynchronousIO = false;

        // OnePort recognizes the HTTP/2 preface and announces the connection as h2. The scheme of its requests stays
        // http, and without this option Kestrel would reset such a stream.
        kestrel.AllowAlternateSchemes = true;
        kestrel.RequestHeaderEncodingSelector = AuthorityEncoding.Select;
        KestrelServerLimits limits = kestrel.Limits;

        // Quiet watches live for days; dead peers are found by pings. (InfiniteTimeSpan overflows to one second here.)
        limits.KeepAliveTimeout = TimeSpan.FromDays(30);
        limits.MinRequestBodyDataRate = null;

        // This rate catches HTTP/2 streams whose client opens no flow-control window. The kernel closes a connection
        // that reads nothing at all (TcpKeepAlive). Nothing is measured while there is nothing to send.
        limits.MinResponseDataRate = new MinDataRate(
            SlowestClient,
            TimeSpan.FromSeconds(Math.Max(LeastTimeout, settings.Limits.ResponseTimeout.TotalSeconds))
        );

        // The gate admits fewer calls than this. But Kestrel keeps a refused stream for some seconds, and only this
        // limit bounds those.
        limits.Http2.MaxStreamsPerConnection = (int)
            Math.Min(settings.MaxConcurrentStreams, settings.Limits.CallMemoryBytes / CallGate.CallBytes);
        limits.Http2.InitialConnectionWindowSize = 4 * 1024 * 1024;
        limits.Http2.InitialStreamWindowSize = CallGate.WindowBytes;
        if (settings.KeepAliveInterval > TimeSpan.Zero)
        {
            limits.Http2.KeepAlivePingDelay =
                settings.KeepAliveInterval < TimeSpan.FromSeconds(1)
                    ? TimeSpan.FromSeconds(1)
                    : settings.KeepAliveInterval;
            limits.Http2.KeepAlivePingTimeout =
                settings.KeepAliveTimeout < TimeSpan.FromSeconds(1)
                    ? TimeSpan.FromSeconds(1)
                    : settings.KeepAliveTimeout;
        }

        Listen(kestrel, settings, tls, connections);
    }

    private static void Listen(
        KestrelServerOptions kestrel,
        ServeSettings settings,
        TlsPort? tls,
        ClientConnections connections
    )
    {
        OnePort port = new(connections);
        foreach (string url in settings.ListenClientUrls.Concat(settings.ListenMetricsUrls))
        {
            Uri uri = new(url);
            Action<ListenOptions> use = Use(uri.Scheme == "https", settings.ListenMetricsUrls.Contains(url));
            if (uri.Host == "localhost")
            {
                kestrel.ListenLocalhost(uri.Port, use);
            }
            else
            {
                kestrel.Listen(IPAddress.Parse(uri.Host.Trim('[', ']')), uri.Port, use);
            }
        }

        foreach (SocketUrl socket in settings.ListenSockets)
        {
            kestrel.ListenUnixSocket(socket.Path, Use(socket.IsSecure, isForMetrics: false));
        }

        Action<ListenOptions> Use(bool isSecure, bool isForMetrics) =>
            listen =>
            {
                listen.Protocols = HttpProtocols.Http1AndHttp2;
                if (isForMetrics)
                {
                    listen.Use(MetricsPort.Mark);
                }

                if (isSecure)
                {
                    tls!.Use(listen, connections);
                }
                else
                {
                    listen.Use(next => connection => port.RunAsync(next, connection));
                }

                listen.Use(next => connection => SpareConnections.RunAsync(next, connection));
                listen.Use(next => connection => GracefulClose.RunAsync(next, connection));
            };
    }

    private static ConfigurationException CannotBind(Exception exception, ServeSettings settings)
    {
        string urls = string.Join(
            " and ",
            [
                .. settings.ListenClientUrls,
                .. settings.ListenMetricsUrls,
                .. settings.ListenSockets.Select(socket => socket.ToString()),
            ]
        );
        SocketError? error = (exception.GetBaseException() as SocketException)?.SocketErrorCode;
        return error switch
        {
            SocketError.AddressAlreadyInUse => InUse(urls),
            SocketError.AccessDenied => new ConfigurationException(
                $"no permission to listen on {urls}",
                "choose a port above 1023, or grant CAP_NET_BIND_SERVICE"
            ),
            SocketError.AddressNotAvailable => new ConfigurationException(
                $"the address of {urls} is not one of this machine's",
                "write one of this machine's addresses, or 0.0.0.0, in --listen-client-urls"
            ),
            _ => new ConfigurationException(
                $"cannot listen on {urls}: {exception.Message}",
                "correct --listen-client-urls"
            ),
        };
    }

    private static ConfigurationException InUse(string urls) =>
        new(
            $"cannot listen on {urls}: the port is in use",
            "stop what uses it (ss -ltnp shows it), or choose another with --listen-client-urls http://127.0.0.1:PORT"
        );

    /// <summary>
    /// Keeps the web host from reacting to signals. <see cref="NodeHost"/> handles them, because it owns the order of a
    /// stop: hand over, drain, close.
    /// </summary>
    private sealed class SilentLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
