using Medallion.Threading;

namespace Loom.Extensions;

/// <summary>Makes locks of DistributedLock on a store. Safe from any thread.</summary>
public sealed class LoomDistributedLockProvider : IDistributedLockProvider
{
    private readonly ILoomStore store;
    private readonly string prefix;
    private readonly LoomLockOptions? options;

    /// <summary>Creates it. In a host, <c>AddDistributedLocks</c> does that.</summary>
    /// <param name="store">The store.</param>
    /// <param name="prefix">Begins the keys of each lock; not empty.</param>
    /// <param name="options">Each lock copies them. Default null: a time to live of 15 s.</param>
    public LoomDistributedLockProvider(ILoomStore store, string prefix = "locks/", LoomLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        (this.store, this.prefix, this.options) = (store, prefix, options);
    }

    /// <summary>The lock of a name. This writes nothing.</summary>
    /// <param name="name">Any text; case counts. It is escaped as in a URL, so <c>a</c> and <c>a/b</c> are two locks.</param>
    public LoomDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new LoomDistributedLock(name, new LoomLock(store, prefix + Uri.EscapeDataString(name), options));
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
