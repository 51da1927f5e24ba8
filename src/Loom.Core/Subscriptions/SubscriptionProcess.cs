using Loom.Core.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Subscriptions;

/// <summary>
/// Provides an instance of the application's subscription class for as long as <paramref name="use"/> runs.
/// </summary>
internal delegate Task WithHandler(Func<LoomSubscription, Task> use);

/// <summary>
/// The settings and the state of one subscription in this process, which last however often the process is elected to
/// run it.
/// </summary>
internal sealed record SubscriptionProcess(
    ILoomStore Store,
    SubscriptionKeys Keys,
    int Version,
    SubscriptionOptions Options,
    WithHandler WithHandler,
    ILogger? Log
)
{
    /// <summary>
    /// The store's history of revisions in which this process last copied the map for the subscription, or else in
    /// which it started. If that has ended, as after a restore, the process knows that the cluster has lost writes,
    /// even if the subscriber keeps no position.
    /// </summary>
    public StoreHistory History { get; set; } = Store.History;
}
