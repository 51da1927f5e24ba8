using Loom;
using Loom.Orleans;
using Loom.Orleans.Membership;
using Loom.Orleans.Reminders;
using Loom.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Orleans.Hosting;

/// <summary>
/// Runs Orleans on a store. The host needs <c>AddLoom</c> too, which opens the store before Orleans starts.
/// </summary>
public static class LoomOrleansExtensions
{
    private const string EmptyPrefix = "The prefix of Orleans' keys in Loom is empty. Set one, such as orleans/.";

    /// <summary>
    /// Keeps the membership table in the store. Reads are linearizable, and each change is one transaction.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Changes the settings.</param>
    public static ISiloBuilder UseLoomClustering(
        this ISiloBuilder builder,
        Action<LoomClusteringOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddTable(builder.Services, configure);
        builder.Services.AddSingleton<IMembershipTable>(provider =>
            provider.GetRequiredService<StoreMembershipTable>()
        );
        return builder;
    }

    /// <summary>
    /// Finds the gateways in the membership table. The client's host holds a member of the store, usually a standby.
    /// </summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Changes the settings.</param>
    public static IClientBuilder UseLoomClustering(
        this IClientBuilder builder,
        Action<LoomClusteringOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddTable(builder.Services, configure);
        AllowErrors(builder.Services);
        builder.Services.AddSingleton<IGatewayListProvider, StoreGatewayList>();
        return builder;
    }

    /// <summary>
    /// Keeps the state of grains that name no storage provider in the store. See <see cref="AddLoomGrainStorage"/>.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Changes the settings.</param>
    public static ISiloBuilder AddLoomGrainStorageAsDefault(
        this ISiloBuilder builder,
        Action<LoomGrainStorageOptions>? configure = null
    ) => builder.AddLoomGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Keeps the state of grains in the store, one key for each state.</summary>
    /// <remarks>A write that returns is flushed on a majority of the voters. A state must fit
    /// <c>LoomOptions.MaxRequestBytes</c>. A write over a state that has changed since it was read throws
    /// <see cref="InconsistentStateException"/>. Other errors are the store's, and no write is repeated.</remarks>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The name by which grains choose this provider. It is a part of each key.</param>
    /// <param name="configure">Changes the settings.</param>
    public static ISiloBuilder AddLoomGrainStorage(
        this ISiloBuilder builder,
        string name,
        Action<LoomGrainStorageOptions>? configure = null
    )
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        IServiceCollection services = builder.Services;
        services
            .AddOptions<LoomGrainStorageOptions>(name)
            .Configure(options => configure?.Invoke(options))
            .Validate(options => !string.IsNullOrEmpty(options.Prefix), EmptyPrefix)
            .ValidateOnStart();
        services.AddTransient<
            IPostConfigureOptions<LoomGrainStorageOptions>,
            DefaultStorageProviderSerializerOptionsConfigurator<LoomGrainStorageOptions>
        >();
        AllowErrors(services);
        services.AddGrainStorage(name, static (provider, name) =>
        {
            LoomGrainStorageOptions options = provider
                .GetRequiredService<IOptionsMonitor<LoomGrainStorageOptions>>()
                .Get(name);
            string serviceId = provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
            return new StoreGrainStorage(
                provider.GetRequiredKeyedService<ILoomStore>(options.StoreName),
                $"{options.Prefix}{OrleansKeys.Escape(serviceId)}/grains/{OrleansKeys.Escape(name)}/",
                options.GrainStorageSerializer,
                provider.GetRequiredService<IActivatorProvider>()
            );
        });
        return builder;
    }

    /// <summary>Turns reminders on, and keeps them in the store, one key for each. Reads are linearizable.</summary>
    /// <remarks>
    /// A change that returns is flushed on a majority of the voters. Errors are the store's, and no write is repeated.
    /// A silo that starts waits for a quorum until <see cref="ReminderOptions.InitializationTimeout"/> has passed.
    /// </remarks>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Changes the settings.</param>
    public static ISiloBuilder UseLoomReminderService(
        this ISiloBuilder builder,
        Action<LoomReminderOptions>? configure = null
    )
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        services
            .AddOptions<LoomReminderOptions>()
            .Configure(options => configure?.Invoke(options))
            .Validate(options => !string.IsNullOrEmpty(options.Prefix), EmptyPrefix)
            .ValidateOnStart();
        AllowErrors(services);
        services.AddReminders();
        services.AddSingleton<IReminderTable>(static provider =>
        {
            LoomReminderOptions options = provider.GetRequiredService<IOptions<LoomReminderOptions>>().Value;
            string serviceId = provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
            return new StoreReminderTable(
                provider.GetRequiredKeyedService<ILoomStore>(options.StoreName),
                new ReminderKeys(options.Prefix, serviceId)
            );
        });
        return builder;
    }

    private static void AddTable(IServiceCollection services, Action<LoomClusteringOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        services
            .AddOptions<LoomClusteringOptions>()
            .Configure(options => configure?.Invoke(options))
            .Validate(options => !string.IsNullOrEmpty(options.Prefix), EmptyPrefix)
            .Validate(
                options => options.StartTimeout > TimeSpan.Zero && options.StartTimeout <= TimeSpan.FromDays(1),
                "LoomClusteringOptions.StartTimeout must be more than zero, and at most a day."
            )
            .ValidateOnStart();
        services.AddSingleton(provider =>
        {
            LoomClusteringOptions options = provider.GetRequiredService<IOptions<LoomClusteringOptions>>().Value;
            return new StoreMembershipTable(
                provider.GetRequiredKeyedService<ILoomStore>(options.StoreName),
                options,
                provider.GetRequiredService<IOptions<ClusterOptions>>().Value
            );
        });
    }

    /// <summary>
    /// Lets Loom's exceptions reach the caller of a grain. Orleans sends an exception only if it knows the namespace of
    /// each inner exception.
    /// </summary>
    private static void AllowErrors(IServiceCollection services) =>
        services.Configure<ExceptionSerializationOptions>(options =>
            options.SupportedNamespacePrefixes.Add(typeof(LoomException).Namespace!)
        );
}
