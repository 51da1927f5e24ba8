using System.Net.Security;
using System.Text.Json;
using Loom.Platform;
using Loom.Platform.Tls;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Client.Options;

/// <summary>A checked copy of <see cref="LoomClientOptions"/>, without the credentials.</summary>
internal sealed class ClientSettings(LoomClientOptions options)
{
    private readonly TlsOptions tls = options.Tls?.Copy() ?? new TlsOptions();

    public Uri[] Endpoints { get; } = [.. options.Endpoints.Select(text => UrlOf(text, options.Tls is not null)!)];

    public string? Datacenter { get; } = string.IsNullOrEmpty(options.Datacenter) ? null : options.Datacenter;

    public bool FollowMembers { get; } = options.FollowMembers;

    public TimeSpan RequestTimeout { get; } = options.RequestTimeout;

    public JsonSerializerOptions? JsonOptions { get; } = options.JsonOptions;

    public ILogger Log { get; } = options.LoggerFactory?.CreateLogger("Loom.Client") ?? NullLogger.Instance;

    /// <summary>
    /// The client serves one command of <c>loom</c>. It tries the endpoints in their order. It accepts a node without a
    /// cluster, and etcd. It opens no session, because a script's many commands would end those of applications.
    /// </summary>
    public bool IsForCommand { get; init; }

    /// <summary>The date of the cluster, from the responses to pings (T6).</summary>
    public AgreedDate Date { get; init; } = new(static () => MonotonicClock.Nanoseconds, AgreedDate.SystemDate);

    /// <summary>In place of the options of TLS. Null: their files are read for each server.</summary>
    public ClientHandshakes? Handshakes { get; init; }

    /// <summary>Null: the text is no address of a server.</summary>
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

    /// <summary>The text has the form of a token, so it fits into a header.</summary>
    public static bool IsToken(string text) =>
        text.Length is > 0 and <= 8192 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>All that is wrong with the options, each in a sentence.</summary>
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

    /// <summary>Reads the files, so a renewed certificate counts from the next server on.</summary>
    /// <exception cref="TlsFileException">A file cannot be used.</exception>
    public SslClientAuthenticationOptions HandshakeWith(Uri url) =>
        IsSecure(url)
            ? (Handshakes ?? new ClientHandshakes(tls)).With((SocketUrl.Of(url)?.HttpUrl ?? url).IdnHost)
            : new();
}
