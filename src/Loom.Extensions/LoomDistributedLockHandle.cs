using Medallion.Threading;

#pragma warning disable RS0030 // IDisposable has synchronous members, and only those block.
namespace Loom.Extensions;

/// <summary>
/// A lock that is held. Its lease is renewed until the handle is disposed of, however long that takes. A process that
/// was paused may have lost the lock without knowing it. To be safe from that, write through <see cref="Fenced"/>, and
/// give <see cref="FencingToken"/> to other systems.
/// </summary>
public sealed class LoomDistributedLockHandle : IDistributedSynchronizationHandle
{
    private readonly LockHandle hold;

    // LockHandle.LostToken is not handed out, because a release cancels it too, and to DistributedLock's users a
    // release is not a loss. This source has no timer and is not disposed of, so that its tokens stay usable.
    private readonly CancellationTokenSource lost = new();
    private readonly CancellationTokenRegistration passesOn;
    private volatile bool disposed;

    internal LoomDistributedLockHandle(LockHandle hold)
    {
        this.hold = hold;
        passesOn = hold.LostToken.Register(lost.Cancel);
    }

    /// <summary>
    /// Cancelled when the lock is lost, as <see cref="LockHandle.LostToken"/> is. A release does not cancel it.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The lock was released.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            return lost.Token;
        }
    }

    /// <summary>The fencing token: greater than that of every earlier holder of this lock.</summary>
    public FencingToken FencingToken => hold.FencingToken;

    /// <summary>
    /// A view of the store whose writes fail with <see cref="FenceLostException"/> once the lock is lost or released.
    /// </summary>
    public FencedStore Fenced => hold.Fenced;

    /// <summary>
    /// Releases the lock. If the cluster cannot be reached, the lock ends with its lease. Never throws.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        disposed = true;
        passesOn.Unregister();
        return hold.DisposeAsync();
    }

    /// <summary>Releases the lock. It is the blocking form of <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();
}
