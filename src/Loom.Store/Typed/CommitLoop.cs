using Loom.Store.Transactions;

namespace Loom.Store.Typed;

/// <summary>
/// Runs the function of a transaction and sends what it has built, until no other writer comes between the two (X3).
/// The function is an Action, or a Func that returns a Task or a ValueTask.
/// </summary>
internal static class CommitLoop
{
    public static ValueTask<TransactionResult> RunAsync(Writer writer, Delegate function, CancellationToken ct) =>
        RunAsync(writer.Store, writer.Fence is { } fence ? fence.TransactAsync : null, function, ct);

    /// <param name="store">What the function reads.</param>
    /// <param name="send">Adds to each transaction and sends it, as a fence or a job does. Null: the store takes it.</param>
    /// <param name="function">Builds the transaction.</param>
    /// <param name="ct">Stops the waiting, not a write that was sent.</param>
    public static async ValueTask<TransactionResult> RunAsync(
        ILoomStore store,
        Func<Transaction, CancellationToken, ValueTask<TransactionResult>>? send,
        Delegate function,
        CancellationToken ct
    )
    {
        ArgumentNullException.ThrowIfNull(function);
        using Attempts attempts = new(store, Attempts.DefaultTimeout, ct);
        bool hasTurns = false;
        while (true)
        {
            TransactionReads reads = new(store, ct);
            if (await TryBuildAsync(reads, function, attempts, ct).ConfigureAwait(false) is not { } commit)
            {
                continue;
            }

            // Reads of one revision that is newer than the call need no check. So a reader wins against any writer.
            if (commit.IsEmpty && attempts.IsFresh && send is null && reads.Revision != 0)
            {
                return new TransactionResult { Revision = new Revision(reads.Revision), Succeeded = true };
            }

            // Only a run tells which keys to queue for. After a wait, what it has read is stale.
            if (!hasTurns)
            {
                hasTurns = true;
                if (await QueueAsync(store, commit, attempts, ct).ConfigureAwait(false))
                {
                    continue;
                }
            }

            Transaction transaction = commit.ToTransaction();
            try
            {
                TransactionResult result = send is null
                    ? await store.TransactAsync(transaction, null, ct).ConfigureAwait(false)
                    : await send(transaction, ct).ConfigureAwait(false);
                if (commit.ResultOf(result) is { } own)
                {
                    return own;
                }
            }
            catch (LoomException refusal)
            {
                if (!await commit.IsConflictAsync(refusal, store, ct).ConfigureAwait(false))
                {
                    throw;
                }
            }

            // A read by a lease has waited only for its own keys, and the next run may read others (G7).
            if (transaction.IsReadOnly && !attempts.IsFresh)
            {
                await attempts.RefreshAsync().ConfigureAwait(false);
            }

            // A write's response came when this replica had applied it, and so all that was acknowledged before.
            attempts.IsFresh = true;
            await attempts.LoseAsync(commit.Subject).ConfigureAwait(false);
        }
    }

    /// <summary>Null: this run does not count, and the next one may begin.</summary>
    private static async ValueTask<Commit?> TryBuildAsync(
        TransactionReads reads,
        Delegate function,
        Attempts attempts,
        CancellationToken ct
    )
    {
        ct.ThrowIfCancellationRequested();
        TransactionBuilder builder = new(reads);
        try
        {
            await CallAsync(function, builder).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException
                && reads is { HasRead: true, TriedToWrite: false }
                && (reads.IsCompacted || !attempts.IsFresh)
            )
        {
            // No condition checks a decision against writing. If its reason still holds, the next run throws again.
            if (!reads.IsCompacted)
            {
                await attempts.RefreshAsync().ConfigureAwait(false);
                return null;
            }
        }

        if (reads.TriedToWrite)
        {
            throw TransactionErrors.WritesDirectly();
        }

        if (!reads.IsCompacted)
        {
            return new Commit(builder.Build(), reads.Set);
        }

        if (attempts.IsSpent)
        {
            throw TypedErrors.AlwaysCompacted();
        }

        return null;
    }

    /// <summary>A method of its own: the run stays current for the function's awaits, and ends for the caller here.</summary>
    private static async ValueTask CallAsync(Delegate function, TransactionBuilder builder)
    {
        TransactionReads.Enter(builder.Reads);
        try
        {
            switch (function)
            {
                case Action<TransactionBuilder> action:
                    action(builder);
                    break;
                case Func<TransactionBuilder, Task> asTask:
                    await asTask(builder).ConfigureAwait(false);
                    break;
                default:
                    await ((Func<TransactionBuilder, ValueTask>)function)(builder).ConfigureAwait(false);
                    break;
            }
        }
        finally
        {
            builder.Reads!.End();
        }
    }

    /// <summary>True: the caller had to wait for a key that it has read.</summary>
    private static async ValueTask<bool> QueueAsync(
        ILoomStore store,
        Commit commit,
        Attempts attempts,
        CancellationToken ct
    )
    {
        List<ReadOnlyMemory<byte>> written = commit.WrittenKeys();
        await WriteOrder.Of(store).WaitAsync(written, ct).ConfigureAwait(false);
        bool waited = false;
        foreach (string key in commit.Turns(written))
        {
            waited |= await attempts.QueueAsync(key).ConfigureAwait(false);
        }

        return waited;
    }
}
