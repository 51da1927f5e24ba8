using Loom;
using Loom.Extensions;
using Loom.Extensions.Caching;
using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

#pragma warning disable IDE0130 // extension methods stand beside AddLoom, so that callers find them
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Registers a store as the host's distributed cache, or as its lock provider for the DistributedLock library.
/// </summary>
public static class LoomBuilderExtensions
{
    /// <summary>
    /// Makes this store the host's <see cref="IDistributedCache"/> and <see cref="IBufferDistributedCache"/>. Sessions
    /// and HybridCache then run on it. When one server sets or removes an entry, the other servers drop it from the
    /// memory of their HybridCache.
    /// </summary>
    /// <remarks>Setting an entry is one write, flushed on a majority of the voters. Key and value must fit
    /// <c>LoomOptions.MaxRequestBytes</c>. A call that fails throws the store's <see cref="LoomException"/>. Entries
    /// expire by <see cref="ILoomStore.Time"/>. A <see cref="TimeProvider"/> that the host registers replaces that
    /// clock, except in a store of Loom.Testing.</remarks>
    /// <param name="builder">The builder of the store.</param>
    /// <param name="prefix">The prefix of each entry's key, such as <c>cache/</c>. Put nothing else under it.</param>
    /// <param name="configure">Changes the settings.</param>
    /// <exception cref="InvalidOperationException">The host has a cache on Loom already.</exception>
    public static LoomBuilder AddDistributedCache(
        this LoomBuilder builder,
        string prefix = "cache/",
        Action<LoomCacheOptions>? configure = null
    )
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        IServiceCollection services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(StoreCache)))
        {
            throw new InvalidOperationException(
                "AddDistributedCache was called twice, and a host has one IDistributedCache. Remove one of the calls."
            );
        }

        LoomCacheOptions options = new();
        configure?.Invoke(options);
        services.AddSingleton(provider => new StoreCache(
            builder.GetStore(provider),
            prefix,
            options.ReadConsistency,
            ClockOf(builder.GetStore(provider), provider),
            LogOf(provider)
        ));

        // Frameworks add a cache in memory as a fallback, which this one replaces.
        services.RemoveAll<IDistributedCache>();
        services.AddSingleton<IDistributedCache>(provider => provider.GetRequiredService<StoreCache>());
        services.AddSingleton<IBufferDistributedCache>(provider => provider.GetRequiredService<StoreCache>());
        services.AddHostedService(provider => new HybridCacheFollower(
            provider.GetRequiredService<StoreCache>(),
            provider,
            LogOf(provider)
        ));
        return builder;
    }

    /// <summary>
    /// Makes this store the host's <see cref="IDistributedLockProvider"/>. Inject
    /// <see cref="LoomDistributedLockProvider"/> instead to get handles that have a fencing token.
    /// </summary>
    /// <param name="builder">The builder of the store.</param>
    /// <param name="prefix">The prefix of each lock's keys.</param>
    /// <param name="configure">Changes the settings, such as the time to live (15 s).</param>
    public static LoomBuilder AddDistributedLocks(
        this LoomBuilder builder,
        string prefix = "locks/",
        Action<LoomLockOptions>? configure = null
    )
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        builder.Services.AddSingleton(provider =>
        {
            LoomLockOptions options = new() { LoggerFactory = provider.GetService<ILoggerFactory>() };
            configure?.Invoke(options);
            return new LoomDistributedLockProvider(builder.GetStore(provider), prefix, options);
        });
        builder.Services.AddSingleton<IDistributedLockProvider>(provider =>
            provider.GetRequiredService<LoomDistributedLockProvider>()
        );
        return builder;
    }

    /// <summary>
    /// Returns the clock of the cache, which is the host's own <see cref="TimeProvider"/> if it has one. A test store's
    /// clock always wins, because the leases expire by that clock.
    /// </summary>
    private static TimeProvider ClockOf(ILoomStore store, IServiceProvider provider) =>
        provider.GetService<TimeProvider>() is { } own
        && own != TimeProvider.System
        && (store.Time == TimeProvider.System || store.Time.GetType().Assembly == typeof(ILoomStore).Assembly)
            ? own
            : store.Time;

    private static ILogger LogOf(IServiceProvider provider) =>
        provider.GetRequiredService<ILoggerFactory>().CreateLogger("Loom.Extensions.Cache");
}
