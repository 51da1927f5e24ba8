using System.Net.Sockets;
using System.Text;

namespace Loom.Client.Options;

/// <summary>A Unix socket, written as etcd writes it: <c>unix://PATH</c>, or <c>unixs://PATH</c> with TLS.</summary>
/// <param name="Path">Absolute.</param>
/// <param name="IsSecure">With TLS.</param>
internal sealed record SocketUrl(string Path, bool IsSecure)
{
    /// <summary>The limit of macOS. Linux takes four more.</summary>
    public const int MaxPathBytes = 103;

    public UnixDomainSocketEndPoint EndPoint => new(Path);

    public Uri Url => new($"{Scheme}://{string.Join('/', Path.Split('/').Select(Uri.EscapeDataString))}");

    /// <summary>
    /// What requests over the socket are addressed to. The certificate must name its host. As in etcd's client that is
    /// the file's name up to a colon, so that one certificate fits both.
    /// </summary>
    public Uri HttpUrl =>
        System.IO.Path.GetFileName(Path).Split(':')[0] is var name
        && Uri.CheckHostName(name) is UriHostNameType.Dns or UriHostNameType.IPv4
            ? new($"{HttpScheme}://{name}")
            : new($"{HttpScheme}://localhost");

    private string Scheme => IsSecure ? "unixs" : "unix";

    private string HttpScheme => IsSecure ? "https" : "http";

    /// <summary>The text has one of the two schemes. Its path may still be wrong.</summary>
    public static bool IsMeant(string? text) =>
        text is not null
        && (
            text.StartsWith("unix://", StringComparison.Ordinal)
            || text.StartsWith("unixs://", StringComparison.Ordinal)
        );

    /// <summary>A relative path begins at the working directory. Null: the text is no such URL, or its path is empty or too long.</summary>
    public static SocketUrl? Parse(string? text)
    {
        if (!IsMeant(text) || OperatingSystem.IsWindows())
        {
            return null;
        }

        string[] parts = text!.Split("://", 2);
        string given = Uri.UnescapeDataString(parts[1]);
        return
            given.Length > 0
            && !given.EndsWith('/')
            && !given.Contains('\0', StringComparison.Ordinal)
            && System.IO.Path.GetFullPath(given) is var path
            && Encoding.UTF8.GetByteCount(path) <= MaxPathBytes
            ? new SocketUrl(path, parts[0] == "unixs")
            : null;
    }

    /// <summary>Null: the URL is that of a host.</summary>
    public static SocketUrl? Of(Uri url) => Parse(url.OriginalString);

    public override string ToString() => $"{Scheme}://{Path}";
}
