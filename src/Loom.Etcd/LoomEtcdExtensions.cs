using Loom;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Mapping;
using Loom.Etcd.Hosting;
using Loom.Etcd.Services;
using Microsoft.Extensions.DependencyInjection.Extensions;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Lets <c>etcdctl</c> and etcd's client libraries call an embedded store.</summary>
public static class LoomEtcdExtensions
{
    /// <summary>
    /// Makes <c>MapLoom</c> also serve etcd's v3 API on this store's client endpoint: its gRPC services, their JSON form
    /// under <c>/v3/</c>, <c>/version</c>, and etcd's names in <c>/metrics</c>. Its callers are admitted and authorized
    /// exactly as Loom's own clients are. A second call changes nothing.
    /// </summary>
    /// <param name="loom">The builder that <c>AddClientEndpoint</c> returned.</param>
    /// <exception cref="InvalidOperationException">The store has no client endpoint yet.</exception>
    public static LoomBuilder AddEtcdApi(this LoomBuilder loom)
    {
        ArgumentNullException.ThrowIfNull(loom);
        string key = Stores.KeyOf(loom.Name);
        if (!loom.Services.Any(service => service.ImplementationInstance is ClientEndpoint own && own.Key == key))
        {
            throw new InvalidOperationException(
                "etcd's API is served on the store's client endpoint, and this store has none yet. "
                    + $"Write builder.Services.{Stores.CallOf(loom.Name)}.AddClientEndpoint().AddEtcdApi()."
            );
        }

        loom.Services.TryAddKeyedSingleton<IApiAdapter>(key, new EtcdApi(EtcdVersion.Default, hasGateway: true));
        return loom;
    }
}
