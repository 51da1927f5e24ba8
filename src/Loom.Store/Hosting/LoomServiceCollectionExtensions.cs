using Loom;
using Loom.Store.Hosting;
using Microsoft.Extensions.Configuration;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a replica of the store to a host.</summary>
public static class LoomServiceCollectionExtensions
{
    /// <summary>
    /// Adds one store, as <see cref="ILoomStore"/> and as <see cref="ILoomReplica"/>. It opens when the host starts, before
    /// the other services, and closes after them.
    /// Without settings it is a cluster of one with its data in <c>./loom-data</c>. Options are validated at start, all
    /// faults in one message.
    /// Health checks: <c>loom-live</c> (tag live), <c>loom-ready</c> (tag ready), <c>loom-quorum</c> (tag quorum).
    /// A second call adds no second store: it changes the settings of the first one.
    /// </summary>
    public static LoomBuilder AddLoom(this IServiceCollection services, Action<LoomOptions>? configure = null) =>
        StoreRegistration.Add(services, null, configure);

    /// <summary>
    /// As above, with settings from a section of the configuration. The keys are the property names of
    /// <see cref="LoomOptions"/>. Durations are written <c>5s</c> or <c>00:00:05</c>, members as
    /// <c>name@datacenter=url</c> with commas or as objects. A section without settings and a key that is no setting
    /// end the start.
    /// </summary>
    /// <param name="services">The host's.</param>
    /// <param name="configuration">The section. In a whole configuration, which holds the keys of others too, misspelt
    /// keys are not found.</param>
    public static LoomBuilder AddLoom(this IServiceCollection services, IConfiguration configuration) =>
        StoreRegistration.Add(services, null, configuration);

    /// <summary>
    /// Adds one more store, which services get with <c>[FromKeyedServices(name)] ILoomStore</c>. It opens and closes as
    /// the store of <c>AddLoom</c> does, and shares nothing with it. Its data is in <c>./loom-data-NAME</c> by default.
    /// Its health checks are <c>loom-live-NAME</c>, <c>loom-ready-NAME</c> and <c>loom-quorum-NAME</c>.
    /// </summary>
    /// <param name="services">The host's.</param>
    /// <param name="name">The key of the service, and the name of its options. It is not the name of the member.</param>
    /// <param name="configure">Changes the settings.</param>
    public static LoomBuilder AddKeyedLoom(
        this IServiceCollection services,
        string name,
        Action<LoomOptions>? configure = null
    )
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return StoreRegistration.Add(services, name, configure);
    }

    /// <summary>Adds one more store under a name, with settings from a section of the configuration.</summary>
    /// <param name="services">The host's.</param>
    /// <param name="name">The key of the service, and the name of its options. It is not the name of the member.</param>
    /// <param name="configuration">The section, with the same keys as that of <c>AddLoom</c>.</param>
    public static LoomBuilder AddKeyedLoom(this IServiceCollection services, string name, IConfiguration configuration)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return StoreRegistration.Add(services, name, configuration);
    }
}
