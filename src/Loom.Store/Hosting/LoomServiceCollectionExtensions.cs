using Loom;
using Loom.Store.Hosting;
using Microsoft.Extensions.Configuration;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a replica of the store to a host.</summary>
public static class LoomServiceCollectionExtensions
{
    /// <summary>
    /// Adds a store that runs in this process, which services get as <see cref="ILoomStore"/> or
    /// <see cref="ILoomReplica"/>. It opens when the host starts, and closes after the other hosted services have
    /// stopped. The host starts while a large store loads, and calls of the store wait for the load.
    /// </summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="configure">Sets the options, which are validated when the host starts. By default the store is a
    /// cluster of one member, with its data in <c>./loom-data</c>.</param>
    /// <returns>A builder, with which you can add what runs on this store, such as a leader service.</returns>
    /// <remarks>It also adds the health checks <c>loom-live</c>, <c>loom-ready</c> and <c>loom-quorum</c>, with the
    /// tags live, ready and quorum. A second call adds no second store, but changes the options of the first.</remarks>
    /// <example>
    /// <code>
    /// builder.Services.AddLoom(options => options.DataDirectory = "/var/lib/shop");
    ///
    /// WebApplication app = builder.Build();
    /// app.MapPut("/greeting", (ILoomStore store, string text) => store.PutAsync("greeting", text));
    /// </code>
    /// </example>
    public static LoomBuilder AddLoom(this IServiceCollection services, Action<LoomOptions>? configure = null) =>
        StoreRegistration.Add(services, null, configure);

    /// <summary>
    /// Adds a store that runs in this process, with its options from a section of the configuration. The keys are the
    /// property names of <see cref="LoomOptions"/>. Write durations as <c>5s</c> or <c>00:00:05</c>, and members as
    /// objects or as <c>name@datacenter=url</c> with commas. The host does not start if the section is empty, or has an
    /// unknown key.
    /// </summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="configuration">The section. If you pass the whole configuration, which has other keys too, a
    /// misspelt key is not noticed.</param>
    /// <returns>A builder, with which you can add what runs on this store, such as a leader service.</returns>
    /// <example>
    /// <code>
    /// builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
    /// </code>
    /// </example>
    public static LoomBuilder AddLoom(this IServiceCollection services, IConfiguration configuration) =>
        StoreRegistration.Add(services, null, configuration);

    /// <summary>
    /// Adds one more store, which services get with <c>[FromKeyedServices(name)] ILoomStore</c>. It opens and closes as
    /// the store of <c>AddLoom</c> does, and shares nothing with it. Its data is in <c>./loom-data-NAME</c> by default.
    /// Its health checks are <c>loom-live-NAME</c>, <c>loom-ready-NAME</c> and <c>loom-quorum-NAME</c>.
    /// </summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The key of the service, and the name of its options. It is not the name of the
    /// member.</param>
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
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The key of the service, and the name of its options. It is not the name of the
    /// member.</param>
    /// <param name="configuration">The section, with the same keys as that of <c>AddLoom</c>.</param>
    public static LoomBuilder AddKeyedLoom(this IServiceCollection services, string name, IConfiguration configuration)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return StoreRegistration.Add(services, name, configuration);
    }
}
