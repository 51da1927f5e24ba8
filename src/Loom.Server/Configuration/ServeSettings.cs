using System.Net;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Tokens;
using Loom.Client.Options;
using Loom.Core.Options;
using Loom.Etcd.Services;
using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// The validated, typed settings of a node. <see cref="From"/> builds them from the texts that
/// <see cref="SettingSources"/> has gathered, and reports a wrong setting in one sentence with its fix.
/// </summary>
internal sealed record ServeSettings
{
    /// <summary>The options with which this node opens its store.</summary>
    public LoomOptions Store { get; init; } = new();

    /// <summary>The http and https URLs of <c>--listen-client-urls</c>.</summary>
    public IReadOnlyList<string> ListenClientUrls { get; init; } = [NodeOptionTable.ListenClientUrls.Default];

    /// <summary>The Unix sockets of <c>--listen-client-urls</c>.</summary>
    public IReadOnlyList<SocketUrl> ListenSockets { get; init; } = [];

    /// <summary>The URLs that serve only the metrics and the health checks.</summary>
    public IReadOnlyList<string> ListenMetricsUrls { get; init; } = [];

    public ApiLimits Limits { get; init; } = new();

    /// <summary>Whether <c>/metrics</c> also reports the durations of calls.</summary>
    public bool ExtensiveMetrics { get; init; }

    /// <summary>Where and how the node sends traces, or null if it sends none.</summary>
    public TracingSettings? Tracing { get; init; }

    /// <summary>Whether the node also serves etcd's API as JSON, under <c>/v3/</c>.</summary>
    public bool EnableGateway { get; init; } = true;

    /// <summary>Whether the node serves the dashboard at <c>/loom</c>.</summary>
    public bool EnableDashboard { get; init; } = true;

    /// <summary>The origins whose web pages may call this node from a browser (CORS). <c>*</c> allows all.</summary>
    public IReadOnlyList<string> Cors { get; init; } = [];

    /// <summary>The host names that an HTTP request without TLS may name. <c>*</c> allows all.</summary>
    public IReadOnlyList<string> HostWhitelist { get; init; } = ["*"];

    /// <summary>The version of etcd that the node reports to clients.</summary>
    public EtcdVersion EtcdVersion { get; init; } = EtcdVersion.Default;

    public int MaxConcurrentStreams { get; init; } = NodeOptionTable.MaxConcurrentStreams.Default;

    public TimeSpan KeepAliveInterval { get; init; } = NodeOptionTable.KeepAliveInterval.Default;

    public TimeSpan KeepAliveTimeout { get; init; } = NodeOptionTable.KeepAliveTimeout.Default;

    /// <summary>The TLS options for the client URLs that use TLS, or null if none does.</summary>
    public TlsOptions? ClientTls { get; init; }

    /// <summary>
    /// Whether the node creates a self-signed certificate and key for <see cref="ClientTls"/> if it has none.
    /// </summary>
    public bool ClientAutoTls { get; init; }

    /// <summary>
    /// Whether the node creates a self-signed certificate and key for <see cref="LoomOptions.PeerTls"/> if it has none.
    /// </summary>
    public bool PeerAutoTls { get; init; }

    public int SelfSignedYears { get; init; } = NodeOptionTable.SelfSignedYears.Default;

    /// <summary>
    /// How authentication tokens are signed, as with etcd's token type <c>jwt</c>, or null for simple tokens.
    /// </summary>
    public SignedTokens? SignedTokens { get; init; }

    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    /// <summary>Whether each line of the log is a JSON object.</summary>
    public bool LogsJson { get; init; }

    /// <summary>
    /// Whether the node stops when its standard input ends, so that it does not outlive the demo or test that started
    /// it.
    /// </summary>
    public bool ExitWithInput { get; init; }

    /// <summary>Whether this node belongs to <c>loom demo</c>, and runs the demo's jobs.</summary>
    public bool RunsDemoWorker { get; init; }

