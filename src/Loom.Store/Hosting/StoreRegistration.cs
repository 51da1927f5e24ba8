using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Loom.Store.Hosting;

/// <summary>
/// Registers the services of one store. Its name is null for the store of <c>AddLoom</c>. The parts of a store are keyed
/// by the name of its options, which is empty then.
/// </summary>
internal static class StoreRegistration
{
    public static string KeyOf(string? name) => name ?? "";

    public static LoomBuilder Add(IServiceCollection services, string? name, Action<LoomOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(services);
        string key = KeyOf(name);
        if (!services.Any(service => service.ServiceType == typeof(StoreStart) && key.Equals(service.ServiceKey)))
        {
            AddQueues(services, name);
            AddOptions(services, name);
            AddStore(services, name);
            AddHealthChecks(services, name);
        }

        if (configure is not null)
        {
            services.Configure(key, configure);
        }

        return new LoomBuilder(services, name);
    }

    public static LoomBuilder Add(IServiceCollection services, string? name, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        LoomConfiguration binder = new(configuration, KeyOf(name));
        LoomBuilder builder = Add(services, name, binder.Bind);
        services.AddSingleton<IValidateOptions<LoomOptions>>(binder);
        return builder;
    }

    /// <summary>What a replica and a client have in common. It comes before the store itself is added.</summary>
    /// <exception cref="InvalidOperationException">The name has a store of the other kind.</exception>
    public static void AddQueues(IServiceCollection services, string? name)
    {
        if (services.Any(service => service.ServiceType == typeof(StoreName) && KeyOf(name).Equals(service.ServiceKey)))
        {
            throw new InvalidOperationException(
                "A replica and a client cannot be the same store. Nothing was added. Remove one, or give it another name with AddKeyedLoom or AddKeyedLoomClient."
            );
        }

        services.AddKeyedSingleton<StoreName>(KeyOf(name));
        services.TryAddKeyedSingleton(KeyedService.AnyKey, (provider, queue) =>
            LoomBuilder.QueueIn(provider, $"{queue}")
        );
        if (name is null)
        {
            services.TryAddSingleton(provider => provider.GetRequiredKeyedService<LoomJobs>(LoomBuilder.DefaultQueue));
        }
    }

    private static void AddOptions(IServiceCollection services, string? name)
    {
        OptionsBuilder<LoomOptions> options = services.AddOptions<LoomOptions>(KeyOf(name));
        if (name is not null)
        {
            // Two stores cannot share the default directory.
            options.Configure(values => values.DataDirectory += "-" + Uri.EscapeDataString(name));
        }

        options.PostConfigure<IServiceProvider>(
            static (values, provider) => values.LoggerFactory ??= provider.GetService<ILoggerFactory>()
        );
        options.ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<LoomOptions>, LoomOptionsValidator>());
    }

    private static void AddStore(IServiceCollection services, string? name)
    {
        string key = KeyOf(name);
        services.AddKeyedSingleton<StoreStart>(key);
        if (name is null)
        {
            services.TryAddSingleton<ILoomReplica>(provider => StartOf(provider, name).Store);
            services.TryAddSingleton<ILoomStore>(provider => provider.GetRequiredService<ILoomReplica>());
        }
        else
        {
            services.TryAddKeyedSingleton<ILoomReplica>(name, (provider, _) => StartOf(provider, name).Store);
            services.TryAddKeyedSingleton<ILoomStore>(name, (provider, _) =>
                provider.GetRequiredKeyedService<ILoomReplica>(name)
            );
        }

        services.AddSingleton<IHostedService>(provider => new LoomHostedService(
            StartOf(provider, name),
            () =>
                name is null
                    ? provider.GetRequiredService<IOptions<LoomOptions>>().Value
                    : provider.GetRequiredService<IOptionsMonitor<LoomOptions>>().Get(name),
            provider.GetKeyedServices<StoreConfigurationSource>(key),
            provider.GetService<IHostApplicationLifetime>()
        ));
    }

    private static void AddHealthChecks(IServiceCollection services, string? name)
    {
        services
            .AddHealthChecks()
            .Add(Check(LoomHealthProbe.Live, "live"))
            .Add(Check(LoomHealthProbe.Ready, "ready"))
            .Add(Check(LoomHealthProbe.Quorum, "quorum"));

        HealthCheckRegistration Check(LoomHealthProbe request, string tag) =>
            new(
                name is null ? $"loom-{tag}" : $"loom-{tag}-{name}",
                provider => new LoomHealthCheck(StartOf(provider, name), request),
                HealthStatus.Unhealthy,
                [tag]
            );
    }

    private static StoreStart StartOf(IServiceProvider provider, string? name) =>
        provider.GetRequiredKeyedService<StoreStart>(KeyOf(name));

    /// <summary>Marks a name as taken.</summary>
    private sealed class StoreName;
}
