namespace Loom.Store.Jobs;

/// <summary>
/// Sends the completions of one worker. Those that come while others are under way share the next entry. The worker's
/// concurrency bounds how many wait. Safe from any thread.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="senders">How many entries may be under way.</param>
internal sealed class CompletionBatcher(ILoomStore store, int senders)
{
    private readonly Lock gate = new();
    private readonly Queue<Waiter> waiting = [];
    private int sending;

    /// <summary>Whether the conditions held. No other transaction of this worker may write the same keys.</summary>
    public Task<TransactionResult> RunAsync(Transaction transaction)
    {
        Waiter waiter = new(transaction);
        bool starts;
        lock (gate)
        {
            waiting.Enqueue(waiter);
            starts = sending < senders;
            sending += starts ? 1 : 0;
        }

        if (starts)
        {
            // Behind the other handlers of the same claim in the thread pool, so that their completions can join.
            using (ExecutionContext.SuppressFlow())
            {
                _ = ThreadPool.UnsafeQueueUserWorkItem(
                    static self => _ = self.SendAllAsync(),
                    this,
                    preferLocal: false
                );
            }
        }

        return waiter.Task;
    }

    private async Task SendAllAsync()
    {
        while (Next() is [_, ..] batch)
        {
            await SendAsync(batch).ConfigureAwait(false);
        }
    }

    private Waiter[] Next()
    {
        lock (gate)
        {
            int count = Math.Min(waiting.Count, Claimer.MostInEntry);
            sending -= count == 0 ? 1 : 0;
            return [.. Enumerable.Range(0, count).Select(_ => waiting.Dequeue())];
        }
    }

    private async Task SendAsync(Waiter[] batch)
    {
        try
        {
            if (batch is [var only])
            {
                only.SetResult(await store.TransactAsync(only.Transaction).ConfigureAwait(false));
                return;
            }

            Transaction whole = new([], [.. batch.Select(one => new NestedOperation(one.Transaction))], [])
            {
                History = batch.Select(one => one.Transaction.History).MinBy(history => history?.Number),
            };
            TransactionResult result = await store.TransactAsync(whole).ConfigureAwait(false);

            // The results of nested transactions do not survive a retry (P2). Each caller finds out by itself (J2).
            IReadOnlyList<OperationResult> own = result.Deduplicated
                ? throw IdempotentRetry.Unknown(null)
                : result.Results;
            for (int i = 0; i < batch.Length; i++)
            {
                batch[i].SetResult((TransactionResult)own[i] with { Revision = result.Revision });
            }
        }
        catch (LoomException refusal)
            when (batch.Length > 1 && refusal is { Outcome: WriteOutcome.NotApplied, MayRetryIfIdempotent: false })
        {
            // One job must not fail its neighbours.
            await Task.WhenAll(batch.Select(one => SendAsync([one]))).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Each caller gets it.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Array.ForEach(batch, one => one.TrySetException(exception));
        }
    }

    private sealed class Waiter(Transaction transaction)
        : TaskCompletionSource<TransactionResult>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Transaction Transaction => transaction;
    }
}
