using System.Text;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Core.Locks;

/// <summary>
/// Acquires a lock or wins an election: it grants a lease, puts a claim into the lock's queue, and waits until that
/// claim is the first.
/// </summary>
/// <remarks>
/// However the attempt ends without the lock, it leaves nothing behind. If the cluster cannot be reached, the claim
/// stays only for the rest of its lease's time.
/// </remarks>
internal sealed class Campaign
{
    /// <summary>
    /// How often one call enters a lock's queue at most, if it loses its place each time while it waits.
    /// </summary>
    private const int MaxClaims = 3;

    private readonly ILoomStore store;
    private readonly LoomLockOptions options;
    private readonly ILogger log;

    /// <summary>
    /// Prepares to acquire a lock or to win an election. It checks the name and the options, and writes nothing yet.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="name">The name of the lock or the election.</param>
    /// <param name="options">The options, which are copied, or null for the defaults.</param>
    public Campaign(ILoomStore store, string name, LoomLockOptions? options)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (options is not { IsLoomsOwn: true } && (name + "/").StartsWith(Backlog.Prefix, StringComparison.Ordinal))
        {
            // A fence on such a key may use the reserve of the quota.
            throw new ArgumentException(
                $"The keys under '{Backlog.Prefix}' are reserved for Loom's own packages. Give the lock or election another name.",
                nameof(name)
            );
        }

        if (SynchronizationContext.Current is IReplayedCode)
        {
            throw new InvalidOperationException(
                $"A workflow cannot hold the lock '{name}' outside of a step, because a wait would never release it. Nothing was written. Take it inside one step, or give the job an OrderKey."
            );
        }

        this.store = store;
        this.options = options?.Copy() ?? new LoomLockOptions();
        this.options.Check();
        log = (this.options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Loom.Store.Lock");
        Name = name;
        Line = new LockQueue(store, Encoding.UTF8.GetBytes(name)) { Waiting = this.options.Waiting };
    }

    public string Name { get; }

    public LockQueue Line { get; }

    public TimeSpan TimeToLive => options.TimeToLive;

    /// <summary>Waits until the caller holds the lock.</summary>
    /// <returns>The hold, or null if <paramref name="timeout"/> was cancelled first.</returns>
    public async ValueTask<LockHandle?> RunAsync(
        ReadOnlyMemory<byte> value,
        CancellationToken timeout,
        CancellationToken cancellationToken
    )
    {
        // A lock is no data that a rollback should undo, so it may be taken inside a TransactionScope.
        TransactionReads.ThrowIfInFunction(store);
        TransactionReads.Enter(null);
        for (int tries = 1; ; tries++)
        {
            RenewedLease lease = await RenewedLease
                .GrantAsync(
                    store,
                    options.TimeToLive,
                    options.TimeProvider ?? store.Time,
                    cancellationToken,
                    options.RenewalsPerLife
                )
                .ConfigureAwait(false);
            LockHandle? hold = null;
            try
            {
                hold = await WaitAsync(lease, value, timeout, cancellationToken).ConfigureAwait(false);
                return hold;
            }
            catch (LoomException exception)
                when (exception.Code is LoomErrorCode.LockWaitAborted or LoomErrorCode.LeaseNotFound
                    && tries < MaxClaims
                )
            {
                log.LogWarning(
                    StoreEvents.PlaceInQueueLost,
                    "The claim to {Name} was lost while it waited ({Why}), and begins again at the end of the line.",
                    Name,
                    lease.Reason ?? exception.Message
                );
            }
            catch (OperationCanceledException)
                when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                return null;
            }
            finally
            {
                if (hold is null)
                {
                    await lease.DisposeAsync().ConfigureAwait(false);
                }
            }
        }
    }

    private async ValueTask<LockHandle> WaitAsync(
        RenewedLease lease,
        ReadOnlyMemory<byte> value,
        CancellationToken timeout,
        CancellationToken cancellationToken
    )
    {
        using CancellationTokenSource lives = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken,
            lease.Lost
        );
        using CancellationTokenSource waits = CancellationTokenSource.CreateLinkedTokenSource(lives.Token, timeout);
        try
        {
            LockEntry claim = await Retries
                .RunAsync(() => Line.EnterAsync(lease.Id, value, lives.Token), lives.Token)
                .ConfigureAwait(false);
            Revision at = await Line.TryWaitAsync(claim, waits.Token, lives.Token).ConfigureAwait(false);
            StoreInfo info = await store.GetInfoAsync(lives.Token).ConfigureAwait(false);
            return lease.Lives
                ? new LockHandle(store, Name, lease, claim, info.Epoch, at, log)
                : throw FenceErrors.LockWaitAborted(claim.Key);
        }
        catch (OperationCanceledException exception)
        {
            if (!lease.Lost.IsCancellationRequested && await Line.ObstacleAsync().ConfigureAwait(false) is { } obstacle)
            {
                string why = FenceErrors.InQueue(obstacle.Key) + " Delete it, or choose another name.";
                throw cancellationToken.IsCancellationRequested
                    ? new OperationCanceledException(why, exception, cancellationToken)
                    : new InvalidOperationException(why);
            }

            cancellationToken.ThrowIfCancellationRequested();
            throw lease.Lost.IsCancellationRequested
                ? FenceErrors.LockWaitAborted(Line.KeyOf(lease.Id))
                : new OperationCanceledException("The wait has timed out.", exception, timeout);
        }
    }
}
