using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Decides how the attempts of one <c>CommitAsync</c> call get to the store. While no other transaction of the process
/// has the same keys, the call sends them itself. Otherwise it waits in the <see cref="CommitQueue"/>, and commits in a
/// group with those transactions (rule X4).
/// </summary>
internal sealed class CommitRoute(QueuedCall call) : IDisposable
{
    /// <summary>
    /// After this many conflicts, a transaction waits for the other writers of all keys that it reads, and not only of
    /// those that it also writes. Short transactions have committed before that.
    /// </summary>
    private const int LossesBeforeAllReads = 3;

    private readonly CommitQueue queue = CommitQueue.Of(call.Loop.Store);

    // The state of the call: it holds its keys and sends alone, it has a slot in a group, or it waits for a slot. At
    // most one of these three is set.
    private CommitGroup? held;
    private GroupSlot? slot;
    private bool isQueued;

    /// <summary>
    /// The uncommitted writes of the transactions that come before this one in its commit group. It is null if this
    /// transaction is in no group, or always commits alone.
    /// </summary>
    public EarlierWrites? Earlier => call.Sender is null ? null : slot?.Earlier;

    /// <summary>
    /// Waits until the transaction's function may run, which is when its commit group admits it, or at once if it is
    /// not queued. A transaction whose key is known in advance first reserves that key, or queues for it.
    /// </summary>
    public async ValueTask AwaitRunAsync()
    {
        if (call.Loop.Key is { } key && call.Keys.Length == 0)
        {
            call.Keys = [KeyRange.Single(key)];
            HoldOrQueue();
        }

        if (isQueued)
        {
            slot = await call.AwaitSlotAsync().ConfigureAwait(false);
            isQueued = false;
        }
    }

    /// <summary>
    /// Reserves the keys on which a built transaction may conflict, or queues it behind the other transactions of this
    /// process that have them. Those keys are known only after the transaction's function has run.
    /// </summary>
    /// <returns>False if the call must wait for the keys. Its function must then run again, because what it has read
    /// will be stale.</returns>
    public bool TryAdmit(Commit commit)
    {
        KeyRange[] keys = commit.ContendedKeys(includesAllReads: call.Losses >= LossesBeforeAllReads);
        if (keys.Length > 0)
        {
            call.Keys = keys;
        }

        if (held is null && slot is null && keys.Length > 0)
        {
            HoldOrQueue();
        }

        return !isQueued;
    }

    /// <summary>
    /// Queues the transaction again as the first of a later commit group, because its function cannot run behind the
    /// uncommitted writes of the current group.
    /// </summary>
    public void Postpone()
    {
        call.MustBeFirst = true;
        Queue();
        Release();
    }

    /// <summary>
    /// Tells this transaction's commit group that no server responds, so that the group fails its waiting transactions
    /// too.
    /// </summary>
    public void NoteOutage(LoomException outage) => slot?.Outage = outage;

    /// <summary>
    /// Sends the transaction to the store, alone or in one log entry with the others of its commit group.
    /// </summary>
    /// <returns>The revision of the commit, or null if the transaction was not applied.</returns>
    public async ValueTask<Revision?> SendAsync(Transaction transaction, long revisionRead)
    {
        if (slot is not { } own)
        {
            return await SendAloneAsync(transaction).ConfigureAwait(false);
        }

        if (!own.TryFill(transaction, revisionRead))
        {
            Postpone();
            return null;
        }

        slot = null;
        TransactionResult? result = await own.AwaitOutcomeAsync().ConfigureAwait(false);
        isQueued = result is null;
        return result?.Revision;
    }

    /// <summary>
    /// Frees the keys that this transaction has reserved, or its place in a commit group, so that other transactions
    /// can go on.
    /// </summary>
    public void Release()
    {
        GroupSlot? skipped = slot;
        slot = null;
        skipped?.Skip();
        if (held is not null)
        {
            queue.Release(held);
            held = null;
        }
    }

    public void Dispose()
    {
        if (call.Number != 0)
        {
            queue.Leave(call);
        }

        Release();
    }

    private async ValueTask<Revision?> SendAloneAsync(Transaction transaction)
    {
        TransactionResult result = await call.Loop.SendAsync(transaction, call.Token).ConfigureAwait(false);
        if (result.Succeeded)
        {
            return result.Revision;
        }

        call.Losses++;
        if (call.Keys.Length > 0)
        {
            Queue();
        }

        Release();
        return null;
    }

    private void HoldOrQueue()
    {
        held = queue.TryHold(call.Keys);
        if (held is null)
        {
            Queue();
        }
    }

    private void Queue()
    {
        queue.Enqueue(call);
        isQueued = true;
    }
}
