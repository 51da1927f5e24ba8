using System.Net.Sockets;
using System.Text;

namespace Loom.Client.Options;

/// <summary>
/// The address of a Unix socket, written as etcd writes it: <c>unix://PATH</c>, or <c>unixs://PATH</c> with TLS.
/// </summary>
/// <param name="Path">The absolute path of the socket.</param>
/// <param name="IsSecure">True if the socket uses TLS.</param>
internal sealed record SocketUrl(string Path, bool IsSecure)
{
    /// <summary>The max length of a socket's path, which is the limit of macOS. Linux allows four more bytes.</summary>
    public const int MaxPathBytes = 103;

    public UnixDomainSocketEndPoint EndPoint => new(Path);

    public Uri Url => new($"{Scheme}://{string.Join('/', Path.Split('/').Select(Uri.EscapeDataString))}");

    /// <summary>
    /// The URL that HTTP requests over the socket are addressed to. The server's certificate must name its host. As in
    /// etcd's client, the host is the socket's file name up to a colon, so that one certificate works for both clients.
    /// </summary>
    public Uri HttpUrl =>
        System.IO.Path.GetFileName(Path).Split(':')[0] is var name
        && Uri.CheckHostName(name) is UriHostNameType.Dns or UriHostNameType.IPv4
            ? new($"{HttpScheme}://{name}")
            : new($"{HttpScheme}://localhost");

    private string Scheme => IsSecure ? "unixs" : "unix";

    private string HttpScheme => IsSecure ? "https" : "http";

    /// <summary>
    /// Returns whether the text starts with <c>unix://</c> or <c>unixs://</c>. Its path may still be invalid.
    /// </summary>
    public static bool IsMeant(string? text) =>
        text is not null
        && (
            text.StartsWith("unix://", StringComparison.Ordinal)
            || text.StartsWith("unixs://", StringComparison.Ordinal)
        );

    /// <summary>Parses the URL of a socket. A relative path starts at the working directory.</summary>
    /// <returns>The socket, or null if the text is no such URL, if its path is empty or too long, or on
    /// Windows.</returns>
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

    /// <summary>Returns the socket that a URL names, or null if the URL names a host.</summary>
    public static SocketUrl? Of(Uri url) => Parse(url.OriginalString);

    public override string ToString() => $"{Scheme}://{Path}";
}
