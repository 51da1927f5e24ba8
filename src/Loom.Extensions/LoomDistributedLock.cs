using Medallion.Threading;

#pragma warning disable RS0030 // IDistributedLock has synchronous members, and only those block.
namespace Loom.Extensions;

/// <summary>
/// Adapts a <see cref="LoomLock"/> to the interface of the DistributedLock library. Waiters get the lock in the order
/// in which they asked. It is not re-entrant. This class is thread-safe.
/// </summary>
/// <remarks>A timeout limits the wait for other holders. It is from zero to 24 days, or
/// <see cref="Timeout.InfiniteTimeSpan"/>. If the cluster cannot be reached, a call throws <see cref="LoomException"/>,
/// and does not report the lock as held.</remarks>
public sealed class LoomDistributedLock : IDistributedLock
{
    private readonly LoomLock inner;

    internal LoomDistributedLock(string name, LoomLock inner)
    {
        Name = name;
        this.inner = inner;
    }

    /// <summary>
    /// The name of the lock, as it was passed to <see cref="LoomDistributedLockProvider.CreateLock"/>.
    /// </summary>
    public string Name { get; }

    /// <summary>Acquires the lock, or returns null when the timeout has passed. By default it does not wait.</summary>
    public ValueTask<LoomDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    ) => HandleOfAsync<LoomDistributedLockHandle>(Start(timeout, cancellationToken));

    /// <summary>Acquires the lock. By default it waits until the lock is free or the caller cancels.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. The caller is no longer among the
    /// waiters.</exception>
    public ValueTask<LoomDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    ) => RequireAsync<LoomDistributedLockHandle>(Start(timeout, cancellationToken), timeout);

    /// <summary>
    /// Acquires the lock, or returns null when the timeout has passed. It is the blocking form of
    /// <see cref="TryAcquireAsync"/>.
    /// </summary>
    public LoomDistributedLockHandle? TryAcquire(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    ) => TryAcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    /// <summary>Acquires the lock. It is the blocking form of <see cref="AcquireAsync"/>.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. The caller is no longer among the
    /// waiters.</exception>
    public LoomDistributedLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => TryAcquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle IDistributedLock.Acquire(
        TimeSpan? timeout,
        CancellationToken cancellationToken
    ) => Acquire(timeout, cancellationToken);

    ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => HandleOfAsync<IDistributedSynchronizationHandle>(Start(timeout, cancellationToken));

    ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout,
        CancellationToken cancellationToken
    ) => RequireAsync<IDistributedSynchronizationHandle>(Start(timeout, cancellationToken), timeout);

    private static async ValueTask<THandle?> HandleOfAsync<THandle>(Task<LockHandle?> acquiring)
        where THandle : class =>
        await acquiring.ConfigureAwait(false) is { } hold ? new LoomDistributedLockHandle(hold) as THandle : null;

    private async ValueTask<THandle> RequireAsync<THandle>(Task<LockHandle?> acquiring, TimeSpan? timeout)
        where THandle : class =>
        await HandleOfAsync<THandle>(acquiring).ConfigureAwait(false)
        ?? throw new TimeoutException(
            $"The lock '{Name}' was held by another caller for all of {timeout}. Try again, or wait longer."
        );

    /// <summary>
    /// Starts to take the lock on the thread pool, because a caller that blocks may have the only thread of its
    /// synchronization context. The methods that call this are not async, so that the lock knows their caller as its holder.
    /// </summary>
    private Task<LockHandle?> Start(TimeSpan? timeout, CancellationToken cancellationToken) =>
        inner.NoteOwn(Task.Run(() => WaitAsync(timeout, cancellationToken), CancellationToken.None));

    private async Task<LockHandle?> WaitAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (timeout is not { } limit)
        {
            return await inner.AcquireAsync(cancellationToken).ConfigureAwait(false);
        }

        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, TimeSpan.FromMilliseconds(int.MaxValue), nameof(timeout));
        return await inner.TryAcquireAsync(limit, cancellationToken).ConfigureAwait(false);
    }
}
