using Loom.Platform.Tls;
using Loom.Raft.Options;
using Loom.Server.Configuration;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;

namespace Loom.Server.Hosting;

/// <summary>Builds the report about a node's client port that <c>loom doctor</c> reads.</summary>
internal static class NodePortReport
{
    /// <summary>
    /// Returns the report for these settings. It lists each setting by hand on purpose: bug reports include them, so no
    /// secret may be among them.
    /// </summary>
    public static PortReport Of(ServeSettings settings) =>
        new()
        {
            OpenUrls = AccessSettings.OpenUrls(settings.ListenClientUrls, settings.ClientTls),
            Certificates = CertificateReport.Read("client", settings.ClientTls),
            Settings = new SortedDictionary<string, string>(StringComparer.Ordinal)
            {
                ["listen-client-urls"] = string.Join(
                    ',',
                    [.. settings.ListenClientUrls, .. settings.ListenSockets.Select(socket => socket.ToString())]
                ),
                ["listen-metrics-urls"] = string.Join(',', settings.ListenMetricsUrls),
                ["max-request-bytes"] = OptionText.Count(settings.Limits.MaxRequestBytes),
                ["response-memory-bytes"] = OptionText.Count(settings.Limits.ResponseMemoryBytes),
                ["max-concurrent-streams"] = OptionText.Count(settings.MaxConcurrentStreams),
                ["grpc-keepalive-interval"] = OptionText.Duration(settings.KeepAliveInterval),
                ["grpc-keepalive-timeout"] = OptionText.Duration(settings.KeepAliveTimeout),
                ["enable-grpc-gateway"] = Switch(settings.EnableGateway),
                ["client-cert-auth"] = Switch(settings.ClientTls is { } tls && TlsCheck.AsksForCertificate(tls)),
                ["cors"] = string.Join(',', settings.Cors),
                ["host-whitelist"] = string.Join(',', settings.HostWhitelist),
                ["auth-token"] = settings.SignedTokens is null ? "simple" : "jwt",
                ["log-level"] = settings.LogLevel.ToString(),
            },
        };

    private static string Switch(bool isOn) => isOn ? "true" : "false";
}
