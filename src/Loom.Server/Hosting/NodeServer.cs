using System.Net;
using System.Net.Sockets;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Etcd.Gateway;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Hosting;
using Loom.AspNetCore.Metrics;
using Loom.Client.Options;
using Loom.Server.Configuration;
using Loom.Store.Options;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Loom.Server.Hosting;

/// <summary>
/// The client port: serves one store, over gRPC and HTTP on the same addresses. It does not own the store.
/// </summary>
internal sealed class NodeServer : IAsyncDisposable
{
    // Bytes a second. Kestrel gives a write the time that it needs at this rate, and at least the timeout.
    private const double SlowestClient = 16 * 1024;

    // Seconds. Kestrel looks once a second and takes nothing shorter.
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
    /// How long a stop waits for the last words of streams. They take milliseconds, unless a client does not read.
    /// </summary>
    public TimeSpan StreamsTimeout { get; set; } = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Binds and serves, once the store is open. Until then it prepares gRPC's methods, which takes a quarter of a start.
    /// </summary>
    /// <param name="opening">Brings what is served; not owned. Its failure is thrown here.</param>
    /// <param name="settings">Where, and within which limits.</param>
    /// <param name="tls">The certificates of https addresses; null: there are none.</param>
    /// <param name="logging">Where the web host's logs go.</param>
    /// <param name="cancellationToken">Ends the start.</param>
    /// <exception cref="ConfigurationException">An address cannot be bound.</exception>
    public static async Task<NodeServer> StartAsync(
        Task<ILoomReplica> opening,
        ServeSettings settings,
        TlsPort? tls = null,
        Action<ILoggingBuilder>? logging = null,
        CancellationToken cancellationToken = default
    )
    {
        CrossOrigin crossOrigin = new(settings);
        RequestBudget budget = RequestBudget.For(settings.Limits);
        CallBodies bodies = new(budget, settings.Limits);

        // Empty: the usual builders read appsettings.json and watch the working directory with all folders below it.
        // Clearing their sources does not end the watch. The data directory is often there:
        // each write to the log would wake a thread of the web host, which cost a quarter of the throughput.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());

        // Only what is given here counts: ASPNETCORE_URLS must not move a database's port.
        builder.Configuration.Sources.Clear();
        logging?.Invoke(builder.Logging);

        // It would only tell of the begin and end of requests, at a level that is off. While any of its levels is on,
        // the host makes an activity and a log scope for each request, and every wait in it carries both.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        CallLog.Use(builder.Services);
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromMilliseconds(1500));
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        ILoomReplica? store = null;
        ApiSettings api = new(settings.Store.DataDirectory, settings.Store.ElectionTimeout, settings.Limits)
        {
            SignedTokens = settings.SignedTokens,
            EtcdVersion = settings.EtcdVersion,
            ExtensiveMetrics = settings.ExtensiveMetrics,
        };
        builder.Services.AddApi(api, () => store ?? throw new InvalidOperationException("The store is not open."));
        builder.WebHost.UseKestrelCore();
        builder.Services.AddSingleton(services => new ClientConnections(
            ConnectionBudget.OfProcess(),
            services.GetRequiredService<ILoggerFactory>().CreateLogger("Loom.Server.Port")
        ));
        builder.WebHost.UseSockets(sockets =>
            sockets.CreateBoundListenSocket = endpoint => TcpKeepAlive.Listen(endpoint, settings.Limits.ResponseTimeout)
        );

        // With the host's options and no others: only those have Kestrel's pool of memory. Kestrel takes the listeners
        // that were added last.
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
        SharedServices shared = new(application.Services);
        application.Use(next => context => shared.RunAsync(context, next));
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
        application.UseRouting();
        application.Use(next => context => bodies.RunAsync(context, next));
        try
        {
            application.MapGrpcApi();
            await StartProbes.ServeUntilAsync(opening, settings);
            store = await opening;
            application.MapHttpApi(
                store,
                bodies,
                settings.EnableGateway ? new JsonGateway(settings.Limits, budget) : null
            );
            if (settings.EnableDashboard)
            {
                LoomDashboard.Map(application, store, settings.HostWhitelist, budget);
            }

            application.Services.GetRequiredService<NodeMetrics>().Start();
            ClientPort port = application.Services.GetRequiredService<ClientPort>();
            port.Start(() => NodePortReport.Of(settings), tls is null ? null : () => tls.Certificates);

            // The clients of --auto-tls check no certificate, so its end does not stop them.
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
    /// Tries the ports before the data directory is touched: a node that was started with a wrong port must not leave a
    /// newly formed cluster behind.
    /// </summary>
    /// <returns>To be disposed of once they are open.</returns>
    /// <exception cref="ConfigurationException">One is in use.</exception>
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
    /// Stops taking connections and waits a bounded time for the calls under way; what is left when the token fires is
    /// aborted.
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
            // The web host says so when its time was up. The rest of a stop must not be skipped for that.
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

        // The preface is recognised by OnePort, which calls the connection h2; its scheme stays http, and Kestrel would
        // reset such a stream.
        kestrel.AllowAlternateSchemes = true;
        kestrel.RequestHeaderEncodingSelector = AuthorityEncoding.Select;
        KestrelServerLimits limits = kestrel.Limits;

        // Quiet watches live for days; dead peers are found by pings. (InfiniteTimeSpan overflows to one second here.)
        limits.KeepAliveTimeout = TimeSpan.FromDays(30);
        limits.MinRequestBodyDataRate = null;

        // For streams of HTTP/2 whose client opens no window; a connection that takes nothing at all is the kernel's
        // (TcpKeepAlive). Nothing is measured while nothing is to be sent.
        limits.MinResponseDataRate = new MinDataRate(
            SlowestClient,
            TimeSpan.FromSeconds(Math.Max(LeastTimeout, settings.Limits.ResponseTimeout.TotalSeconds))
        );
        limits.Http2.MaxStreamsPerConnection = settings.MaxConcurrentStreams;
        limits.Http2.InitialConnectionWindowSize = 4 * 1024 * 1024;
        limits.Http2.InitialStreamWindowSize = 1024 * 1024;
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
    /// Signals are NodeHost's: the order of stopping (hand over, drain, close) is not the web host's business.
    /// </summary>
    private sealed class SilentLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
