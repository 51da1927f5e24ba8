using Loom.AspNetCore.Calls;
using Loom.Etcd.Services;
using Loom.Raft.Options;
using Loom.Store.Model;
using static Loom.Server.Configuration.SettingKind;
using static Loom.Server.Configuration.SettingUse;

namespace Loom.Server.Configuration;

/// <summary>Every setting that <c>loom serve</c> knows: ours, and all flags of etcd 3.4 to 3.6.</summary>
internal static class SettingTable
{
    private const string NoRevocation =
        "lists of revoked certificates are not looked at: renew the CA without the certificate instead";
    private const string NoDiscovery = "list the members in --initial-cluster instead";

    public static IReadOnlyList<Setting> All { get; } =
    [
        .. StoreFlags.All,
        // Member
        Setting.Of("listen-client-urls", NodeOptionTable.ListenClientUrls),
        new(
            "advertise-client-urls",
            Text,
            Works,
            "",
            $"{RaftOptionTable.AdvertiseClientUrls.Help}; by default the listen URLs"
        ),
        Setting.Of("max-txn-ops", Integer, StoreOptionTable.MaxTransactionOperations),
        Setting.Of("max-request-bytes", SettingKind.Bytes, ApiLimits.RequestBytes),
        Setting.Of("response-memory-bytes", SettingKind.Bytes, ApiLimits.ResponseMemory),
        Setting.Of("max-concurrent-streams", Integer, NodeOptionTable.MaxConcurrentStreams),
        Setting.Of("grpc-keepalive-interval", Duration, NodeOptionTable.KeepAliveInterval),
        Setting.Of("grpc-keepalive-timeout", Duration, NodeOptionTable.KeepAliveTimeout),
        new(
            AutoCompactionText.Mode,
            Text,
            Works,
            "periodic",
            "periodic or revision: what --auto-compaction-retention counts"
        ),
        new(
            AutoCompactionText.Retention,
            Text,
            Works,
            "24h",
            "history to keep: hours or a duration such as 30m, or a number of revisions; 0: all"
        ),
        Setting.Of("backup-url", NodeOptionTable.BackupUrl),
        new(
            "experimental-watch-progress-notify-interval",
            Duration,
            Works,
            "",
            "the name of --watch-progress-notify-interval in etcd 3.4 and 3.5"
        )
        {
            Option = StoreFlags.All.Single(flag => flag.Name == "watch-progress-notify-interval").Option,
        },
        new("enable-grpc-gateway", SettingKind.Boolean, Works, "true", "serve the API as JSON too, under /v3/"),
        new("enable-dashboard", SettingKind.Boolean, Works, "true", "serve the dashboard for operators at /loom"),
        new("metrics", Text, Works, "basic", "basic, or extensive: with the times of calls"),
        new(
            "listen-metrics-urls",
            Text,
            Works,
            "",
            "where to serve /metrics and the health checks alone, for probes without a certificate; the client URLs serve them too"
        ),
        new("cors", Text, Works, "", "origins whose pages may call from a browser, comma-separated; *: all"),
        new(
            "host-whitelist",
            Text,
            Works,
            "*",
            "host names that HTTP requests without TLS may name, comma-separated; *: all"
        ),
        new(
            "reported-etcd-version",
            Text,
            Works,
            EtcdVersion.Default.Server,
            "version of etcd that clients are told, for one that demands a newer one; the API stays that of 3.5"
        ),
        new(
            "auth-token",
            Text,
            Works,
            "simple",
            "kind of the tokens that callers get for their password: simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m"
        ),
        new(
            AccessSettings.RootPassword,
            Text,
            Works,
            "",
            "if authentication is off, set root's password and enable it before serving; pass it as a variable, which ps does not show"
        ),
        new(AccessSettings.RootPasswordFile, Text, Works, "", "file with that password"),
        new(
            AccessSettings.AllowAnonymous,
            SettingKind.Boolean,
            Works,
            "true",
            "start even if other machines need neither a password nor a certificate; the image sets false"
        ),
        .. TracingSettings.Flags,
        new("log-level", Text, Works, "info", "debug, info, warn or error"),
        new("log-format", Text, Works, "console", "console, or json for one object in each line"),
        new(
            "config-file",
            Text,
            Works,
            "",
            "file with settings, keyed by flag name: YAML as etcd's, or JSON; flags and variables win over it"
        ),
        // TLS
        new(
            "certs",
            Text,
            Works,
            "",
            "this member's folder from loom certs init: gives the files for clients and members, and asks both for certificates"
        ),
        new(
            "cert-file",
            Text,
            Works,
            "",
            "certificate for https listen-client-urls, PEM; renewed files are picked up without a restart"
        ),
        new("key-file", Text, Works, "", "its private key, PEM without a passphrase"),
        new(
            "client-cert-auth",
            SettingKind.Boolean,
            Works,
            "false",
            "clients must show a certificate; once authentication is enabled its common name is their user"
        ),
        new("trusted-ca-file", Text, Works, "", "CA of the clients' certificates, PEM; naming it asks for one"),
        new("client-cert-allowed-hostname", Text, Works, "", "host name that a client's certificate must be good for"),
        new(
            "auto-tls",
            SettingKind.Boolean,
            Works,
            "false",
            "make a certificate that signed itself, in the data directory"
        ),
        new(
            "peer-cert-file",
            Text,
            Works,
            "",
            "certificate for https peer URLs, PEM, good for both ends of a connection and for the host of this member's peer URL"
        ),
        new("peer-key-file", Text, Works, "", "its private key, PEM without a passphrase"),
        new(
            "peer-client-cert-auth",
            SettingKind.Boolean,
            Works,
            "false",
            "members must show a certificate when they dial this one"
        ),
        new("peer-trusted-ca-file", Text, Works, "", "CA of the members' certificates, PEM; naming it asks for one"),
        new("peer-cert-allowed-cn", Text, Works, "", "common name that a member's certificate must have"),
        new("peer-cert-allowed-hostname", Text, Works, "", "host name that a member's certificate must be good for"),
        new(
            "peer-auto-tls",
            SettingKind.Boolean,
            Works,
            "false",
            "make a certificate that signed itself: members are encrypted, but not checked"
        ),
        Setting.Of("self-signed-cert-validity", Integer, NodeOptionTable.SelfSignedYears),
        new(TlsSettings.MinimumVersion, Text, Works, "TLS1.2", "TLS1.2 or TLS1.3"),
        new(TlsSettings.MaximumVersion, Text, Works, "", "TLS1.2 or TLS1.3 (default: the highest)"),
        new(
            TlsSettings.Suites,
            Text,
            Works,
            "",
            "suites of TLS 1.2 that may be used, with commas (default: the system's)"
        ),
        // Cluster
        new("datacenter", Text, Works, "", RaftOptionTable.Datacenter.Help),
        new(
            "initial-cluster",
            Text,
            Works,
            "",
            $"{RaftOptionTable.InitialCluster.Help}; write name@datacenter=url,name@datacenter/standby=url,..."
        ),
        new("initial-cluster-state", Text, Works, "new", $"new, or existing: {RaftOptionTable.JoinOnly.Help}"),
        new(
            "form-with-standbys",
            SettingKind.Boolean,
            Works,
            "false",
            "a new cluster forms only when its standbys are heard without data too; for flags that stay the same for ever"
        ),
        new("listen-peer-urls", Text, Works, "", RaftOptionTable.ListenPeerUrls.Help),
        new(
            "initial-advertise-peer-urls",
            Text,
            Works,
            "",
            "where members reach this one (default: its entry in --initial-cluster)"
        ),
        new(
            "observer",
            SettingKind.Boolean,
            Works,
            "false",
            "be an observer: a replica without a vote, a name, a peer port or a lasting disk"
        ),
        new(
            "seeds",
            Text,
            Works,
            "",
            "for --observer: peer URLs of some members, with commas; a name may have several addresses"
        ),
        new(
            "placement-goal",
            Text,
            Works,
            "majority",
            $"{RaftOptionTable.PlacementGoal.Help}: two-datacenters or majority"
        ),
        new(
            "exit-with-stdin",
            SettingKind.Boolean,
            Hidden,
            "false",
            "stop when standard input ends: for parents that may be killed"
        ),
        new("demo-worker", SettingKind.Boolean, Hidden, "false", "run the jobs of loom demo in this node"),
        new("test-peer-delay", Text, Hidden, "", "DC=MS,...: round-trip time to add to frames from that datacenter"),
        // These flags of etcd have no meaning in Loom.
        .. Ignore(
            Text,
            "wal-dir",
            "max-snapshots",
            "max-wals",
            "backend-batch-interval",
            "backend-batch-limit",
            "backend-bbolt-freelist-type",
            "grpc-keepalive-min-time",
            "raft-read-timeout",
            "raft-write-timeout",
            "v2-deprecation",
            "discovery-fallback",
            "discovery-proxy",
            "logger",
            "log-output",
            "log-outputs",
            "log-package-levels",
            "log-rotation-config-json",
            "proxy",
            "proxy-failure-wait",
            "proxy-refresh-interval",
            "proxy-dial-timeout",
            "proxy-write-timeout",
            "proxy-read-timeout",
            "warning-unary-request-duration",
            "max-learners",
            "snapshot-catchup-entries",
            "compact-hash-check-time",
            "corrupt-check-time",
            "compaction-batch-limit",
            "compaction-sleep-interval",
            "warning-apply-duration",
            "bootstrap-defrag-threshold-megabytes",
            "experimental-corrupt-check-time",
            "experimental-compact-hash-check-time",
            "experimental-enable-v2v3",
            "experimental-backend-bbolt-freelist-type",
            "experimental-compaction-batch-limit",
            "experimental-compaction-sleep-interval",
            "experimental-warning-apply-duration",
            "experimental-warning-unary-request-duration",
            "experimental-max-learners",
            "experimental-bootstrap-defrag-threshold-megabytes",
            "experimental-snapshot-catchup-entries",
            "experimental-wait-cluster-ready-timeout",
            "experimental-downgrade-check-time",
            "client-cert-file",
            "client-key-file",
            // New in etcd 3.6
            "downgrade-check-time",
            "feature-gates"
        ),
        // Ignored switches are listed apart, because they do not consume the next argument ("--debug",
        // "--debug=false").
        .. Ignore(
            SettingKind.Boolean,
            "initial-election-tick-advance",
            "socket-reuse-port",
            "socket-reuse-address",
            "strict-reconfig-check",
            "pre-vote",
            "enable-v2",
            "enable-pprof",
            "debug",
            "enable-log-rotation",
            "unsafe-no-fsync",
            "compact-hash-check-enabled",
            "memory-mlock",
            "experimental-initial-corrupt-check",
            "experimental-compact-hash-check-enabled",
            "experimental-enable-lease-checkpoint",
            "experimental-enable-lease-checkpoint-persist",
            "experimental-peer-skip-client-san-verification",
            "experimental-txn-mode-write-with-shared-buffer",
            "experimental-memory-mlock",
            "experimental-stop-grpc-service-on-defrag",
            // New in etcd 3.6
            "disable-log-sampling",
            "peer-skip-client-san-verification"
        ),
        // These flags of etcd are refused, because ignoring them would break a promise to the operator.
        .. Refuse("name the CA in --trusted-ca-file", "ca-file"),
        .. Refuse("name the CA in --peer-trusted-ca-file", "peer-ca-file"),
        .. Refuse(NoRevocation, "client-crl-file", "peer-crl-file"),
        .. Refuse(
            "--peer-cert-file is shown at both ends of a connection: give it a certificate for server and client authentication",
            "peer-client-cert-file",
            "peer-client-key-file"
        ),
        .. Refuse(
            NoDiscovery,
            "discovery",
            "discovery-srv",
            "discovery-srv-name",
            "discovery-endpoints",
            "discovery-token"
        ),
        .. Refuse(
            "put the client URL into --listen-client-urls: both protocols share one port here",
            "listen-client-http-urls"
        ),
        new(
            "force-new-cluster",
            SettingKind.Boolean,
            Refused,
            "",
            "when a majority of the voters is lost for good, make a new cluster of what is left: loom recover DIR"
        ),
    ];

    private static readonly Dictionary<string, Setting> ByName = All.ToDictionary(s => s.Name, StringComparer.Ordinal);
    private static readonly Dictionary<string, Setting> ByVariable = All.ToDictionary(
        s => s.Variable,
        StringComparer.Ordinal
    );

    public static Setting? Find(string name) => ByName.GetValueOrDefault(name);

    public static Setting? FindVariable(string name) => ByVariable.GetValueOrDefault(name);

    private static IEnumerable<Setting> Ignore(SettingKind kind, params string[] names) =>
        names.Select(n => new Setting(n, kind, Ignored, "", ""));

    private static IEnumerable<Setting> Refuse(string fix, params string[] names) =>
        names.Select(n => new Setting(n, Text, Refused, "", fix));
}
