using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// How the transactions of one call get to the store. While no other call of the process has its keys, the call sends
/// them itself. Otherwise it waits in the <see cref="CommitQueue"/> for a slot in a group (X4).
/// </summary>
internal sealed class CommitRoute(QueuedCall call) : IDisposable
{
    /// <summary>From so many losses on, a call waits for all that it reads. Short transactions have won before.</summary>
    private const int LossesBeforeAllReads = 3;

    private readonly CommitQueue queue = CommitQueue.Of(call.Loop.Store);

    // At most one of these three is set.
    private CommitGroup? held;
    private GroupSlot? slot;
    private bool isQueued;

    /// <summary>In a group that may have several calls, what those before this one have written. Otherwise it is null.</summary>
    public EarlierWrites? Earlier => call.Sender is null ? null : slot?.Earlier;

    /// <summary>Returns when the function may run.</summary>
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
    /// Only a run tells on which keys a call meets others. Returns false if the call must wait for them, and then run
    /// again, because what it has read will be stale.
    /// </summary>
    public bool TryAdmit(Commit commit)
    {
        KeyRange[] keys = commit.ContendedKeys(includesAllReads: call.Losses >= LossesBeforeAllReads);
        call.Keys = keys.Length > 0 ? keys : call.Keys;
        if (held is null && slot is null && keys.Length > 0)
        {
            HoldOrQueue();
        }

        return !isQueued;
    }

    /// <summary>The function cannot follow other calls of its group. It is the first of a later one.</summary>
    public void Postpone()
    {
        call.MustBeFirst = true;
        Queue();
        Release();
    }

    public void NoteOutage(LoomException outage) => slot?.Outage = outage;

    /// <summary>Returns the revision of the commit, or null if the transaction was not applied.</summary>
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

    /// <summary>Lets other calls have the keys or the slot.</summary>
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