    /// <summary>The password with which the node enables authentication before it serves, or null.</summary>
    public string? RootPassword { get; init; }

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Parses and validates all settings of a node.</summary>
    /// <param name="sources">The texts of the flags, variables and configuration file.</param>
    /// <param name="serves">False if the settings only name the members, as in a restore. An https peer URL then needs
    /// no certificate.</param>
    /// <exception cref="ConfigurationException">A setting is wrong.</exception>
    public static ServeSettings From(SettingSources sources, bool serves = true)
    {
        IReadOnlyList<string> seeds = ObserverSettings.ReadSeeds(sources);
        (IReadOnlyList<InitialMember> cluster, InitialMember? self) = MemberList.Read(sources);
        (IReadOnlyList<string> listen, SocketUrl[] sockets) = ClientUrls.Read(sources, "listen-client-urls");
        CheckListen("--listen-client-urls", listen);
        IReadOnlyList<string> listenMetrics = PeerUrl.CheckAll(
            "--listen-metrics-urls",
            sources.Text("listen-metrics-urls")
        );
        CheckListen("--listen-metrics-urls", listenMetrics);
        IReadOnlyList<string> listenPeers = PeerUrl.CheckAll("--listen-peer-urls", sources.Text("listen-peer-urls"));
        CheckListen("--listen-peer-urls", listenPeers);
        if (cluster.Count > 1 || listenPeers.Count > 0)
        {
            CheckApart(
                listen,
                listenPeers.Count > 0 ? ("--listen-peer-urls", listenPeers) : ("--initial-cluster", self!.PeerUrls)
            );
        }

        ApiLimits limits = new()
        {
            MaxTxnOperations = sources.Number<int>("max-txn-ops"),
            MaxRequestBytes = sources.Number<int>("max-request-bytes"),
            ResponseMemoryBytes = sources.Number<long>("response-memory-bytes"),
        };
        TlsSettings clientTls = new(sources, "", "client");
        TlsSettings peerTls = new(sources, "peer-", "peer");
        LoomOptions store = StoreSettings.Read(sources, cluster, self, limits);
        TlsOptions? clients = clientTls.Of(
            [.. listen, .. sockets.Select(socket => socket.ToString())],
            listenMetrics,
            store.DataDirectory
        );
        store.AdvertiseClientUrls = ClientUrls.Advertised(sources, listen, sockets);
        store.ListenPeerUrls = listenPeers;
        store.Seeds = seeds;
        store.PeerTls = !serves
            ? null
            : peerTls.OfMembers(
                listenPeers.Count > 0 ? listenPeers : self?.PeerUrls ?? [],
                [.. seeds, .. cluster.SelectMany(m => m.PeerUrls)],
                store.DataDirectory
            );
        ServeSettings settings = new()
        {
            Store = store,
            ListenClientUrls = listen,
            ListenSockets = sockets,
            ListenMetricsUrls = listenMetrics,
            Limits = limits,
            ExtensiveMetrics = sources.OneOf("metrics", "basic", "extensive") == "extensive",
            Tracing = TracingSettings.Read(sources),
            EnableGateway = sources.IsOn("enable-grpc-gateway"),
            EnableDashboard = sources.IsOn("enable-dashboard"),
            Cors = Words(sources.Text("cors"), none: []),
            HostWhitelist = Words(sources.Text("host-whitelist"), none: ["*"]),
            EtcdVersion = ReadVersion(sources),
            MaxConcurrentStreams = sources.Number<int>("max-concurrent-streams"),
            KeepAliveInterval = sources.Duration("grpc-keepalive-interval"),
            KeepAliveTimeout = sources.Duration("grpc-keepalive-timeout"),
            ClientTls = clients,
            ClientAutoTls = clientTls.IsAuto,
            PeerAutoTls = peerTls.IsAuto,
            SelfSignedYears = sources.Number<int>("self-signed-cert-validity"),
            SignedTokens = Tokens(sources),
            LogLevel = Level(sources),
            LogsJson = sources.OneOf("log-format", "console", "json") == "json",
            ExitWithInput = sources.IsOn("exit-with-stdin"),
            RunsDemoWorker = sources.IsOn("demo-worker"),
            RootPassword = serves ? AccessSettings.ReadRootPassword(sources) : null,
            Warnings = sources.Warnings,
        };
        if (serves)
        {
            AccessSettings.RequireProtection(
                sources,
                settings,
                listenPeers.Count > 0 ? listenPeers : self?.PeerUrls ?? []
            );
        }

        return settings;
    }

