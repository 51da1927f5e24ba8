using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Loom.AspNetCore.Mapping;

/// <summary>
/// The endpoint of Kestrel on which one store is served, and the route constraint that keeps the store's routes on it.
/// It marks its connections, and the routes match only on marked ones. A rule about the Host header would not do,
/// because a client can put anything there.
/// </summary>
internal sealed class ClientEndpoint(string name, string? storeName) : IRouteConstraint
{
    private volatile EndpointConfiguration? configured;

    private enum Source
    {
        ThisMachine,
        OtherMachine,
    }

    public string Name => name;

    public string? StoreName => storeName;

    public string Key => Stores.KeyOf(storeName);

    /// <summary>
    /// The URL at which Kestrel listens, once it has started. It is null if the server is not Kestrel, or the endpoint
    /// is not a TCP port.
    /// </summary>
    public string? BoundUrl =>
        configured is { ListenOptions.IPEndPoint: { } bound } endpoint
            ? $"{(endpoint.IsHttps ? "https" : "http")}://{bound}"
            : null;

    /// <summary>
    /// The certificate that the endpoint presents to clients. It is null without TLS, or if the application chooses one
    /// for each connection.
    /// </summary>
    public X509Certificate2? Certificate =>
        configured is { IsHttps: true } endpoint ? endpoint.HttpsOptions.ServerCertificate : null;

    /// <summary>
    /// True if other machines can reach the endpoint, and need no certificate that the application checks. Without such
    /// a check, Kestrel accepts the certificates of every public CA.
    /// </summary>
    public bool TakesStrangers =>
        IsBeyondLoopback
        && configured
            is not {
                IsHttps: true,
                HttpsOptions:
                {
                    ClientCertificateMode: ClientCertificateMode.RequireCertificate,
                    ClientCertificateValidation: not null
                }
            };

    /// <summary>The store's <see cref="LoomOptions.TrustedNetwork"/>, once Kestrel has started.</summary>
    public bool IsNetworkTrusted { get; private set; }

    private bool IsBeyondLoopback =>
        configured is { ListenOptions.IPEndPoint: { } bound } && !IPAddress.IsLoopback(bound.Address);

    /// <summary>
    /// Returns whether a request comes from another machine, in a network that is not trusted, and without a checked
    /// certificate. The socket decides, and not the request's address, which middleware may take from a header.
    /// </summary>
    public bool IsUntrusted(HttpContext context) =>
        !IsNetworkTrusted
        && TakesStrangers
        && context.Features.Get<IConnectionItemsFeature>()?.Items[this] is not Source.ThisMachine;

    /// <summary>Checks that no other client endpoint has the same store or the same name.</summary>
    /// <exception cref="InvalidOperationException">The store or the name is taken.</exception>
    public void RequireOwn(IServiceCollection services)
    {
        foreach (
            ClientEndpoint other in services.Select(service => service.ImplementationInstance).OfType<ClientEndpoint>()
        )
        {
            if (other.Key == Key)
            {
                throw new InvalidOperationException(
                    $"This store has the client endpoint '{other.Name}' already. Call AddClientEndpoint once for each store."
                );
            }

            if (string.Equals(other.Name, name, StringComparison.OrdinalIgnoreCase))
            {
                throw new InvalidOperationException(
                    $"The endpoint '{name}' serves another store already. Give each store its own: AddClientEndpoint(\"OtherName\")."
                );
            }
        }
    }

    public void Advertise(LoomOptions options, IConfiguration configuration)
    {
        if (UrlIn(configuration) is not { } url)
        {
            RequireTestStore(options);
            return;
        }

        BindingAddress address = BindingAddress.Parse(url);
        if (options.AdvertiseClientUrls.Count > 0 || address.IsUnixPipe || address.IsNamedPipe || address.Port == 0)
        {
            return;
        }

        bool isEveryAddress = address.Host is "*" or "+" or "0.0.0.0" or "[::]";
        string host = isEveryAddress ? PeerHost(options) : address.Host;
        options.AdvertiseClientUrls = [$"{address.Scheme.ToLowerInvariant()}://{host}:{address.Port}"];
    }

    public void Configure(
        KestrelServerOptions kestrel,
        IConfiguration configuration,
        IOptionsMonitor<LoomOptions> stores
    )
    {
        if (UrlIn(configuration) is null)
        {
            RequireTestStore(stores.Get(Key));
            return;
        }

        (kestrel.ConfigurationLoader ?? kestrel.Configure(configuration.GetSection("Kestrel"))).Endpoint(name, Use);

        // Kestrel has only one selector for the whole server, so the application's own choice takes precedence.
        Func<string, Encoding?> own = kestrel.RequestHeaderEncodingSelector;
        kestrel.RequestHeaderEncodingSelector = header => own(header) ?? AuthorityEncoding.Select(header);
    }

    public bool Match(
        HttpContext? httpContext,
        IRouter? route,
        string routeKey,
        RouteValueDictionary values,
        RouteDirection routeDirection
    ) =>
        routeDirection == RouteDirection.IncomingRequest
        && httpContext?.Features.Get<IConnectionItemsFeature>()?.Items.ContainsKey(this) == true;

    /// <summary>
    /// Returns the host of this member's peer URL, or "localhost". Clients most likely reach a member where the other
    /// members do.
    /// </summary>
    private static string PeerHost(LoomOptions options) =>
        options.InitialCluster.FirstOrDefault(member => member.Name == options.Name)?.PeerUrls is [string url, ..]
        && Uri.TryCreate(url, UriKind.Absolute, out Uri? peer)
            ? peer.Host
            : "localhost";

    private static Source SourceOf(ConnectionContext connection) =>
        connection is { RemoteEndPoint: IPEndPoint remote, LocalEndPoint: IPEndPoint local }
        && remote.Address.Equals(local.Address)
            ? Source.ThisMachine
            : Source.OtherMachine;

    private string? UrlIn(IConfiguration configuration) =>
        configuration[$"Kestrel:Endpoints:{name}:Url"] is { Length: > 0 } url ? url : null;

    /// <summary>Only a host on a test store may lack the address. Its routes then match no connection.</summary>
    private void RequireTestStore(LoomOptions options)
    {
        if (options.TestReplica is null)
        {
            throw new InvalidOperationException(
                $"The client endpoint '{name}' has no address. Set Kestrel:Endpoints:{name}:Url, for example to http://127.0.0.1:2379. "
                    + "List the application's own endpoints there too: Kestrel then ignores --urls and ASPNETCORE_URLS."
            );
        }
    }

    private void Use(EndpointConfiguration endpoint)
    {
        configured = endpoint;
        ListenOptions listen = endpoint.ListenOptions;
        IsNetworkTrusted = listen
            .ApplicationServices.GetRequiredService<IOptionsMonitor<LoomOptions>>()
            .Get(Key)
            .TrustedNetwork;
        if (IsBeyondLoopback && !endpoint.IsHttps && !IsNetworkTrusted)
        {
            throw EndpointProtection.NoTls(name, BoundUrl);
        }

        // Set this only if it differs, because Kestrel logs a warning when both protocols are asked for without TLS.
        if (!listen.Protocols.HasFlag(HttpProtocols.Http1AndHttp2))
        {
            listen.Protocols = HttpProtocols.Http1AndHttp2;
        }

        listen.Use(next =>
            connection =>
            {
                connection.Items[this] = SourceOf(connection);
                return EndpointConnections.RunAsync(next, connection, endpoint.IsHttps);
            }
        );
    }
}
