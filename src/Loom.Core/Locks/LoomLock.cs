using Loom.Core.Locks;

namespace Loom;

/// <summary>
/// A lock that one process of the fleet holds at a time, for as long as it renews its lease. Waiters stand in the same
/// queue as etcd's clients: <c>etcdctl lock NAME</c> and this exclude each other. They get the lock in the order in
/// which they asked.
/// One object serves any number of acquirers, from any thread; it is not re-entrant.
/// </summary>
/// <remarks>
/// <b>What it promises.</b> As long as <see cref="LockHandle.LostToken"/> has not been cancelled and this process was
/// not stopped, no other process holds the lock. A lock with a lease cannot promise more: a process that is stopped for
/// longer than its lease loses the lock, and does not know it when it wakes up. Therefore write through
/// <see cref="LockHandle.Fenced"/>, which refuses such writes. Give <see cref="LockHandle.FencingToken"/> to other
/// systems that you change, so that they can refuse them too.
/// </remarks>
public sealed class LoomLock
{
    private static readonly TimeSpan MaxWaitForOwnLock = TimeSpan.FromSeconds(15);

    private readonly ILoomStore store;
    private readonly Campaign candidacy;

    /// <summary>
    /// Creates the lock with this name. It reads and writes nothing. Do not use both a name such as <c>a</c> and a
    /// longer one such as <c>a/b</c>, because the waiters of the second would also be in the queue of the first.
    /// </summary>
    /// <param name="store">The store. Its member need not be the leader of the cluster.</param>
    /// <param name="name">The name of the lock. The keys of its holder and its waiters start with this name and a
    /// <c>/</c>. Keep your data elsewhere, because any other key there blocks the lock. <see cref="LockHandle.Fenced"/>
    /// refuses to put one, with <see cref="ArgumentException"/>.</param>
    /// <param name="options">The options, which are copied, or null for the defaults.</param>
    public LoomLock(ILoomStore store, string name, LoomLockOptions? options = null)
    {
        candidacy = new Campaign(store, name, options);
        this.store = store;
    }

    /// <summary>The name of the lock.</summary>
    public string Name => candidacy.Name;

    /// <summary>
    /// Waits until the caller holds the lock. Cancelling leaves nothing behind in the queue. If the caller loses its
    /// place while it waits, it queues again, three times in all.
    /// </summary>
    /// <exception cref="LoomException">NoQuorum or another transient error, after retries for about two seconds.
    /// LockWaitAborted, if the place in the queue was lost three times.</exception>
    /// <exception cref="InvalidOperationException">The calling code holds this lock already, and has not released it
    /// within 15 s, or within the lock's time to live if that is shorter.</exception>
    public Task<LockHandle> AcquireAsync(CancellationToken cancellationToken = default) =>
        NoteOwn(WaitWithoutTimeoutAsync(cancellationToken))!;

    /// <summary>
    /// Waits for the lock no longer than <paramref name="timeout"/>. With a timeout of zero, it takes the lock only if
    /// it is free.
    /// </summary>
    /// <returns>The handle, or null if others held the lock for the whole timeout.</returns>
    /// <exception cref="InvalidOperationException">A key that is no claim blocks the lock. The message names
    /// it.</exception>
    public Task<LockHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken = default) =>
        NoteOwn(WaitAsync(timeout, cancellationToken));

    /// <inheritdoc cref="OwnLocks.Note"/>
    internal Task<LockHandle?> NoteOwn(Task<LockHandle?> acquiring)
    {
        OwnLocks.Note(store, Name, acquiring);
        return acquiring;
    }

    /// <summary>
    /// Waits for other holders for ever, but for the caller's own handle only for a while. It cannot refuse that at once,
    /// because the holder may have started this call as a task that it does not await.
    /// </summary>
    private async Task<LockHandle?> WaitWithoutTimeoutAsync(CancellationToken cancellationToken)
    {
        if (OwnLocks.Find(store, Name) is not { } own)
        {
            return await candidacy.RunAsync(default, CancellationToken.None, cancellationToken).ConfigureAwait(false);
        }

        using CancellationTokenSource ends = new(
            candidacy.TimeToLive < MaxWaitForOwnLock ? candidacy.TimeToLive : MaxWaitForOwnLock
        );
        using CancellationTokenRegistration released = own.LostToken.Register(() => ends.CancelAfter(Timeout.Infinite));
        return await candidacy.RunAsync(default, ends.Token, cancellationToken).ConfigureAwait(false)
            ?? throw new InvalidOperationException(
                $"This code waits for the lock '{Name}', which it or its caller holds already. A lock is not reentrant, and the first handle still holds it. Pass that handle down, or dispose of it first. If a separate task really should wait for the holder that started it, pass a timeout, which may be Timeout.InfiniteTimeSpan."
            );
    }

    private async Task<LockHandle?> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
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
