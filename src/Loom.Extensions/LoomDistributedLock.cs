using Medallion.Threading;

#pragma warning disable RS0030 // IDistributedLock has synchronous members, and only those block.
namespace Loom.Extensions;

/// <summary>
/// A <see cref="LoomLock"/> as DistributedLock's interface. Waiters get it in the order in which they asked. It is not
/// re-entrant. Safe from any thread.
/// </summary>
/// <remarks>
/// A timeout limits the wait for other holders: zero or more, up to 24 days, or <see cref="Timeout.InfiniteTimeSpan"/>. A
/// cluster that cannot be reached is not a lock that is held: the call throws <see cref="LoomException"/> then.
/// </remarks>
public sealed class LoomDistributedLock : IDistributedLock
{
    private readonly LoomLock inner;

    internal LoomDistributedLock(string name, LoomLock inner) => (Name, this.inner) = (name, inner);

    /// <summary>The name, as the caller wrote it.</summary>
    public string Name { get; }

    /// <summary>Gets the lock, or returns null when the timeout has passed. By default it does not wait.</summary>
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

    /// <summary>Gets the lock. By default it waits until the caller cancels.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. No claim is left.</exception>
    public async ValueTask<LoomDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    ) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
        ?? throw new TimeoutException(
            $"The lock '{Name}' was held by another caller for all of {timeout}. Try again, or wait longer."
        );

    /// <summary>As <see cref="TryAcquireAsync"/>, and blocks the thread.</summary>
    public LoomDistributedLockHandle? TryAcquire(
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default
    ) => Block(() => TryAcquireAsync(timeout, cancellationToken));

    /// <summary>As <see cref="AcquireAsync"/>, and blocks the thread.</summary>
    /// <exception cref="TimeoutException">The timeout has passed. No claim is left.</exception>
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

    // On the thread pool: the blocked thread may be the only one of its synchronization context.
    private static T Block<T>(Func<ValueTask<T>> call) => Task.Run(() => call().AsTask()).GetAwaiter().GetResult();
}
