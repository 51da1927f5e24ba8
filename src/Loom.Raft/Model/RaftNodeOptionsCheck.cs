using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// Copies the options once at open, so that later changes of the caller's object change nothing, and refuses what
/// cannot work.
/// </summary>
internal static class RaftNodeOptionsCheck
{
    public static RaftNodeOptions CopyAndValidate(RaftNodeOptions options)
    {
        List<string> faults = Faults(options);
        return faults.Count == 0
            ? options.Copy()
            : throw new RaftException(
                RaftErrorCode.CannotOpen,
                "The options cannot be used. " + string.Join(" ", faults)
            );
    }

    /// <summary>
    /// Faults of the single settings; those of the list of members are in
    /// <see cref="Model.InitialConfiguration"/>, because a used directory ignores the list (N5).
    /// </summary>
    public static List<string> Faults(RaftNodeOptions options) =>
        [
            .. FaultsOfTexts(options),
            .. FaultsOfTls(options),
            .. RaftOptionTable.HeartbeatInterval.Faults(options.HeartbeatInterval),
            .. FaultsOfElection(options.ElectionTimeout, options.HeartbeatInterval),
            .. RaftOptionTable.RequestTimeout.Faults(options.RequestTimeout),
            .. RaftOptionTable.AutopilotPatience.Faults(options.AutopilotPatience),
            .. RaftOptionTable.MaxProposalBytes.Faults(options.MaxProposalBytes),
            .. RaftOptionTable.SnapshotCount.Faults(options.SnapshotCount),
            .. RaftOptionTable.SnapshotCatchUpEntries.Faults(options.SnapshotCatchUpEntries),
            .. RaftOptionTable.SnapshotBytesPerSecond.Faults(options.SnapshotBytesPerSecond),
        ];

    private static IEnumerable<string> FaultsOfTexts(RaftNodeOptions options)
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

    private static IEnumerable<string> FaultsOfTls(RaftNodeOptions options)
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

    private static IEnumerable<string> FaultsOfElection(TimeSpan timeout, TimeSpan heartbeat)
    {
        const int Heartbeats = RaftOptionTable.HeartbeatsInElectionTimeout;
        IEnumerable<string> faults = RaftOptionTable.ElectionTimeout.Faults(timeout);
        return faults.Any() || timeout >= Heartbeats * heartbeat
            ? faults
            :
            [
                $"ElectionTimeout is {OptionText.Duration(timeout)}: use at least {Heartbeats} heartbeats ({OptionText.Duration(Heartbeats * heartbeat)}).",
            ];
    }
}
