using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// Decides how the transactions of one call get to the store. While no other call of the process has its keys, the call
/// sends them itself. Otherwise it waits in the <see cref="CommitQueue"/> for a slot in a group (rule X4).
/// </summary>
internal sealed class CommitRoute(QueuedCall call) : IDisposable
{
    /// <summary>
    /// After this many conflicts, a call queues for all keys that it reads, and not only for those that it also writes.
    /// Short transactions have won before that.
    /// </summary>
    private const int LossesBeforeAllReads = 3;

    private readonly CommitQueue queue = CommitQueue.Of(call.Loop.Store);

    // The state of the call: it holds its keys and sends alone, it has a slot in a group, or it waits for a slot. At
    // most one of these three is set.
    private CommitGroup? held;
    private GroupSlot? slot;
    private bool isQueued;

    /// <summary>
    /// What the earlier calls of this call's group have written. It is null if the call has no slot, or always commits
    /// alone.
    /// </summary>
    public EarlierWrites? Earlier => call.Sender is null ? null : slot?.Earlier;

    /// <summary>
    /// Waits until the function may run. A call whose key is known in advance takes that key, or queues for it, before
    /// its first run.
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
    /// Takes the keys of a finished run, or queues for them. Only a run shows on which keys a call meets other calls.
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
    /// Queues the call again as the first of a later group, because its function cannot run behind the other calls of
    /// this one.
    /// </summary>
    public void Postpone()
    {
        call.MustBeFirst = true;
        Queue();
        Release();
    }

    /// <summary>Tells the group that no server responds, so that it fails its waiting calls too.</summary>
    public void NoteOutage(LoomException outage) => slot?.Outage = outage;

    /// <summary>Sends the transaction, alone or with its group.</summary>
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

    /// <summary>Gives up the keys or the slot that this call has, so that other calls can go on.</summary>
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
