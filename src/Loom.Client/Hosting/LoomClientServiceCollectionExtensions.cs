using Loom;
using Loom.Client.Hosting;
using Loom.Core.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Registers a <see cref="LoomClient"/> in a host that has no replica of its own. Use it instead of <c>AddLoom</c>.
/// </summary>
public static class LoomClientServiceCollectionExtensions
{
    /// <summary>
    /// Registers one <see cref="LoomClient"/> as <see cref="ILoomStore"/>. Workers, leader services and the other
    /// extensions of the returned builder use it.
    /// </summary>
    /// <remarks>The host starts even while no server responds, unless it reads its configuration from the store. Wrong
    /// options fail the start. The health check <c>loom-ready</c> (tags ready and quorum) asks a server. A second call
    /// adds no second client, but changes the settings of the first one. When the cluster is restored, the host stops
    /// with an error, so that its supervisor starts it again.</remarks>
    /// <exception cref="InvalidOperationException"><c>AddLoom</c> was called too.</exception>
    public static LoomBuilder AddLoomClient(
        this IServiceCollection services,
        Action<LoomClientOptions>? configure = null
    ) => Add(services, null, configure);

    /// <summary>
    /// Registers one <see cref="LoomClient"/> as <see cref="ILoomStore"/>, with the URLs of some servers, such as
    /// <c>http://loom:2379</c>. Separate several URLs with commas.
    /// </summary>
    public static LoomBuilder AddLoomClient(this IServiceCollection services, string endpoints) =>
        Add(services, null, options => options.Endpoints = LoomClientOptions.Split(endpoints));

    /// <summary>
    /// Registers one <see cref="LoomClient"/> as <see cref="ILoomStore"/>, with settings from a configuration section.
    /// The keys of the section are the property names of <see cref="LoomClientOptions"/>.
    /// </summary>
    public static LoomBuilder AddLoomClient(this IServiceCollection services, IConfiguration configuration) =>
        Add(services, null, BinderOf(configuration, null));

    /// <summary>
    /// Adds one more client, which services get with <c>[FromKeyedServices(name)] ILoomStore</c>. Its health check is
    /// <c>loom-ready-NAME</c>.
    /// </summary>
    public static LoomBuilder AddKeyedLoomClient(
        this IServiceCollection services,
        string name,
        Action<LoomClientOptions>? configure = null
    )
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return Add(services, name, configure);
    }

    /// <summary>Adds one more client under a name, with settings from a section of the configuration.</summary>
    public static LoomBuilder AddKeyedLoomClient(
        this IServiceCollection services,
        string name,
        IConfiguration configuration
    ) => services.AddKeyedLoomClient(name, BinderOf(configuration, name));

    private static Action<LoomClientOptions> BinderOf(IConfiguration configuration, string? name)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return options => ClientConfiguration.Bind(configuration, StoreServices.KeyOf(name), options);
    }

    private static LoomBuilder Add(IServiceCollection services, string? name, Action<LoomClientOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(services);
        string key = StoreServices.KeyOf(name);
        LoomBuilder builder = new(services, name);
        if (!services.Any(service => service.ServiceType == typeof(ClientStart) && key.Equals(service.ServiceKey)))
        {
            StoreServices.TakeName(services, name);
            services
                .AddOptions<LoomClientOptions>(key)
                .PostConfigure<IServiceProvider>(
                    static (options, provider) => options.LoggerFactory ??= provider.GetService<ILoggerFactory>()
                );
            services.TryAddKeyedSingleton<ILoomStore>(name, (provider, _) =>
                new LoomClient(provider.GetRequiredService<IOptionsMonitor<LoomClientOptions>>().Get(key))
            );
            services.AddKeyedSingleton(key, (provider, _) =>
                new ClientStart(builder.GetStore(provider), provider.GetKeyedServices<StoreConfigurationSource>(key))
            );
            services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<ClientStart>(key));
            services.AddSingleton<IHostedService>(provider => new RestartAfterRestore(
                builder.GetStore(provider),
                provider
            ));
            services.AddHealthChecks().AddLoom(name);
        }

        if (configure is not null)
        {
            services.Configure(key, configure);
        }

        return builder;
    }
}
