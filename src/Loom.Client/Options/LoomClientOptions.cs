using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>The settings of a <c>LoomClient</c>. The client copies and checks them when it is made.</summary>
public sealed class LoomClientOptions
{
    /// <summary>
    /// The client URLs of some servers, such as <c>https://loom:2379</c>. A name may have several addresses. Without a
    /// scheme it is <c>https</c> if <see cref="Tls"/> is set, else <c>http</c>. Default <c>127.0.0.1:2379</c>.
    /// <c>unix://PATH</c> is a Unix socket, and <c>unixs://PATH</c> one with TLS.
    /// </summary>
    public IReadOnlyList<string> Endpoints { get; set; } = ["127.0.0.1:2379"];

    /// <summary>The client prefers a server in this datacenter. Default null: it stays with any server that works.</summary>
    public string? Datacenter { get; set; }

    /// <summary>
    /// The client also calls the URLs that the members advertise, and follows their changes. It follows no
    /// <c>http</c> URL if an endpoint is <c>https</c>. Default true. False: it calls only <see cref="Endpoints"/>.
    /// </summary>
    public bool FollowMembers { get; set; } = true;

    /// <summary>The user. The client logs in, and does so again when its token ends. Default null: none.</summary>
    public string? User { get; set; }

    /// <summary>The password of <see cref="User"/>. Default null.</summary>
    public string? Password { get; set; }

    /// <summary>A token in place of a user and a password. When it ends, calls fail with InvalidToken. Default null.</summary>
    public string? Token { get; set; }

    /// <summary>
    /// Whom the client trusts. With a certificate and a key it also proves who it is; both are optional here. The files
    /// are read again for each new server. Default null: it trusts the machine's CAs, and shows no certificate.
    /// </summary>
    public TlsOptions? Tls { get; set; }

    /// <summary>How long one call may take, with all its attempts. From 100 ms to one hour. Default 15 s.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How records and the payloads of jobs become JSON. Give every process the same. A trimmed or native program sets the
    /// <c>Options</c> of its <c>JsonSerializerContext</c>. Default null: as <c>LoomSerializer.Json</c> does, with reflection.
    /// </summary>
    public JsonSerializerOptions? JsonOptions { get; set; }

    /// <summary>Gets a line for each change of server. Default null: none, or that of the host.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    internal static string[] Split(string endpoints) =>
        endpoints?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
}
