using System.Diagnostics.CodeAnalysis;
using Loom.Core.Records;
using Loom.Core.Subscriptions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>Adds subscriptions to a host, and deletes them from a store.</summary>
public static class LoomSubscriptionExtensions
{
    /// <summary>
    /// Runs a subscription while the host runs. Register it in every process of the fleet: one of them gets the
    /// batches, and another takes over when that one stops or dies.
    /// </summary>
    /// <typeparam name="T">
    /// Your class, derived from <see cref="LoomSubscription{TKey, TValue}"/>. What its constructor asks for is
    /// injected. Each batch gets a new instance and a new scope, so it may use scoped services such as a
    /// <c>DbContext</c>.
    /// </typeparam>
    /// <param name="builder">What <c>AddLoom</c> or <c>AddLoomClient</c> has returned.</param>
    /// <param name="configure">Changes the settings.</param>
    public static LoomBuilder AddSubscription<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
    >(this LoomBuilder builder, Action<SubscriptionOptions>? configure = null)
        where T : LoomSubscription
    {
        ArgumentNullException.ThrowIfNull(builder);
        LoomBuilder.ThrowIfAsync(configure);
        SubscriptionOptions given = new();
        configure?.Invoke(given);
        SubscriptionOptions options = given.CheckedCopy();
        builder.Services.TryAddScoped<T>();
        builder.Services.TryAddSingleton<HostedSubscriptions>();
        builder.Services.AddSingleton<IHostedService>(provider =>
        {
            SubscriptionOptions own = options.CheckedCopy();
            own.LoggerFactory ??= provider.GetService<ILoggerFactory>();
            return new SubscriptionService(provider, typeof(T), own, builder.OpenedOf(provider));
        });
        return builder;
    }

    /// <summary>
    /// Deletes a subscription of this map from the store, so that it holds no history and the doctor no longer reports
    /// it. If a process still runs the subscription, it begins again with a new copy. That is how to rebuild a target.
    /// </summary>
    /// <returns>Whether the store had such a subscription.</returns>
    public static async Task<bool> DeleteSubscriptionAsync<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TKey,
        TValue
    >(this LoomMap<TKey, TValue> map, string name, CancellationToken cancellationToken = default)
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(map);
        SubscriptionKeys keys = new(map.Name, name);

        // The election's keys go too. That ends the running term, which would otherwise write its state again.
        DeleteOperation[] all = [new(KeyText.Prefix(keys.Prefix))];
        Transaction delete = new([Conditions.Exists(keys.State)], all, all);
        return (await map.Store.TransactAsync(delete, null, cancellationToken).ConfigureAwait(false)).Succeeded;
    }
}
