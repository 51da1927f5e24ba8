using Medallion.Threading;

namespace Loom.Extensions;

/// <summary>Creates locks in a store for users of the DistributedLock library. This class is thread-safe.</summary>
public sealed class LoomDistributedLockProvider : IDistributedLockProvider
{
    private readonly ILoomStore store;
    private readonly string prefix;
    private readonly LoomLockOptions? options;

    /// <summary>Creates a provider. In a host, call <c>AddDistributedLocks</c> instead.</summary>
    /// <param name="store">The store that holds the locks.</param>
    /// <param name="prefix">The prefix of each lock's keys. It must not be empty.</param>
    /// <param name="options">The settings, which each lock copies. If null, a lock has a time to live of 15 s.</param>
    public LoomDistributedLockProvider(ILoomStore store, string prefix = "locks/", LoomLockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        this.store = store;
        this.prefix = prefix;
        this.options = options;
    }

    /// <summary>Returns the lock with this name. It writes nothing to the store.</summary>
    /// <param name="name">Any text, which is case-sensitive. It is escaped as in a URL, so <c>a</c> and <c>a/b</c> are
    /// two locks.</param>
    public LoomDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new LoomDistributedLock(name, new LoomLock(store, prefix + Uri.EscapeDataString(name), options));
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
