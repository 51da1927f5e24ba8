using System.Net;
using Loom.Platform.Tls;
using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.Store.Inspection;

/// <summary>The settings of this member as facts.</summary>
internal static class OwnSettings
{
    /// <summary>Every option by its name, but for secrets.</summary>
    public static SortedDictionary<string, string> Of(LoomOptions options)
    {
        SortedDictionary<string, string> settings = new(StringComparer.Ordinal);
        foreach (OptionRow row in StoreOptionTable.All.Where(row => !row.Has(OptionTraits.Secret)))
        {
            settings.Add(row.Entry.Name, row.Report(options));
        }

        // Members compare the quota that is in force: 0 stands for a number.
        settings[nameof(options.QuotaBytes)] =
            options.EffectiveQuotaBytes == 0 ? "no limit" : OptionText.Count(options.EffectiveQuotaBytes);
        return settings;
    }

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
}
