using Microsoft.Extensions.DependencyInjection;

namespace Loom.Testing;

/// <summary>
/// Puts a test store in the place of the store that an application has added with <c>AddLoom</c> or
/// <c>AddLoomClient</c>.
/// </summary>
public static class LoomTestServiceCollectionExtensions
{
    /// <summary>
    /// Makes the host use a test store, as one process of it. The host opens no directory and no port. Health checks,
    /// leader services and configuration work as before. When the host stops, the test store stays open with its data.
    /// </summary>
    /// <param name="services">
    /// The services of the host, after <c>AddLoom</c>, for example in <c>ConfigureTestServices</c>.
    /// </param>
    /// <param name="store">
    /// The test store, which several hosts may share. Its options apply, and not those of the host. So the host needs
    /// no name in its <c>InitialCluster</c>, and no address for its client endpoint.
    /// </param>
    /// <param name="name">The name of a keyed store, or null for the store of <c>AddLoom</c>.</param>
    /// <exception cref="InvalidOperationException"><c>AddLoom</c> was not called before.</exception>
    public static IServiceCollection UseLoomTestStore(
        this IServiceCollection services,
        LoomTestStore store,
        string? name = null
    )
    {
        ArgumentNullException.ThrowIfNull(store);
        return services.UseLoomTestStore(store.StartProcess(), name);
    }

    /// <summary>
    /// Makes the host use the store of a simulated process, which the test can kill or pause. The process may belong
    /// to a <see cref="LoomTestStore"/> or a <see cref="LoomTestCluster"/>.
    /// </summary>
    /// <param name="services">The services of the host, after <c>AddLoom</c>.</param>
    /// <param name="process">The simulated process. It ends when the host stops, so each host needs its own.</param>
    /// <param name="name">The name of a keyed store, or null for the store of <c>AddLoom</c>.</param>
    /// <exception cref="InvalidOperationException"><c>AddLoom</c> was not called before.</exception>
    public static IServiceCollection UseLoomTestStore(
        this IServiceCollection services,
        LoomTestProcess process,
        string? name = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(process);
        ServiceDescriptor? added = services.LastOrDefault(service =>
            service.ServiceType == typeof(ILoomReplica) && Equals(service.ServiceKey, name)
        );
        if (
            added is null
            && services.Any(service => service.ServiceType == typeof(ILoomStore) && Equals(service.ServiceKey, name))
        )
        {
            // The application has called AddLoomClient. The last registration wins, so the host never creates that
            // client.
            return services.AddKeyedSingleton<ILoomStore>(name, (_, _) => process.Store);
        }

        ServiceDescriptor timed = added switch
        {
            { IsKeyedService: false, ImplementationFactory: { } make } => ServiceDescriptor.Singleton(provider =>
                WithClockOf(process, make(provider))
            ),
            { IsKeyedService: true, KeyedImplementationFactory: { } make } => ServiceDescriptor.KeyedSingleton(
                name,
                (provider, key) => WithClockOf(process, make(provider, key))
            ),
            _ => throw new InvalidOperationException(
                $"These services have no store{(name is null ? "" : $" named '{name}'")}. "
                    + "Call UseLoomTestStore after AddLoom, for example in ConfigureTestServices."
            ),
        };
        services[services.IndexOf(added)] = timed;

        // No PostConfigure, because that of a client endpoint must already see this.
        return services.Configure<LoomOptions>(name ?? "", options => options.TestReplica = process.Replica);
    }

    /// <summary>
    /// Makes a store show the test's clock before it is open. The host creates its services before it opens the store,
    /// and they may keep the clock that they find.
    /// </summary>
    private static ILoomReplica WithClockOf(LoomTestProcess process, object store)
    {
        (store as LoomStore)?.TimeBeforeOpen = process.Store.Time;
        return (ILoomReplica)store;
    }
}
