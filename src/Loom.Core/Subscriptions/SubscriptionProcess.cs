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
);
