using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// Validates the options when a node opens, and copies them, so that later changes of the caller's object have no
/// effect.
/// </summary>
internal static class RaftNodeOptionsCheck
{
    public static RaftNodeOptions CopyAndValidate(RaftNodeOptions options)
    {
        List<string> errors = Errors(options);
        return errors.Count == 0
            ? options.Copy()
            : throw RaftException.CannotOpen("The options cannot be used. " + string.Join(" ", errors));
    }

    /// <summary>
    /// Returns one sentence for each invalid option. <see cref="Model.InitialConfiguration"/> checks the list of
    /// members separately, because a data directory that is in use ignores that list (rule N5).
    /// </summary>
    public static List<string> Errors(RaftNodeOptions options) =>
        [
            .. TextErrors(options),
            .. TlsErrors(options),
            .. SeedErrors(options),
            .. RaftOptionTable.HeartbeatInterval.Errors(options.HeartbeatInterval),
            .. ElectionErrors(options.ElectionTimeout, options.HeartbeatInterval),
            .. RaftOptionTable.RequestTimeout.Errors(options.RequestTimeout),
            .. RaftOptionTable.AutopilotFailoverDelay.Errors(options.AutopilotFailoverDelay),
            .. RaftOptionTable.AutopilotRemovalDelay.Errors(options.AutopilotRemovalDelay),
            .. RaftOptionTable.MaxProposalBytes.Errors(options.MaxProposalBytes),
            .. RaftOptionTable.SnapshotCount.Errors(options.SnapshotCount),
            .. RaftOptionTable.SnapshotCatchUpEntries.Errors(options.SnapshotCatchUpEntries),
            .. RaftOptionTable.SnapshotBytesPerSecond.Errors(options.SnapshotBytesPerSecond),
        ];

    private static IEnumerable<string> TextErrors(RaftNodeOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.Name))
        {
            yield return "Name is empty: give this member a name that no other member has.";
        }
        if (string.IsNullOrWhiteSpace(options.DataDirectory))
        {
            yield return "DataDirectory is empty: name a directory on a local disk.";
        }
        if (options.Datacenter is not null && string.IsNullOrWhiteSpace(options.Datacenter))
        {
            yield return "Datacenter is blank: leave it null or name one.";
        }
    }

    private static IEnumerable<string> SeedErrors(RaftNodeOptions options)
    {
        if (
            options
            is { Seeds.Count: > 0 }
                and not { InitialCluster.Count: 0, ListenPeerUrls.Count: 0, JoinOnly: false }
        )
        {
            yield return "Seeds makes an observer, which is no member: leave out InitialCluster, ListenPeerUrls and JoinOnly, or leave out Seeds.";
        }
        if (options is { Seeds.Count: > 0, LeaveOnStop: true })
        {
            yield return "An observer has no vote to give away: set LeaveOnStop on members only.";
        }
        foreach (string seed in options.Seeds)
        {
            if (
                !Uri.TryCreate(seed, UriKind.Absolute, out Uri? url)
                || url is not { Scheme: "http" or "https", AbsolutePath: "/" }
                || !seed.TrimEnd('/').EndsWith($":{url.Port}", StringComparison.Ordinal)
            )
            {
                yield return $"The seed '{seed}' is no peer URL: write http://host:port or https://host:port.";
            }
            else if (url.Scheme == "https" && options.PeerTls is null)
            {
                yield return $"The seed '{seed}' asks for TLS and PeerTls is null: set PeerTls, or write http://.";
            }
        }
    }

    private static IEnumerable<string> TlsErrors(RaftNodeOptions options)
    {
        if (options.PeerTls is { } tls && (tls.CertificateFile.Length == 0 || tls.KeyFile.Length == 0))
        {
            yield return "PeerTls needs both CertificateFile and KeyFile: name the certificate and its private key.";
        }
        if (
            options.PeerTls is
            {
                ClientCertificateRequired: true,
                TrustedCaFile: null or "",
                AllowedCommonNames.Count: 0,
                AllowedHostNames.Count: 0
            }
        )
        {
            yield return "PeerTls.ClientCertificateRequired is set without TrustedCaFile, so a certificate of any public CA would do: name the CA of the members' certificates in TrustedCaFile.";
        }
        if (
            options.PeerTls is null
            && options.ListenPeerUrls.Any(url => url.StartsWith("https:", StringComparison.OrdinalIgnoreCase))
        )
        {
            yield return "ListenPeerUrls has an https address and PeerTls is null: set PeerTls, or write http://.";
        }
    }

    private static IEnumerable<string> ElectionErrors(TimeSpan timeout, TimeSpan heartbeat)
    {
        const int Heartbeats = RaftOptionTable.HeartbeatsInElectionTimeout;
        IEnumerable<string> errors = RaftOptionTable.ElectionTimeout.Errors(timeout);
        return errors.Any() || timeout >= Heartbeats * heartbeat
            ? errors
            :
            [
                $"ElectionTimeout is {OptionText.Duration(timeout)}: use at least {Heartbeats} heartbeats ({OptionText.Duration(Heartbeats * heartbeat)}).",
            ];
    }
}
