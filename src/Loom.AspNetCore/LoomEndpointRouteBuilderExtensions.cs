using Loom;
using Loom.AspNetCore.Health;
using Loom.AspNetCore.Mapping;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.AspNetCore.Builder;

/// <summary>Serves an embedded store from the application's own server.</summary>
public static class LoomEndpointRouteBuilderExtensions
{
    /// <summary>
    /// Serves the API that <c>loom</c> and Loom.Client call, <c>/metrics</c>, the probes, and the dashboard at
    /// <c>/loom</c> (<see cref="Loom.AspNetCore.LoomDashboardOptions"/>). The package Loom.Etcd adds etcd's API. The
    /// routes exist only on connections to the endpoint of <c>AddClientEndpoint</c>, where they come before the
    /// application's. Other machines are served only with TLS and a check of the caller, such as the store's users,
    /// unless <see cref="LoomOptions.TrustedNetwork"/> is set.
    /// </summary>
    /// <param name="routes">The application. Clients of gRPC cannot use a group with a prefix.</param>
    /// <param name="storeName">The name given to <c>AddKeyedLoom</c>, or null for the store of <c>AddLoom</c>.</param>
    /// <returns>A builder that applies conventions to all these routes, such as a policy for operators.</returns>
    /// <exception cref="InvalidOperationException">There is no such store, or it has no client endpoint.</exception>
    public static IEndpointConventionBuilder MapLoom(this IEndpointRouteBuilder routes, string? storeName = null)
    {
        ArgumentNullException.ThrowIfNull(routes);
        _ = Stores.Find(routes.ServiceProvider, storeName);
        HostedApi api = routes.ServiceProvider.GetKeyedService<HostedApi>(Stores.KeyOf(storeName))
            ?? throw new InvalidOperationException(
                "MapLoom serves a store only on an endpoint of its own, and this store has none. "
                    + $"Write builder.Services.{Stores.CallOf(storeName)}.AddClientEndpoint(). For probes alone, call MapLoomProbes."
            );
        return api.Map(routes);
    }

    /// <summary>
    /// Serves <c>/livez</c>, <c>/readyz</c>, <c>/lb/read</c>, <c>/lb/write</c> and <c>/lb/leader</c> on all endpoints.
    /// Each returns 200 or 503. The responses name members and datacenters, and no keys. All but <c>/livez</c> return
    /// 503 from the moment that the host begins to stop.
    /// </summary>
    /// <param name="routes">The application, or a group with a prefix.</param>
    /// <param name="storeName">The name given to <c>AddKeyedLoom</c>, or null for the store of <c>AddLoom</c>.</param>
    /// <returns>A builder that applies conventions to all these routes, such as <c>AllowAnonymous</c>.</returns>
    /// <exception cref="InvalidOperationException">There is no such store.</exception>
    public static IEndpointConventionBuilder MapLoomProbes(this IEndpointRouteBuilder routes, string? storeName = null)
    {
        ArgumentNullException.ThrowIfNull(routes);
        ILoomReplica store = Stores.Find(routes.ServiceProvider, storeName);
        HealthProbe health = new(store, routes.ServiceProvider.GetRequiredService<IHostApplicationLifetime>());
        RouteGroupBuilder group = routes.MapGroup("");
        group.MapLiveAndReady(health);
        group.MapBalancer(new BalancerProbe(store, health));
        return group;
    }
}