    /// <summary>
    /// Splits a comma-separated list, and returns <paramref name="none"/> if it is empty. The caller chooses that
    /// value, because in etcd an empty list means "all".
    /// </summary>
    private static string[] Words(string text, string[] none) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) is { Length: > 0 } words
            ? words
            : none;

    private static EtcdVersion ReadVersion(SettingSources sources) =>
        sources.Text("reported-etcd-version") is var text && EtcdVersion.Parse(text) is { } version
            ? version
            : throw sources.Bad(
                "reported-etcd-version",
                text,
                $"a version of etcd such as {EtcdVersion.Default.Server}"
            );

    private static SignedTokens? Tokens(SettingSources sources) =>
        sources.Text("auth-token") switch
        {
            "simple" => null,
            var text when text.Split(',')[0] == "jwt" => SignedTokensText.Read(text, sources.Origin("auth-token")),
            var text => throw sources.Bad("auth-token", text, "simple, or jwt,sign-method=RS256,priv-key=FILE"),
        };

    private static void CheckListen(string setting, IReadOnlyList<string> urls)
    {
        if (
            urls.GroupBy(url => new Uri(url).Authority, StringComparer.Ordinal)
                .FirstOrDefault(same => same.Count() > 1 && new Uri(same.First()).Port != 0) is
            { } twice
        )
        {
            throw new ConfigurationException(
                $"{setting} has {string.Join(" and ", twice)}: one port serves either with TLS or without",
                "give each a port of its own"
            );
        }

        foreach (string url in urls)
        {
            string host = new Uri(url).Host.Trim('[', ']');
            if (host != "localhost" && !IPAddress.TryParse(host, out _))
            {
                throw new ConfigurationException(
                    $"{setting} has {url}: a name cannot be listened on",
                    "write the machine's IP address, 127.0.0.1 or 0.0.0.0"
                );
            }
        }
    }

    /// <summary>
    /// Throws if a client URL and a peer URL use the same port. If we noticed that only when the client port opens, the
    /// cluster would already have formed with addresses that cannot stay.
    /// </summary>
    private static void CheckApart(IReadOnlyList<string> clients, (string Setting, IReadOnlyList<string> Urls) members)
    {
        foreach (string url in clients)
        {
            if (members.Urls.FirstOrDefault(peer => IsSamePort(new Uri(url), new Uri(peer))) is { } same)
            {
                throw new ConfigurationException(
                    $"--listen-client-urls has {url}, and {members.Setting} has {same} for the other members: they need a port each",
                    "give clients a port of their own with --listen-client-urls, e.g. 2379"
                );
            }
        }
    }

    private static bool IsSamePort(Uri one, Uri other) =>
        one.Port != 0
        && one.Port == other.Port
        && (HostOf(one) == HostOf(other) || HostOf(one) == "*" || HostOf(other) == "*");

    private static string HostOf(Uri uri) =>
        uri.Host switch
        {
            "0.0.0.0" or "[::]" => "*",
            "localhost" => "127.0.0.1",
            string host => host,
        };

    private static LogLevel Level(SettingSources sources) =>
        sources.Text("log-level").ToUpperInvariant() switch
        {
            "DEBUG" => LogLevel.Debug,
            "INFO" => LogLevel.Information,
            "WARN" or "WARNING" => LogLevel.Warning,
            "ERROR" or "PANIC" or "FATAL" or "DPANIC" => LogLevel.Error,
            _ => throw sources.Bad("log-level", sources.Text("log-level"), "debug, info, warn or error"),
        };
}
