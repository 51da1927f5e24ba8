using System.Net;
using Loom.Client.Options;
using Loom.Core.Options;
using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>Reads the URLs at which a node serves clients. Unlike peer URLs, they may name Unix sockets.</summary>
internal static class ClientUrls
{
    /// <summary>Reads the URLs of one setting, and separates those of TCP ports from those of Unix sockets.</summary>
    /// <exception cref="ConfigurationException">A URL is wrong.</exception>
    public static (IReadOnlyList<string> Ports, SocketUrl[] Sockets) Read(SettingSources sources, string setting)
    {
        ILookup<bool, string> isSocket = sources
            .Text(setting)
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .ToLookup(SocketUrl.IsMeant);
        SocketUrl[] sockets = [.. isSocket[true].Select(text => Socket(setting, text)).Distinct()];
        return sockets.GroupBy(socket => socket.Path).FirstOrDefault(same => same.Count() > 1) is { } twice
            ? throw new ConfigurationException(
                $"--{setting} has {string.Join(" and ", twice)}: one socket serves either with TLS or without",
                "give each a path of its own"
            )
            : (PeerUrl.CheckAll("--" + setting, string.Join(',', isSocket[false])), sockets);
    }

    /// <summary>
    /// Returns the client URLs that this member advertises: those of <c>--advertise-client-urls</c>, or else those on
    /// which it listens.
    /// </summary>
    /// <remarks>
    /// A wildcard address means nothing to a client, so the machine's name replaces it. A socket means nothing on
    /// another machine, so by default a member advertises sockets only if it has no port.
    /// </remarks>
    public static IReadOnlyList<string> Advertised(
        SettingSources sources,
        IReadOnlyList<string> ports,
        SocketUrl[] sockets
    )
    {
        if (sources.IsGiven("advertise-client-urls"))
        {
            (ports, sockets) = Read(sources, "advertise-client-urls");
            return [.. ports, .. sockets.Select(socket => socket.ToString())];
        }

        return ports.Count == 0
            ? [.. sockets.Select(socket => socket.ToString())]
            :
            [
                .. ports
                    .Select(url =>
                        new Uri(url) is { Host: "0.0.0.0" or "[::]" } wild
                            ? $"{wild.Scheme}://{Dns.GetHostName()}:{wild.Port}"
                            : url
                    )
                    .Distinct(StringComparer.Ordinal),
            ];
    }

    private static SocketUrl Socket(string setting, string text) =>
        SocketUrl.Parse(text)
        ?? throw new ConfigurationException(
            $"--{setting} has '{text}', which is no Unix socket that this system can open",
            $"write unix:///run/loom/loom.sock, with at most {SocketUrl.MaxPathBytes} bytes in the whole path; on Windows, write http://host:port"
        );
}
