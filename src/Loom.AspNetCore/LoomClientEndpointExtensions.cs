using Loom;
using Loom.AspNetCore.Mapping;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Gives an embedded store an address for <c>loom</c>, Loom.Client and the dashboard.</summary>
public static class LoomClientEndpointExtensions
{
    /// <summary>
    /// Chooses the endpoint of Kestrel on which <c>MapLoom</c> serves this store. The endpoint takes gRPC and HTTP/1.1
    /// on one port, with or without TLS. Its address is the setting <c>Kestrel:Endpoints:NAME:Url</c>, without which
    /// only a host on a test store starts. The member advertises that address, unless
    /// <see cref="LoomOptions.AdvertiseClientUrls"/> is set.
    /// </summary>
    /// <param name="loom">The builder that <c>AddLoom</c> or <c>AddKeyedLoom</c> returned.</param>
    /// <param name="endpointName">The name of the endpoint in Kestrel's configuration.</param>
    /// <exception cref="InvalidOperationException">The store has an endpoint already, or the endpoint serves another
    /// store.</exception>
    public static LoomBuilder AddClientEndpoint(this LoomBuilder loom, string endpointName = "Loom")
    {
        ArgumentNullException.ThrowIfNull(loom);
        ArgumentException.ThrowIfNullOrWhiteSpace(endpointName);
        ClientEndpoint endpoint = new(endpointName, loom.Name);
        endpoint.RequireOwn(loom.Services);
        loom.Services.AddSingleton(endpoint);
        loom.Services.AddOptions<LoomOptions>(endpoint.Key).PostConfigure<IConfiguration>(endpoint.Advertise);

        // This runs after the application's own settings, which may replace Kestrel's loader of endpoints.
        loom.Services.AddOptions<KestrelServerOptions>()
            .PostConfigure<IConfiguration, IOptionsMonitor<LoomOptions>>(endpoint.Configure);
        loom.Services.AddKeyedSingleton(endpoint.Key, (provider, _) => new HostedApi(provider, endpoint));
        loom.Services.AddSingleton<IHostedService>(provider => new EndpointService(provider, endpoint));
        return loom;
    }
}
