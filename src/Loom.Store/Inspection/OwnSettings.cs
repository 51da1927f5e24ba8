using System.Net;
using Loom.Platform.Tls;
using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.Store.Inspection;

/// <summary>Reports this member's options, for the doctor.</summary>
internal static class OwnSettings
{
    /// <summary>Returns the value of every option by its name, except for secrets.</summary>
    public static SortedDictionary<string, string> Of(LoomOptions options)
    {
        SortedDictionary<string, string> settings = new(StringComparer.Ordinal);
        foreach (OptionRow row in StoreOptionTable.All.Where(row => !row.Has(OptionTraits.Secret)))
        {
            settings.Add(row.Entry.Name, row.Report(options));
        }

        // Report the effective quota, so that members can be compared. The option's 0 stands for the default size.
        settings[nameof(options.QuotaBytes)] =
            options.EffectiveQuotaBytes == 0 ? "no limit" : OptionText.Count(options.EffectiveQuotaBytes);
        return settings;
    }

    /// <summary>Returns the URLs of the peer port that other machines can reach without a certificate.</summary>
    public static IReadOnlyList<string> OpenPeerUrls(LoomOptions options, LoomStatus status)
    {
        bool checksCertificates = options.PeerTls is { } tls && TlsCheck.AsksForCertificate(tls);

        // A single member opens no peer port unless its options name one.
        IReadOnlyList<string> listening =
            options.ListenPeerUrls.Count > 0 || status.Configuration.Members.Count <= 1
                ? options.ListenPeerUrls
                : status.Configuration.Find(status.Raft.MemberId)?.PeerUrls ?? [];
        return [.. listening.Where(url => Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) && IsOpen(uri))];

        bool IsOpen(Uri url) => !IsLocal(url) && !(checksCertificates && url.Scheme == Uri.UriSchemeHttps);
    }

    private static bool IsLocal(Uri url) =>
        url.IsLoopback || (IPAddress.TryParse(url.Host, out IPAddress? address) && IPAddress.IsLoopback(address));
}
