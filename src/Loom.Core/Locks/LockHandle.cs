using System.Text;
using Loom.Core.Diagnostics;
using Loom.Core.Locks;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// A lock that is held, or an election that was won, until it is disposed of or lost. Its lease renews itself. Write
/// through <see cref="Fenced"/>, so that a holder that has lost the lock without knowing it cannot write. Safe from any
/// thread.
/// </summary>
public sealed class LockHandle : IAsyncDisposable
{
    private static readonly TimeSpan WatchPause = TimeSpan.FromMilliseconds(100);

    private readonly ILoomStore store;
    private readonly RenewedLease lease;
    private readonly LockEntry claim;
    private readonly ILogger log;
    private readonly CancellationTokenSource stop = new();
    private readonly Task watching;
    private int disposed;

    internal LockHandle(
        ILoomStore store,
        string name,
        RenewedLease lease,
        LockEntry claim,
        long epoch,
        Revision since,
        ILogger log
    )
    {
        this.store = store;
        this.lease = lease;
        this.claim = claim;
        this.log = log;
        Name = name;
        WonAt = since;
        FencingToken = new FencingToken(epoch, claim.CreateRevision, claim.Key);
        Fenced = new FencedStore(store, FencingToken, isEpochChecked: true, lost: OnRefused)
        {
            Queue = Encoding.UTF8.GetBytes(name + "/"),
        };
        watching = WatchAsync(since, stop.Token);
    }

    /// <summary>The name of the lock or election.</summary>
    public string Name { get; }

    /// <summary>The fencing token: greater than that of every earlier holder of the name.</summary>
    public FencingToken FencingToken { get; }

    /// <summary>
    /// The lease that keeps the lock. A key that you put with it is deleted when the lock is released or lost.
    /// </summary>
    public LeaseId Lease => new LeaseId(lease.Id);

    /// <summary>
    /// The store for writes that must happen only under this lock. They throw <see cref="FenceLostException"/> once it
    /// is lost.
    /// </summary>
    public FencedStore Fenced { get; }

    /// <summary>
    /// A token that is cancelled when the lock is lost, and when this handle is disposed of. The lock is lost if its
    /// lease has ended, its key was deleted, or the last confirmed renewal was sent so long ago that the lease may have
    /// ended.
    /// </summary>
    /// <remarks>
    /// The token is cancelled before another holder can have started, unless this process or machine was paused
    /// meanwhile. <see cref="Fenced"/> protects against that case.
    /// </remarks>
    public CancellationToken LostToken => lease.Lost;

    /// <summary>
    /// Whether the lock is still held, as far as this process knows. Only a fenced write can be sure.
    /// </summary>
    public bool IsHeld => lease.Lives;

    /// <summary>
    /// The revision at which this holder saw that it had the lock, because its key was the first in the lock's queue.
    /// </summary>
    internal Revision WonAt { get; }

    /// <summary>The lease of the lock, which tells how old its last confirmed renewal is.</summary>
    internal RenewedLease RenewedLease => lease;

    /// <summary>
    /// Why the lock was lost, as a sentence for a log. It is null while the lock is held, and after a normal release.
    /// </summary>
    public string? LostReason => lease.Reason;

    /// <summary>
    /// Replaces the value that this holder publishes, such as the address of an elected leader. etcd calls this
    /// Proclaim.
    /// </summary>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public Task<Revision> SetValueAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Fenced.PutAsync(claim.Key, value, new LeaseId(claim.Lease), cancellationToken);

    /// <summary>
    /// Releases the lock: its key is deleted, and the next waiter gets the lock at once. Cancels
    /// <see cref="LostToken"/> first. If the cluster cannot be reached, it returns within 3 s. The key is then deleted
    /// when the cluster responds again, or when the lease has expired. Never throws.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0)
        {
            return;
        }

        await stop.CancelAsync().ConfigureAwait(false);
        await watching.ConfigureAwait(false);
        await lease.DisposeAsync().ConfigureAwait(false);
        stop.Dispose();
    }

    /// <summary>
    /// Watches the holder's key, and reports the lock as lost when that key is deleted. The renewals of its lease alone
    /// would not be enough: a client may delete the key while its lease lives, and this member may learn of the lease's
    /// end before the next renewal.
    /// </summary>
    private async Task WatchAsync(Revision since, CancellationToken stopped)
    {
        try
        {
            while (await LockQueue.DeletionAsync(store, claim.Key, since, stopped).ConfigureAwait(false) is not null)
            {
                // The watch has missed events, so read whether the key is still there.
                await Task.Delay(WatchPause, stopped).ConfigureAwait(false);
                RangeResult range = await store
                    .RangeAsync(
                        new RangeQuery(KeyRange.Single(claim.Key)) { KeysOnly = true },
                        ReadConsistency.Local,
                        stopped
                    )
                    .ConfigureAwait(false);
                if (range.KeyValues is not [KeyValue pair] || pair.CreateRevision != claim.CreateRevision)
                {
                    break;
                }

                since = range.Revision;
            }

            await LoseAsync("its key was deleted").ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            await LoseAsync("this member cannot follow it any more: " + exception.Message).ConfigureAwait(false);
        }
        catch (OperationCanceledException) { }
    }

    private async ValueTask LoseAsync(string why)
    {
        log.LogWarning(StoreEvents.LockLost, "The hold of {Name} ({Token}) is lost: {Why}.", Name, FencingToken, why);
        await lease.LoseAsync(why).ConfigureAwait(false);
    }

    private void OnRefused()
    {
        // This runs on the caller's thread, and the caller has its exception. So it does not wait for the callbacks of
        // Lost.
        _ = lease.LoseAsync("a write under it was refused").AsTask();
    }
}
