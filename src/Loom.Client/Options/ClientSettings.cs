using System.Net.Security;
using System.Text.Json;
using Loom.Core.Diagnostics;
using Loom.Platform;
using Loom.Platform.Tls;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Client.Options;

/// <summary>A validated copy of <see cref="LoomClientOptions"/>, without the credentials.</summary>
internal sealed class ClientSettings(LoomClientOptions options)
{
    private readonly TlsOptions tls = options.Tls?.Copy() ?? new TlsOptions();

    public Uri[] Endpoints { get; } = [.. options.Endpoints.Select(text => UrlOf(text, options.Tls is not null)!)];

    public string? Datacenter { get; } = string.IsNullOrEmpty(options.Datacenter) ? null : options.Datacenter;

    public bool FollowMembers { get; } = options.FollowMembers;

    public TimeSpan RequestTimeout { get; } = options.RequestTimeout;

    public JsonSerializerOptions? JsonOptions { get; } = options.JsonOptions;

    public ILogger Log { get; } = options.LoggerFactory?.CreateLogger("Loom.Client") ?? NullLogger.Instance;

    public DroppedErrors DroppedErrors => field ??= new(Log);

    /// <summary>
    /// True if the client serves one command of the <c>loom</c> command line. Such a client tries the endpoints in
    /// their order, and also accepts etcd and a node that has no cluster yet. It opens no write session, because the
    /// many commands of a script would push out the sessions of applications.
    /// </summary>
    public bool IsForCommand { get; init; }

    /// <summary>The clock of the test store that serves this client, or null outside of tests.</summary>
    public TimeProvider? TestTime { get; init; }

    /// <summary>How long the client waits for a silent server, or null outside of tests.</summary>
    public TimeSpan? TestPingTimeout { get; init; }

    /// <summary>
    /// The date on which the cluster agrees, which the client learns from the responses to its pings (rule T6).
    /// </summary>
    public AgreedDate Date { get; init; } = new(static () => MonotonicClock.Nanoseconds, AgreedDate.SystemDate);

    /// <summary>
    /// Certificates that were loaded already, and are used instead of the TLS options. If it is null, the files of
    /// those options are read for each server.
    /// </summary>
    public ClientHandshakes? Handshakes { get; init; }

    /// <summary>
    /// Parses the address of a server, or returns null if the text is not one. An address without a scheme is
    /// <c>https</c> if <paramref name="hasTls"/> is true, and else <c>http</c>.
    /// </summary>
    public static Uri? UrlOf(string? text, bool hasTls) =>
        SocketUrl.IsMeant(text) ? SocketUrl.Parse(text)?.Url
        : Uri.TryCreate(
            text?.Contains("://", StringComparison.Ordinal) == true ? text : $"{(hasTls ? "https" : "http")}://{text}",
            UriKind.Absolute,
            out Uri? url
        ) && url is { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "", Port: > 0 }
            ? url
        : null;

    public static bool IsSecure(Uri url) => url.Scheme is "https" or "unixs";

    /// <summary>
    /// Returns whether the text could be a token: 1 to 8,192 visible ASCII characters, which fit into a header.
    /// </summary>
    public static bool IsToken(string text) =>
        text.Length is > 0 and <= 8192 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>Validates the options, and returns one sentence for each fault.</summary>
    public static List<string> ErrorsOf(LoomClientOptions options)
    {
        List<string> errors = [];
        IReadOnlyList<string> endpoints = options.Endpoints ?? [];
        Require(endpoints.Count > 0, "Endpoints is empty: name a server, such as http://loom:2379.");
        foreach (string endpoint in endpoints)
        {
            Uri? url = UrlOf(endpoint, options.Tls is not null);
            Require(url is not null, $"The endpoint '{endpoint}' is no address: write host:port or https://host:port.");
            Require(
                url is null || IsSecure(url) || options.Tls is null,
                $"Tls is set, and the endpoint '{endpoint}' is not https: change one."
            );
        }

        Require(
            string.IsNullOrEmpty(options.User) == (options.Password is null),
            "User and Password go together: set both, or none."
        );
        Require(options.Token is null || options.Password is null, "Token and User are both set: remove one.");
        Require(
            options.Token is null || IsToken(options.Token),
            "Token is empty, or has a space or a letter outside of ASCII: copy it again."
        );
        Require(
            options.RequestTimeout >= TimeSpan.FromMilliseconds(100) && options.RequestTimeout <= TimeSpan.FromHours(1),
            "RequestTimeout is out of its bounds: set from 100 ms to one hour."
        );
        try
        {
            _ = options.Tls is null ? null : new ClientHandshakes(options.Tls.Copy()).With("");
        }
        catch (TlsFileException exception)
        {
            errors.Add($"Tls cannot be used, because {exception.Message}: {exception.Fix}.");
        }

        return errors;

        void Require(bool holds, string error) => errors.AddRange(holds ? [] : [error]);
    }

    /// <summary>
    /// Returns the TLS options for a connection to this URL. It reads the files again, so that a renewed certificate is
    /// used from the next server on.
    /// </summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public SslClientAuthenticationOptions HandshakeWith(Uri url) =>
        IsSecure(url)
            ? (Handshakes ?? new ClientHandshakes(tls)).With((SocketUrl.Of(url)?.HttpUrl ?? url).IdnHost)
            : new();
}
