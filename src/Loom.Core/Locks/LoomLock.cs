using Loom.Store.Locks;

namespace Loom;

/// <summary>
/// A lock that one process of the fleet holds at a time, for as long as it renews its lease. Waiters stand in the same
/// queue as etcd's clients: <c>etcdctl lock NAME</c> and this exclude each other. They get the lock in the order in
/// which they asked.
/// One object serves any number of acquirers, from any thread; it is not re-entrant.
/// </summary>
/// <remarks>
/// <b>What it promises.</b> As long as <see cref="LockHandle.LostToken"/> has not been cancelled and this process was not
/// stopped, no other process holds the lock. A lock with a lease cannot promise more: a process that is stopped for
/// longer than its lease loses the lock, and does not know it when it wakes up. Therefore write through
/// <see cref="LockHandle.Fenced"/>, which refuses such writes. Give <see cref="LockHandle.FencingToken"/> to other systems that
/// you change, so that they can refuse them too.
/// </remarks>
public sealed class LoomLock
{
    private readonly Campaign candidacy;

    /// <summary>
    /// The lock of a name. Two names must not be each other's beginning up to a <c>/</c> (<see cref="LockQueue"/>).
    /// </summary>
    /// <param name="store">The store; this member needs to lead nothing.</param>
    /// <param name="name">
    /// The claims' keys begin with it and a <c>/</c>. Keep your data elsewhere: any other key there blocks the lock.
    /// <see cref="LockHandle.Fenced"/> refuses to put one, with <see cref="ArgumentException"/>.
    /// </param>
    /// <param name="options">Copied.</param>
    public LoomLock(ILoomStore store, string name, LoomLockOptions? options = null) =>
        candidacy = new Campaign(store, name, options);

    /// <summary>Its name.</summary>
    public string Name => candidacy.Name;

    /// <summary>
    /// Waits until the lock is held. Cancelling leaves no claim behind. A claim that is lost while it waits begins
    /// again, three times in all.
    /// </summary>
    /// <exception cref="LoomException">NoQuorum and the like, after tries for about two seconds; LockWaitAborted.</exception>
    public async Task<LockHandle> AcquireAsync(CancellationToken cancellationToken = default) =>
        (await candidacy.RunAsync(default, CancellationToken.None, cancellationToken).ConfigureAwait(false))!;

    /// <summary>
    /// Waits for the lock no longer than <paramref name="timeout"/>. With a timeout of zero, it takes the lock only if it is free.
    /// </summary>
    /// <returns>The handle, or null if others held the lock for the whole timeout.</returns>
    /// <exception cref="InvalidOperationException">A key that is no claim blocks the lock. The message names it.</exception>
    public async Task<LockHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        if (timeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        }

        // A timer takes at most 49 days, and a caller that passes more means for ever.
        using CancellationTokenSource ends = new(timeout > TimeSpan.FromDays(49) ? Timeout.InfiniteTimeSpan : timeout);
        return await candidacy.RunAsync(default, ends.Token, cancellationToken).ConfigureAwait(false);
    }
}
