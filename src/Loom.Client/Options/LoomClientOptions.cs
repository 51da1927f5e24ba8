using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>The settings of a <c>LoomClient</c>. The client copies and validates them when it is created.</summary>
public sealed class LoomClientOptions
{
    /// <summary>
    /// The client URLs of some servers, such as <c>https://loom:2379</c>. A host name may resolve to several addresses.
    /// A URL without a scheme is <c>https</c> if <see cref="Tls"/> is set, and else <c>http</c>. <c>unix://PATH</c> is
    /// a Unix socket, and <c>unixs://PATH</c> one with TLS. Default <c>127.0.0.1:2379</c>.
    /// </summary>
    public IReadOnlyList<string> Endpoints { get; set; } = ["127.0.0.1:2379"];

    /// <summary>
    /// The datacenter whose servers the client prefers. Default null, with which the client stays with any server that
    /// works.
    /// </summary>
    public string? Datacenter { get; set; }

    /// <summary>
    /// Whether the client also calls the URLs that the members advertise, and follows their changes. If false, it calls
    /// only <see cref="Endpoints"/>. It never follows an <c>http</c> URL if an endpoint is <c>https</c>. Default true.
    /// </summary>
    public bool FollowMembers { get; set; } = true;

    /// <summary>
    /// The name of the user as whom the client logs in. It logs in again when its token expires. Default null, for no
    /// login.
    /// </summary>
    public string? User { get; set; }

    /// <summary>The password of <see cref="User"/>. Default null.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// A token to use instead of a user and a password. Once it has expired, calls fail with InvalidToken. Default
    /// null.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// The CAs that the client trusts and, optionally, the certificate and key with which it proves who it is. The
    /// files are read again for each new server. Default null, with which the client trusts the machine's CAs and
    /// presents no certificate.
    /// </summary>
    public TlsOptions? Tls { get; set; }

    /// <summary>How long one call may take, including all its retries. From 100 ms to one hour. Default 15 s.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The options with which records and the payloads of jobs are serialized as JSON. Use the same in every process. A
    /// trimmed or Native AOT program sets the <c>Options</c> of its <c>JsonSerializerContext</c>. Default null, which
    /// serializes by reflection, as <c>LoomSerializer.Json</c> does.
    /// </summary>
    public JsonSerializerOptions? JsonOptions { get; set; }

    /// <summary>
    /// Creates the logger to which the client writes a line for each change of server. Default null, with which a
    /// client in a host uses the host's logging, and any other client logs nothing.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    internal static string[] Split(string endpoints) =>
        endpoints?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
}
