using Loom.Core.Locks;
using Loom.Core.Transactions;

namespace Loom;

/// <summary>
/// Writes that succeed only while a lock is held. A process that was paused or cut off may have lost its lock without
/// knowing it. So each write carries the condition that the holder's key still exists, and the cluster checks that in
/// the step in which it applies the write. Get one from <see cref="LockHandle.Fenced"/>. It is safe from any thread.
/// </summary>
/// <remarks>
/// A write that the fence refuses throws <see cref="FenceLostException"/>, and is not applied. If the lock is held and
/// only a transaction's own conditions fail, there is no exception: <see cref="TransactionResult.Succeeded"/> is false,
/// as without a fence. The fence also covers nested transactions.
/// </remarks>
public sealed class FencedStore : ILoomKeys
{
    private readonly ILoomStore store;
    private readonly Fence fence;
    private readonly Action? lost;

    // A token from another process may be from before a restore, so the first write checks its epoch.
    private volatile bool isEpochChecked;

    /// <summary>
    /// Creates a store whose writes are fenced by a token. The token may come from another process, so a holder can let
    /// others work under its lock.
    /// </summary>
    public FencedStore(ILoomStore store, FencingToken token)
        : this(store, token, isEpochChecked: false, lost: null) { }

    internal FencedStore(ILoomStore store, FencingToken token, bool isEpochChecked, Action? lost)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(token);
        this.store = store;
        this.lost = lost;
        this.isEpochChecked = isEpochChecked;
        fence = new Fence(token);
    }

    /// <summary>The token that each write is checked against.</summary>
    public FencingToken Token => fence.Token;

    ILoomStore ILoomKeys.Unfenced => store;

    /// <summary>
    /// The prefix of the keys of the lock's holder and waiters. A put under it is refused, because it would block the
    /// lock. It is empty if it is not known, or the fence belongs to no lock.
    /// </summary>
    internal ReadOnlyMemory<byte> Queue { get; init; }

    /// <inheritdoc/>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public async Task<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId lease = default,
        CancellationToken cancellationToken = default
    ) =>
        (
            await PutAsync(new PutOperation(key, value) { Lease = lease }, cancellationToken).ConfigureAwait(false)
        ).Revision;

    /// <inheritdoc/>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public async Task<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(put);
        TransactionResult result = await WriteAsync(put, cancellationToken).ConfigureAwait(false);
        return result.Results is [PutResult response]
            ? response
            : new PutResult { Revision = result.Revision, WasConfirmedByRetry = true };
    }

    /// <summary>
    /// Deletes a key or a range. If the result was confirmed by a retry
    /// (<see cref="DeleteResult.WasConfirmedByRetry"/>), the number of deleted keys is not known, and is reported as 0.
    /// </summary>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public async Task<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(delete);
        TransactionResult result = await WriteAsync(delete, cancellationToken).ConfigureAwait(false);
        return result.Results is [DeleteResult response]
            ? response
            : new DeleteResult
            {
                Revision = result.Revision,
                DeletedCount = 0,
                WasConfirmedByRetry = true,
            };
    }

    /// <inheritdoc/>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        DeleteAsync(new DeleteOperation(range), cancellationToken);

    /// <summary>
    /// Runs a transaction under the fence. A transaction that only reads takes no log entry, and checks the fence with
    /// the given consistency, which is linearizable by default.
    /// </summary>
    /// <exception cref="FenceLostException">The lock is lost. Nothing was applied.</exception>
    public async Task<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(transaction);
        RequireOutsideQueue(new NestedOperation(transaction));
        if (!transaction.IsReadOnly)
        {
            ThrowIfInTransaction();
        }

        Transaction fenced = fence.Around(transaction);
        TransactionResult result = await SendAsync(fenced, readOnlyConsistency, cancellationToken)
            .ConfigureAwait(false);
        if (result is { Succeeded: false, WasConfirmedByRetry: true })
        {
            return await SettleAsync(transaction, result, cancellationToken).ConfigureAwait(false);
        }

        return fence.Validate(transaction, result) ?? throw Lost();
    }

    /// <summary>Reads a key. The fence guards writes only, so a former holder still reads.</summary>
    public ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => store.GetAsync(key, consistency, cancellationToken);

    /// <summary>Reads a range. The fence guards writes only, so a former holder still reads.</summary>
    public ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => store.RangeAsync(query, consistency, cancellationToken);

    private async ValueTask<TransactionResult> WriteAsync(Operation operation, CancellationToken cancellationToken)
    {
        RequireOutsideQueue(operation);
        ThrowIfInTransaction();
        TransactionResult result = await SendAsync(
                new Transaction([fence.Stands], [operation], []),
                null,
                cancellationToken
            )
            .ConfigureAwait(false);
        return result.Succeeded ? result : throw Lost();
    }

    /// <summary>
    /// Finds out whether a fenced transaction has failed because the lock was lost or because of the caller's own
    /// condition, after a retry has lost the results of the failure branch (rule P2). It reads the holder's key: one
    /// that exists now existed then, because a create revision never comes back.
    /// </summary>
    private async ValueTask<TransactionResult> SettleAsync(
        Transaction transaction,
        TransactionResult result,
        CancellationToken cancellationToken
    )
    {
        KeyValue? claim;
        try
        {
            claim = await store
                .GetAsync(fence.Token.Key, ReadConsistency.Linearizable, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is LoomException or ObjectDisposedException && Fence.Writes(transaction.Failure))
        {
            // The error of the read says "not applied", but the failure branch may have written.
            throw FenceErrors.BranchUnread(fence.Token, exception);
        }

        if (claim?.CreateRevision == fence.Token.Revision)
        {
            return result;
        }

        throw Fence.Writes(transaction.Failure) ? FenceErrors.BranchUnknown(fence.Token) : Lost();
    }

    /// <summary>
    /// Sends a fenced transaction, unless the cluster was restored since the lock was taken. A restore may keep the
    /// holder's key, which then still exists but means nothing (rule H2).
    /// </summary>
    private async ValueTask<TransactionResult> SendAsync(
        Transaction fenced,
        ReadConsistency? consistency,
        CancellationToken cancellationToken
    )
    {
        if (!isEpochChecked)
        {
            await RequireEpochAsync(cancellationToken).ConfigureAwait(false);
            isEpochChecked = true;
        }

        return await store.TransactAsync(fenced, consistency, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Throws if the epoch of the fencing token, which grows with each restore of the cluster, is not that of the store.
    /// A read barrier comes first, because a member without data does not know its epoch yet.
    /// </summary>
    private async ValueTask RequireEpochAsync(CancellationToken cancellationToken)
    {
        await store.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);
        long epoch = (await store.GetInfoAsync(cancellationToken).ConfigureAwait(false)).Epoch;
        if (epoch != fence.Token.Epoch)
        {
            throw FenceErrors.OtherEpoch(fence.Token, epoch);
        }
    }

    /// <summary>Throws if an operation puts a key other than the holder's own into the lock's queue.</summary>
    private void RequireOutsideQueue(Operation operation)
    {
        if (!Queue.IsEmpty && operation is NestedOperation { Transaction: var nested })
        {
            foreach (Operation inner in nested.Success.Concat(nested.Failure))
            {
                RequireOutsideQueue(inner);
            }
        }
        else if (
            !Queue.IsEmpty
            && operation is PutOperation { Key: var key }
            && key.Span.StartsWith(Queue.Span)
            && !key.Span.SequenceEqual(Token.Key.Span)
        )
        {
            throw new ArgumentException(FenceErrors.InQueue(key) + " Nothing was applied. Choose another key.");
        }
    }

    /// <summary>
    /// Throws if the caller is a transaction's function. The store checks this too, but the first fenced write checks
    /// the epoch before, and may reach the store only after the function has returned.
    /// </summary>
    private void ThrowIfInTransaction() => TransactionReads.ThrowIfInside(store);

    private FenceLostException Lost()
    {
        lost?.Invoke();
        return FenceErrors.FenceLost(fence.Token);
    }
}
