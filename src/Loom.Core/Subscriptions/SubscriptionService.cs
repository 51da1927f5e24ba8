using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Core.Subscriptions;

/// <summary>Runs a subscription in a host, with an instance of its class and a scope for each batch.</summary>
internal sealed class SubscriptionService(
    IServiceProvider services,
    Type type,
    SubscriptionOptions options,
    Task opened
) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await opened.WaitAsync(stoppingToken).ConfigureAwait(false);

        // This first instance only tells the map and the name. Its scope stays, because the map may come from it.
        await WithHandlerAsync(first =>
            {
                services.GetRequiredService<HostedSubscriptions>().Add(first);
                return first.RunAsync(options, WithHandlerAsync, isHosted: true, stoppingToken);
            })
            .ConfigureAwait(false);
    }

    private async Task WithHandlerAsync(Func<LoomSubscription, Task> use)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await use((LoomSubscription)scope.ServiceProvider.GetRequiredService(type)).ConfigureAwait(false);
        }
    }
}

/// <summary>
/// Refuses two subscriptions with the same name in one host, because one of them would wait for ever and get no batch.
/// </summary>
internal sealed class HostedSubscriptions
{
    private readonly Dictionary<(object Store, string Prefix), Type> known = [];

    public void Add(LoomSubscription subscription)
    {
        (object, string) key = (subscription.Store.Shared, subscription.Keys.Prefix);
        lock (known)
        {
            if (!known.TryAdd(key, subscription.GetType()))
            {
                throw new InvalidOperationException(
                    $"{known[key].Name} and {subscription.GetType().Name} are both the subscription {subscription.Keys}, so only one would get its batches. Give each a name of its own, and add each once."
                );
            }
        }
    }
}
