using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Loom.AspNetCore.Hosting;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Configuration;

namespace Loom.AspNetCore.Mapping;

/// <summary>
/// The endpoint of Kestrel on which one store is served. It marks its connections, and the store's routes match only on
/// those. A rule about the Host header would not do: a client writes there what it likes.
/// </summary>
internal sealed class ClientEndpoint(string name, string? storeName) : IRouteConstraint
{
    private volatile EndpointConfiguration? configured;

    public string Name => name;

    public string? StoreName => storeName;

    public string Key => Stores.KeyOf(storeName);

    /// <summary>Where Kestrel listens, once it has started. Null: another server runs, or this is no TCP port.</summary>
    public string? BoundUrl =>
        configured is { ListenOptions.IPEndPoint: { } bound } endpoint
            ? $"{(endpoint.IsHttps ? "https" : "http")}://{bound}"
            : null;

    /// <summary>What it shows to clients. Null: it speaks cleartext, or the application chooses for each connection.</summary>
    public X509Certificate2? Certificate =>
        configured is { IsHttps: true } endpoint ? endpoint.HttpsOptions.ServerCertificate : null;

    /// <summary>Other machines reach it, and need no certificate.</summary>
    public bool TakesStrangers =>
        configured is { ListenOptions.IPEndPoint: { } bound } endpoint
        && !IPAddress.IsLoopback(bound.Address)
        && !(
            endpoint.IsHttps && endpoint.HttpsOptions.ClientCertificateMode == ClientCertificateMode.RequireCertificate
        );

    /// <exception cref="InvalidOperationException">Its store or its name is taken.</exception>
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
        BindingAddress address = BindingAddress.Parse(Url(configuration));
        if (options.AdvertiseClientUrls.Count > 0 || address.IsUnixPipe || address.IsNamedPipe || address.Port == 0)
        {
            return;
        }

        bool isEveryAddress = address.Host is "*" or "+" or "0.0.0.0" or "[::]";
        string host = isEveryAddress ? PeerHost(options) : address.Host;
        options.AdvertiseClientUrls = [$"{address.Scheme.ToLowerInvariant()}://{host}:{address.Port}"];
    }

    public void Configure(KestrelServerOptions kestrel, IConfiguration configuration)
    {
        _ = Url(configuration);
        (kestrel.ConfigurationLoader ?? kestrel.Configure(configuration.GetSection("Kestrel"))).Endpoint(name, Use);

        // Kestrel has this for the whole server only. The application's own choice comes first.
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

    /// <summary>Clients most likely reach a member where the other members do.</summary>
    private static string PeerHost(LoomOptions options) =>
        options.InitialCluster.FirstOrDefault(member => member.Name == options.Name)?.PeerUrls is [string url, ..]
        && Uri.TryCreate(url, UriKind.Absolute, out Uri? peer)
            ? peer.Host
            : "localhost";

    private string Url(IConfiguration configuration) =>
        configuration[$"Kestrel:Endpoints:{name}:Url"] is { Length: > 0 } url
            ? url
            : throw new InvalidOperationException(
                $"The client endpoint '{name}' has no address. Set Kestrel:Endpoints:{name}:Url, for example to http://127.0.0.1:2379. "
                    + "List the application's own endpoints there too: Kestrel then ignores --urls and ASPNETCORE_URLS."
            );

    private void Use(EndpointConfiguration endpoint)
    {
        configured = endpoint;
        ListenOptions listen = endpoint.ListenOptions;

        // Only where it differs: Kestrel warns about both protocols on cleartext when they were asked for.
        if (!listen.Protocols.HasFlag(HttpProtocols.Http1AndHttp2))
        {
            listen.Protocols = HttpProtocols.Http1AndHttp2;
        }

        listen.Use(next =>
            connection =>
            {
                connection.Items[this] = this;
                return EndpointConnections.RunAsync(next, connection, endpoint.IsHttps);
            }
        );
    }
}
