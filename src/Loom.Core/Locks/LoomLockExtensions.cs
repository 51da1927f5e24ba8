namespace Loom;

/// <summary>The short way to a lock. <see cref="LoomLock"/> has the options, and a wait with a timeout.</summary>
public static class LoomLockExtensions
{
    /// <summary>
    /// Waits until this process holds the lock of a name. Dispose of the result to release it. Write through its
    /// <see cref="LockHandle.Fenced"/>, which refuses a write after the lock was lost.
    /// </summary>
    /// <inheritdoc cref="LoomLock.AcquireAsync"/>
    public static ValueTask<LockHandle> LockAsync(
        this ILoomStore store,
        string name,
        CancellationToken cancellationToken = default
    ) => new LoomLock(store, name).AcquireAsync(cancellationToken);
}
