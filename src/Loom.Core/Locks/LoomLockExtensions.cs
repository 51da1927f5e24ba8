namespace Loom;

/// <summary>The short way to a distributed lock. For options, use <see cref="LoomLock"/>.</summary>
public static class LoomLockExtensions
{
    /// <summary>
    /// Waits until this caller holds a distributed lock, which one caller in the whole fleet holds at a time.
    /// </summary>
    /// <remarks>
    /// Dispose of the handle to release the lock. A process that pauses for long loses its lock without knowing it, so
    /// write through <see cref="LockHandle.Fenced"/>, which refuses such a write. The lock is not reentrant.
    /// </remarks>
    /// <param name="store">The store.</param>
    /// <param name="name">The name of the lock. Its keys begin with this name and a slash, so keep your data
    /// elsewhere.</param>
    /// <param name="cancellationToken">Stops the waiting, and leaves the queue of the lock.</param>
    /// <example>
    /// <code>
    /// await using LockHandle held = await store.LockAsync("locks/billing");
    /// await held.Fenced.PutAsync("billing/last-run", store.Time.GetUtcNow());
    /// </code>
    /// </example>
    public static Task<LockHandle> LockAsync(
        this ILoomStore store,
        string name,
        CancellationToken cancellationToken = default
    ) => new LoomLock(store, name).AcquireAsync(cancellationToken);

    /// <summary>
    /// Waits until this caller holds a distributed lock, and gives up if others hold it for too long.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="name">The name of the lock. Its keys begin with this name and a slash, so keep your data
    /// elsewhere.</param>
    /// <param name="timeout">How long to wait for other holders. It does not limit how long you hold the lock.</param>
    /// <param name="cancellationToken">Stops the waiting, and leaves the queue of the lock.</param>
    /// <exception cref="TimeoutException">Others held the lock for the whole timeout.</exception>
    /// <inheritdoc cref="LockAsync(ILoomStore, string, CancellationToken)" path="/remarks"/>
    public static Task<LockHandle> LockAsync(
        this ILoomStore store,
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    ) => RequireAsync(store.TryLockAsync(name, timeout, cancellationToken), name, timeout);

    /// <summary>Takes a distributed lock if it becomes free within a timeout.</summary>
    /// <returns>The handle, or null if others held the lock for the whole timeout. Check it before you do the
    /// work.</returns>
    /// <inheritdoc cref="LockAsync(ILoomStore, string, TimeSpan, CancellationToken)" path="/param|/remarks"/>
    public static Task<LockHandle?> TryLockAsync(
        this ILoomStore store,
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    ) => new LoomLock(store, name).TryAcquireAsync(timeout, cancellationToken);

    /// <summary>Takes a distributed lock if it is free now, and does not wait for other holders.</summary>
    /// <returns>The handle, or null if another caller holds the lock. Check it before you do the work.</returns>
    public static Task<LockHandle?> TryLockAsync(
        this ILoomStore store,
        string name,
        CancellationToken cancellationToken = default
    ) => store.TryLockAsync(name, TimeSpan.Zero, cancellationToken);

    private static async Task<LockHandle> RequireAsync(Task<LockHandle?> acquiring, string name, TimeSpan timeout) =>
        await acquiring.ConfigureAwait(false)
        ?? throw new TimeoutException(
            $"Others held the lock '{name}' for the whole timeout of {timeout}. This caller does not hold it."
        );
}
