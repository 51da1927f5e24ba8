using Loom.Core.Hosting;
using Loom.Core.Subscriptions;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// A subscription, whatever the types of its map. Derive from <see cref="LoomSubscription{TKey, TValue}"/>.
/// </summary>
public abstract class LoomSubscription
{
    /// <summary>
    /// What <c>GetPositionAsync</c> returns if the target has no place for a position, as a mail server has none. The
    /// last batch may then come twice after a crash. And Loom cannot notice that the target or the cluster was set back
    /// to an older copy of its disks while the subscription was stopped.
    /// </summary>
    public const string PositionNotKept = "not-kept";

    private readonly int version;

    private protected LoomSubscription(ILoomStore store, string map, string name, int version)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        this.version = version;
        Store = store;
        Keys = new SubscriptionKeys(map, name);
    }

    /// <summary>The name that tells this subscription from others of the same map.</summary>
    public string Name => Keys.Name;

    internal ILoomStore Store { get; }

    internal SubscriptionKeys Keys { get; }

    /// <summary>
    /// Runs the subscription in a program without a host, until the token is cancelled. Any number of processes may
    /// call this. One of them gets the batches, and another takes over when it stops. In a host, call
    /// <c>AddSubscription</c>.
    /// </summary>
    /// <remarks>
    /// An exception of your methods does not end the call. It is logged, and the batch is retried with backoff.
    /// </remarks>
    /// <exception cref="LoomException">PermissionDenied, or the store has closed or failed.</exception>
    /// <exception cref="ObjectDisposedException">The store was disposed of.</exception>
    public Task RunAsync(CancellationToken cancellationToken) => RunAsync(new SubscriptionOptions(), cancellationToken);

    /// <inheritdoc cref="RunAsync(CancellationToken)"/>
    public Task RunAsync(SubscriptionOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        return RunAsync(options.CheckedCopy(), use => use(this), isHosted: false, cancellationToken);
    }

    internal Task RunAsync(SubscriptionOptions options, WithHandler withHandler, bool isHosted, CancellationToken stop)
    {
        ILogger? log = options.LoggerFactory?.CreateLogger("Loom.Store.Subscription");
        SubscriptionProcess process = new(Store, Keys, version, options, withHandler, log);
        LeaderLoop loop = new(Store, Keys.Election, options, options.LoggerFactory, (lead, ending) =>
            LeadAsync(process, lead, ending)
        )
        {
            IsLoomsOwn = true,
            ThrowsLastingErrors = !isHosted,
        };
        return loop.RunAsync(stop);
    }

    private protected abstract Task LeadAsync(SubscriptionProcess process, LockHandle lead, CancellationToken ending);
}
