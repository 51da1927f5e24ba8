using System.Net;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// A port for members that takes any caller. Users and roles hold for clients only, so it is told once at start, except
/// on a loopback address.
/// </summary>
internal static class OpenPort
{
    /// <summary>Null: the port checks its callers, or only this machine reaches it.</summary>
    /// <param name="address">As it was configured.</param>
    /// <param name="bound">Where it listens.</param>
    /// <param name="tls">Null: cleartext.</param>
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
