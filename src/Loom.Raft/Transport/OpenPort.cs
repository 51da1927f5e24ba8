using System.Net;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// Recognizes a peer port that accepts any caller. Until authentication is enabled, such a caller
/// could read and change all keys. Such a port is refused, or gets a warning if the network is trusted.
/// </summary>
internal static class OpenPort
{
    /// <summary>Returns the error for a port that admits any caller, in a network that is not trusted.</summary>
    public static RaftException Refusal(PeerAddress address) =>
        RaftException.CannotOpen(
            $"The peer port {address} was not opened, because any program that reaches it could read and change all keys. "
                + "Use https:// peer URLs, and set PeerTls with CertificateFile, KeyFile and TrustedCaFile. "
                + "Or, if only trusted programs can reach this port, set the option TrustedNetwork to true."
        );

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
        return $"Any program that reaches {address} can pose as a member, and read and change all keys, unless authentication is enabled. Even then, it can if it reads the members' traffic, or takes over a member's address. "
            + $"{how} --peer-cert-file, --peer-key-file and --peer-trusted-ca-file (LoomOptions.PeerTls), or let a firewall admit only the members.";
    }
}
