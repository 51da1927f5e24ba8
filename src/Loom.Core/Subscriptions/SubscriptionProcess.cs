using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Subscriptions;

/// <summary>Provides an instance of the application's class for as long as <paramref name="use"/> runs.</summary>
internal delegate Task WithHandler(Func<LoomSubscription, Task> use);

/// <summary>What the terms of one subscription in this process share.</summary>
internal sealed record SubscriptionProcess(
    ILoomStore Store,
    SubscriptionKeys Keys,
    SubscriptionOptions Options,
    WithHandler WithHandler,
    ILogger? Log
)
{
    /// <summary>
    /// The history in which this process has last made a copy, or else the one in which it started. If that has ended,
    /// the process knows that the cluster has lost writes, even if the target keeps no position.
    /// </summary>
    public StoreHistory History { get; set; } = Store.History;
}
