using System.Diagnostics.CodeAnalysis;
using Loom.Core.Hosting;
using Loom.Core.Records;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace Loom;

// Maps that the host declares.
public sealed partial class LoomBuilder
{
    /// <summary>
    /// Declares a map with its indexes, as a singleton that you can inject. Loom then builds each new or changed index,
    /// once in the fleet and while the application serves. Until the build has ended, queries give the same results
    /// without that index.
    /// </summary>
    /// <remarks>
    /// <para>Servers of two versions may run side by side, and each has right results from its own indexes. An index
    /// stays until you replace it under its name, or call <c>RemoveIndex</c>.</para>
    /// <para>Several classes may declare the same map, as the modules of one application do. They behave as separate
    /// services would, and none drops an index that another one declares.</para>
    /// <para>The host does not start if the class does not fit the stored records (ShapeMismatch), or if a new index
    /// could never serve a query (IndexNotBuilt).</para>
    /// </remarks>
    /// <typeparam name="TMap">
    /// Your class, which derives from <see cref="LoomMap{TKey, TValue}"/> and adds its indexes in its constructor. That
    /// constructor takes the <see cref="ILoomStore"/>, and may take other services.
    /// </typeparam>
    /// <exception cref="InvalidOperationException">This class was added before.</exception>
    public LoomBuilder AddMap<[DynamicallyAccessedMembers(PublicConstructors)] TMap>()
        where TMap : class, ILoomMap =>
        Declare(provider => ActivatorUtilities.CreateInstance<TMap>(provider, GetStore(provider)));

    /// <summary>
    /// Declares a map without indexes, so that you can inject <c>LoomMap&lt;TKey, TValue&gt;</c>. A later version of
    /// your application can add indexes with <see cref="AddMap{TMap}"/> while this one still runs.
    /// </summary>
    /// <param name="name">The name of the map in the store, such as <c>orders</c>.</param>
    /// <exception cref="InvalidOperationException">A map of these types was added before. Give each a class of its
    /// own.</exception>
    public LoomBuilder AddMap<[DynamicallyAccessedMembers(PublicConstructors)] TKey, TValue>(string name)
        where TKey : notnull
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return Declare(provider => new LoomMap<TKey, TValue>(GetStore(provider), name));
    }

    private LoomBuilder Declare<TMap>(Func<IServiceProvider, TMap> create)
        where TMap : class, ILoomMap
    {
        if (Services.Any(service => service.ServiceType == typeof(TMap)))
        {
            throw new InvalidOperationException(
                $"The host has a service {typeof(TMap).Name} already, so it could not tell which map to inject. Nothing was added. Derive a class from LoomMap for each map, and add each once."
            );
        }

        string key = StoreServices.KeyOf(Name);
        if (!Services.Any(service => service.ServiceType == typeof(ILoomMap) && key.Equals(service.ServiceKey)))
        {
            Services.AddSingleton<IHostedService>(provider => Maintain(provider, key));
        }

        Services.AddKeyedSingleton<ILoomMap>(key, (provider, _) => provider.GetRequiredService<TMap>());
        Services.AddSingleton(provider =>
        {
            TMap map = create(provider);
            map.Indexes.Declare();
            return map;
        });
        return this;
    }

    private DeclaredMaps Maintain(IServiceProvider provider, string key)
    {
        MapIndexes[] maps = [.. provider.GetKeyedServices<ILoomMap>(key).Select(map => map.Indexes)];
        return new DeclaredMaps(GetStore(provider), maps, OpeningOf(provider), provider.GetService<ILoggerFactory>());
    }
}
