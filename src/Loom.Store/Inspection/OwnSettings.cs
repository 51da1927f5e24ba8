using System.Net;
using Loom.Raft;
using Loom.Raft.Options;
using Loom.Raft.Tls;

namespace Loom.Store.Inspection;

/// <summary>The settings of this member as facts.</summary>
internal static class OwnSettings
{
    /// <summary>Each is named here on purpose: bug reports carry them, and the cluster's token must stay out.</summary>
    public static SortedDictionary<string, string> Of(LoomOptions options) =>
        new(StringComparer.Ordinal)
        {
            [nameof(options.Name)] = options.Name,
            [nameof(options.DataDirectory)] = options.DataDirectory,
            [nameof(options.InitialCluster)] = string.Join(
                ',',
                options.InitialCluster.Select(m => $"{m.Name}@{m.Datacenter}={string.Join('|', m.PeerUrls)}")
            ),
            [nameof(options.JoinOnly)] = options.JoinOnly ? "true" : "false",
            [nameof(options.Seeds)] = string.Join(',', options.Seeds),
            [nameof(options.ListenPeerUrls)] = string.Join(',', options.ListenPeerUrls),
            [nameof(options.AdvertiseClientUrls)] = string.Join(',', options.AdvertiseClientUrls),
            [nameof(options.PeerTls)] = Describe(options.PeerTls),
            [nameof(options.HeartbeatInterval)] = OptionText.Duration(options.HeartbeatInterval),
            [nameof(options.ElectionTimeout)] = OptionText.Duration(options.ElectionTimeout),
            [nameof(options.RequestTimeout)] = OptionText.Duration(options.RequestTimeout),
            [nameof(options.AutopilotFailoverDelay)] = OptionText.Duration(options.AutopilotFailoverDelay),
            [nameof(options.AutopilotRemovalDelay)] = OptionText.Duration(options.AutopilotRemovalDelay),
            [nameof(options.LeaveOnStop)] = options.LeaveOnStop ? "true" : "false",
            [nameof(options.PreferredDatacenters)] = string.Join(',', options.PreferredDatacenters),
            [nameof(options.ReadLeases)] = options.ReadLeases ? "true" : "false",
            [nameof(options.MaxRequestBytes)] = OptionText.Count(options.MaxRequestBytes),
            [nameof(options.MaxTransactionOperations)] = OptionText.Count(options.MaxTransactionOperations),
            [nameof(options.RecordMemoryBytes)] = OptionText.Count(options.RecordMemoryBytes),
            [nameof(options.SnapshotCount)] = OptionText.Count(options.SnapshotCount),
            [nameof(options.SnapshotCatchUpEntries)] = OptionText.Count(options.SnapshotCatchUpEntries),
            [nameof(options.SnapshotBytesPerSecond)] = OptionText.Count(options.SnapshotBytesPerSecond),
            [nameof(options.QuotaBytes)] =
                options.EffectiveQuotaBytes == 0 ? "no limit" : OptionText.Count(options.EffectiveQuotaBytes),
            [nameof(options.MinFreeDiskBytes)] = OptionText.Count(options.MinFreeDiskBytes),
            [nameof(options.AutoCompactionPeriod)] = OptionText.Duration(options.AutoCompactionPeriod),
            [nameof(options.AutoCompactionRevisions)] = OptionText.Count(options.AutoCompactionRevisions),
            [nameof(options.WatchProgressInterval)] = OptionText.Duration(options.WatchProgressInterval),
            [nameof(options.AuthTokenTimeToLive)] = OptionText.Duration(options.AuthTokenTimeToLive),
            [nameof(options.PasswordCost)] = OptionText.Count(options.PasswordCost),
            [nameof(options.AuditRetentionBytes)] = OptionText.Count(options.AuditRetentionBytes),
            [nameof(options.BackupSchedule)] = options.BackupSchedule,
            [nameof(options.BackupDirectory)] = options.BackupDirectory,
            [nameof(options.BackupStorage)] = options.BackupStorage?.Location ?? "",
            [nameof(options.BackupKeyFile)] = options.BackupKeyFile,
        };

    /// <summary>The addresses of the peer port that other machines reach without a certificate.</summary>
    public static IReadOnlyList<string> OpenPeerUrls(LoomOptions options, LoomStatus status)
    {
        if (options.PeerTls is { } tls && TlsCheck.AsksForCertificate(tls))
        {
            return [];
        }

        // A member that is alone opens no peer port unless it is told to.
        IReadOnlyList<string> listening =
            options.ListenPeerUrls.Count > 0 || status.Configuration.Members.Count <= 1
                ? options.ListenPeerUrls
                : status.Configuration.Find(status.Raft.MemberId)?.PeerUrls ?? [];
        return [.. listening.Where(url => Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) && !IsLocal(uri))];
    }

    private static bool IsLocal(Uri url) =>
        url.IsLoopback || (IPAddress.TryParse(url.Host, out IPAddress? address) && IPAddress.IsLoopback(address));

    private static string Describe(TlsOptions? tls) =>
        tls is null ? "off"
        : TlsCheck.AsksForCertificate(tls) ? "on, callers need a certificate"
        : "on, callers need no certificate";
}
