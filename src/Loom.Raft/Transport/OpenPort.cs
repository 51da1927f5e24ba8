using System.Net;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// Builds the warning for a peer port that accepts any caller. Users and roles apply only to clients, so such a caller
/// could read and change all keys. The warning is logged once at the start.
/// </summary>
internal static class OpenPort
{
    /// <summary>
    /// Returns a warning that any program can pose as a member on this peer port, or null if the port checks
    /// certificates or only this machine can reach it.
    /// </summary>
    /// <param name="address">The address as it was configured.</param>
    /// <param name="bound">The IP address on which the port listens.</param>
    /// <param name="tls">The TLS options, or null for cleartext.</param>
    public static string? Warning(PeerAddress address, IPAddress bound, TlsOptions? tls)
    {
        if (IPAddress.IsLoopback(bound) || (tls is not null && TlsCheck.AsksForCertificate(tls)))
        {
            return null;
        }
        string how = tls is null ? "Use https:// peer URLs and set" : "Set";
        return $"Any program that reaches {address} can pose as a member: it can read and change all keys, whatever users and roles say. "
            + $"{how} --peer-cert-file, --peer-key-file and --peer-trusted-ca-file (LoomOptions.PeerTls), or let a firewall admit only the members.";
    }
}
