using Loom.Core.Hosting;
using Loom.Store.Access;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using static Loom.Core.Hosting.StoreServices;

namespace Loom.Store.Hosting;

/// <summary>Registers the options, services and health checks of one store with dependency injection.</summary>
/// <remarks>
/// The store of <c>AddLoom</c> has the name null. The internal services of a store are keyed by the name of its
/// options, which for that store is the empty string.
/// </remarks>
internal static class StoreRegistration
{
    public static LoomBuilder Add(IServiceCollection services, string? name, Action<LoomOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(services);
        HostWork.Enter();
        string key = KeyOf(name);
        if (!services.Any(service => service.ServiceType == typeof(StoreStart) && key.Equals(service.ServiceKey)))
        {
            TakeName(services, name);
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
        services.AddKeyedSingleton(key, (provider, _) =>
            new StoreStart(() => OptionsOf(provider, name).JsonOptions)
            {
                Replica =
                {
                    OpenEarly = () => provider.GetRequiredKeyedService<LoomHostedService>(key).OpenEarlyAsync(),
                },
            }
        );
        services.AddKeyedSingleton(key, (provider, _) =>
            new LoomHostedService(
                StartOf(provider, name),
                () => OptionsOf(provider, name),
                provider.GetKeyedServices<StoreConfigurationSource>(key),
                provider.GetService<IHostApplicationLifetime>()
            )
        );
        services.AddKeyedSingleton<IStoreOpening>(key, (provider, _) => StartOf(provider, name));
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

        services.AddSingleton<IHostedService>(provider =>
        {
            // The host calls this in the method that starts its services, which need not be the caller of AddLoom.
            HostWork.Enter();
            return provider.GetRequiredKeyedService<LoomHostedService>(key);
        });
        services.AddSingleton<IHostedService>(provider => new RestartAfterRestore(
            StartOf(provider, name).Store,
            provider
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
                provider => new LoomHealthCheck(
                    StartOf(provider, name),
                    request,
                    provider.GetService<IHostApplicationLifetime>()
                ),
                HealthStatus.Unhealthy,
                [tag]
            );
    }

    private static StoreStart StartOf(IServiceProvider provider, string? name) =>
        provider.GetRequiredKeyedService<StoreStart>(KeyOf(name));

    private static LoomOptions OptionsOf(IServiceProvider provider, string? name) =>
        name is null
            ? provider.GetRequiredService<IOptions<LoomOptions>>().Value
            : provider.GetRequiredService<IOptionsMonitor<LoomOptions>>().Get(name);
}
