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
    public async ValueTask<LoomDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromMilliseconds(int.MaxValue));
        if (timeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        }

        cancellationToken.ThrowIfCancellationRequested();
        LockHandle? hold =
            timeout == Timeout.InfiniteTimeSpan
                ? await inner.AcquireAsync(cancellationToken).ConfigureAwait(false)
                : await inner.TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);
        return hold is null ? null : new LoomDistributedLockHandle(hold);
    }

    /// <summary>Acquires the lock. By default it waits until the lock is free or the caller cancels.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. The caller is no longer among the
    /// waiters.</exception>
    public async ValueTask<LoomDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    ) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
        ?? throw new TimeoutException(
            $"The lock '{Name}' was held by another caller for all of {timeout}. Try again, or wait longer."
        );

    /// <summary>
    /// Acquires the lock, or returns null when the timeout has passed. It is the blocking form of
    /// <see cref="TryAcquireAsync"/>.
    /// </summary>
    public LoomDistributedLockHandle? TryAcquire(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    ) => Block(() => TryAcquireAsync(timeout, cancellationToken));

    /// <summary>Acquires the lock. It is the blocking form of <see cref="AcquireAsync"/>.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. The caller is no longer among the
    /// waiters.</exception>
    public LoomDistributedLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Block(() => AcquireAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => TryAcquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle IDistributedLock.Acquire(
        TimeSpan? timeout,
        CancellationToken cancellationToken
    ) => Acquire(timeout, cancellationToken);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => await TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout,
        CancellationToken cancellationToken
    ) => await AcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    // The call runs on the thread pool, because the blocked thread may be the only one of its synchronization context.
    private static T Block<T>(Func<ValueTask<T>> call) => Task.Run(() => call().AsTask()).GetAwaiter().GetResult();
}
