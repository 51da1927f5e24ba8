using System.Net;
using System.Text.RegularExpressions;
using Loom.Core.Options;

namespace Loom.Server.Certificates;

/// <summary>
/// A member or a client that gets certificates. A member has hosts, and a client has none. The name is also that of the
/// holder's folder.
/// </summary>
internal sealed partial record CertificateHolder(string Name, IReadOnlyList<string> Hosts)
{
    /// <summary>Reads NAME, or NAME=HOST,HOST.</summary>
    /// <exception cref="ConfigurationException">The name or a host is not allowed.</exception>
    public static CertificateHolder Parse(string text)
    {
        string[] parts = text.Split('=', 2);
        if (!AllowedName().IsMatch(parts[0]))
        {
            throw new ConfigurationException(
                $"'{parts[0]}' cannot be the name of a certificate",
                "write up to 64 letters, digits, and . _ - @; begin with a letter or a digit"
            );
        }

        string[] hosts = parts is [_, var list] ? list.Split(',', StringSplitOptions.TrimEntries) : [];
        return Array.Find(hosts, host => !IsHost(host)) is { } wrong
            ? throw new ConfigurationException(
                $"'{wrong}' is no host",
                "write a host name or an IP address, without a port"
            )
            : new(parts[0], hosts);
    }

    /// <summary>Parses a member, written as NAME=HOST,HOST.</summary>
    /// <exception cref="ConfigurationException">The text is invalid, or names no host.</exception>
    public static CertificateHolder ParseMember(string text) =>
        Parse(text) is { Hosts.Count: > 0 } member
            ? member
            : throw new ConfigurationException(
                $"the member {text} has no host",
                $"write {text}=HOST, with each name and address at which it is called"
            );

    /// <summary>Parses a client, written as NAME.</summary>
    /// <exception cref="ConfigurationException">The text is invalid, or names a host.</exception>
    public static CertificateHolder ParseClient(string text) =>
        Parse(text) is { Hosts.Count: 0 } client
            ? client
            : throw new ConfigurationException($"the client '{text}' has a host", "write only the name of its user");

    // We are stricter than .NET, which accepts "10.0.1" and "[::1]:2379" as addresses.
    private static bool IsHost(string host) =>
        Uri.CheckHostName(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host) switch
        {
            UriHostNameType.Dns => true,
            UriHostNameType.IPv4 => IPAddress.TryParse(host, out IPAddress? address) && address.ToString() == host,
            UriHostNameType.IPv6 => host[0] is not ('[' or '*'),
            _ => false,
        };

    [GeneratedRegex(@"\A[A-Za-z0-9][A-Za-z0-9._@-]{0,63}\z")]
    private static partial Regex AllowedName();
}
