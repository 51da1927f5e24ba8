using System.Diagnostics.CodeAnalysis;

namespace Loom.Jobs;

/// <summary>
/// Lets transactions that wait together share an entry of the log. Each keeps its own result and its own refusal. None
/// waits longer than two milliseconds, so the store's own limits bound how many do. Safe from any thread.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The timer holds nothing once it has fired.")]
internal sealed class SharedEntries(TransactionRunner run)
{
    public const int MostInEntry = 512;

    // Few entries under way make them full. Between datacenters they take long, and the timer sends further ones.
    private const int Senders = 2;
    private const int LongestWaitMilliseconds = 2;

    /// <summary>Two levels of so many leave most of the default 128 operations to each transaction.</summary>
    private const int Width = 24;

    private readonly Lock gate = new();
    private List<Waiter> waiting = [];
    private Timer? timer;
    private int sending;

    /// <summary>A smaller request may pass.</summary>
    public static bool IsTooLarge(LoomException refusal) =>
        refusal.Code
            is LoomErrorCode.RequestTooLarge
                or LoomErrorCode.TooManyOperations
                or LoomErrorCode.RequestTooExpensive
                or LoomErrorCode.ResponseTooLarge;

    /// <summary>The transactions as a tree. The store limits the lists along one path, and not their sum.</summary>
    public static Transaction Together(IReadOnlyList<Transaction> parts) =>
        parts.Count <= Width
            ? new([], [.. parts.Select(part => new NestedOperation(part))], [])
            : Together([.. parts.Chunk(Width).Select(Together)]);

    /// <summary>The result of each of so many transactions that went <see cref="Together"/>.</summary>
    public static IEnumerable<TransactionResult> Apart(TransactionResult whole, int count) =>
        count <= Width
            ? whole.Results.Cast<TransactionResult>()
            : Apart(whole, (count + Width - 1) / Width).SelectMany(part => part.Results.Cast<TransactionResult>());

    /// <summary>
    /// A result that is deduplicated and has not succeeded says only that the entry was applied (P2). The caller finds
    /// out by a read what became of its own transaction.
    /// </summary>
    public Task<TransactionResult> RunAsync(Transaction transaction)
    {
        Waiter waiter = new(transaction);
        lock (gate)
        {
            waiting.Add(waiter);
            if (waiting.Count == 1 && sending < Senders)
            {
                // Behind the other handlers of the same claim in the thread pool, so that their writes can join.
                _ = ThreadPool.UnsafeQueueUserWorkItem(
                    static self => _ = self.SendAllAsync(),
                    this,
                    preferLocal: false
                );
            }
            else if (waiting.Count == 1)
            {
                using AsyncFlowControl apart = ExecutionContext.SuppressFlow();
                timer ??= new Timer(static self => _ = ((SharedEntries)self!).SendAllAsync(), this, -1, -1);
                _ = timer.Change(LongestWaitMilliseconds, Timeout.Infinite);
            }
        }

        return waiter.Task;
    }

    /// <summary>The transactions that a function sends wait together, also if a sender is idle.</summary>
    public T AtOnce<T>(Func<T> send)
    {
        lock (gate)
        {
            return send();
        }
    }

    private async Task SendAllAsync()
    {
        for (bool isFirst = true; Take(isFirst) is { } batch; isFirst = false)
        {
            // The store checks all conditions of an entry against the state before it. So two changes of one job would both
            // hold. The second goes alone.
            HashSet<KeyRange> changed = [];
            ILookup<bool, Waiter> byRival = batch.ToLookup(one =>
                batch.Count > 1
                && one.Transaction.Compares.Any(on => on.Target == CompareTarget.Mod && !changed.Add(on.Range))
            );
            await Task.WhenAll(byRival[false].Chunk(MostInEntry).Concat(byRival[true].Chunk(1)).Select(SendAsync))
                .ConfigureAwait(false);
        }
    }

    private List<Waiter>? Take(bool isFirst)
    {
        lock (gate)
        {
            sending -= isFirst ? 0 : 1;
            if (waiting.Count == 0)
            {
                return null;
            }

            sending++;
            _ = timer?.Change(Timeout.Infinite, Timeout.Infinite);
            (List<Waiter> batch, waiting) = (waiting, []);
            return batch;
        }
    }

    private async Task SendAsync(Waiter[] batch)
    {
        try
        {
            if (batch is [var only])
            {
                only.SetResult(await run(only.Transaction, default).ConfigureAwait(false));
                return;
            }

            Transaction whole = Together(Array.ConvertAll(batch, one => one.Transaction)) with
            {
                History = batch.Select(one => one.Transaction.History).MinBy(history => history?.Number),
            };
            TransactionResult result = await run(whole, default).ConfigureAwait(false);
            IEnumerable<TransactionResult> own = result.WasConfirmedByRetry
                ? Enumerable.Repeat(result with { Succeeded = false }, batch.Length)
                : Apart(result, batch.Length);
            foreach ((Waiter waiter, TransactionResult one) in batch.Zip(own))
            {
                waiter.SetResult(one.Revision == result.Revision ? one : one with { Revision = result.Revision });
            }
        }
        catch (LoomException refusal)
            when (batch.Length > 1 && refusal is { Outcome: WriteOutcome.NotApplied, MayRetryIfIdempotent: false })
        {
            // One job must not fail its neighbours.
            int half = batch.Length / 2;
            await Task.WhenAll(SendAsync(batch[..half]), SendAsync(batch[half..])).ConfigureAwait(false);
        }
        // Each caller gets it.
        catch (Exception exception)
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
