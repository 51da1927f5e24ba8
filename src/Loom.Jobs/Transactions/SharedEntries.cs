using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// Batches concurrent transactions into one entry of the log, so that many small writes of jobs share one commit. It is
/// thread-safe.
/// </summary>
/// <remarks>
/// <para>The transactions that are waiting are nested into one transaction. To its caller, each behaves as if it had
/// been sent alone:</para>
/// <list type="bullet">
/// <item>It has its own conditions and its own result.</item>
/// <item>It gets only its own refusal. If the store refuses a batch for good, the batch is split and sent again.</item>
/// <item>It never shares an entry with another change of the same job, because the conditions of both would hold
/// (rule J1).</item>
/// </list>
/// <para>No transaction waits here for longer than 2 ms. So this class needs no bound on its queue, and the store's own
/// limits apply.</para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The timer holds nothing once it has fired.")]
internal sealed class SharedEntries(TransactionRunner run)
{
    public const int MostInEntry = 512;

    // With few entries in flight, the batches grow large. Between datacenters an entry takes long, so a timer sends
    // further ones.
    private const int Senders = 2;
    private const int MaxWaitMilliseconds = 2;

    /// <summary>
    /// How many transactions of a batch are nested side by side in one parent. With two levels of this width, each
    /// transaction still has more than half of the default limit of 128 operations.
    /// </summary>
    private const int Width = 24;

    private readonly Lock gate = new();
    private List<Waiter> waiting = [];
    private Timer? timer;
    private int sending;

    /// <summary>
    /// Returns whether the store has refused a request for its size or its cost, so that a smaller one may succeed.
    /// </summary>
    public static bool IsTooLarge(LoomException refusal) =>
        Refusals.AsksForLess(refusal.Code) || refusal.Code == LoomErrorCode.ResponseTooLarge;

    /// <summary>
    /// Nests many transactions into one. They form a tree, because the store limits the operations along one path of a
    /// transaction, and not their total.
    /// </summary>
    public static Transaction Together(IReadOnlyList<Transaction> parts) =>
        parts.Count <= Width
            ? new([], [.. parts.Select(part => new NestedOperation(part))], [])
            : Together([.. parts.Chunk(Width).Select(Together)]);

    /// <summary>
    /// Splits the result of a transaction that <see cref="Together"/> has made into the results of its
    /// <paramref name="count"/> parts.
    /// </summary>
    private static IEnumerable<TransactionResult> Apart(TransactionResult whole, int count) =>
        count <= Width
            ? whole.Results.Cast<TransactionResult>()
            : Apart(whole, (count + Width - 1) / Width).SelectMany(part => part.Results.Cast<TransactionResult>());

    /// <summary>Sends a transaction, together with others that are waiting, and returns its own result.</summary>
    /// <remarks>
    /// If the entry had to be sent again, the store only confirms that it was applied, and has not kept its results
    /// (rule P2). The result then has <c>WasConfirmedByRetry</c> and not <c>Succeeded</c>, and the caller must read to
    /// learn what became of its transaction.
    /// </remarks>
    public Task<TransactionResult> RunAsync(Transaction transaction)
    {
        Waiter waiter = new(transaction);
        lock (gate)
        {
            waiting.Add(waiter);
            if (waiting.Count == 1 && sending < Senders)
            {
                // The sender queues behind the work that is already in the thread pool, such as the handlers that were
                // claimed together with this one, so that their writes can join the batch.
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
                _ = timer.Change(MaxWaitMilliseconds, Timeout.Infinite);
            }
        }

        return waiter.Task;
    }

    /// <summary>
    /// Calls a function, and holds back the transactions that it sends until it returns. So they share a log entry,
    /// even if the first could have been sent at once.
    /// </summary>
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
            // The store checks all conditions of an entry against the state before that entry, so two changes of one
            // job would both succeed. The second change therefore gets an entry of its own.
            HashSet<KeyRange> changed = [];
            ILookup<bool, Waiter> byConflict = batch.ToLookup(one =>
                batch.Count > 1
                && one.Transaction.Compares.Any(on => on.Target == CompareTarget.Mod && !changed.Add(on.Range))
            );
            await Task.WhenAll(byConflict[false].Chunk(MostInEntry).Concat(byConflict[true].Chunk(1)).Select(SendAsync))
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Takes all waiting transactions as the next batch to send, or returns null if there are none. Unless
    /// <paramref name="isFirst"/> is true, it also notes that the caller's previous batch has ended.
    /// </summary>
    private List<Waiter>? Take(bool isFirst)
    {
        lock (gate)
        {
            if (!isFirst)
            {
                sending--;
            }

            if (waiting.Count == 0)
            {
                return null;
            }

            sending++;
            _ = timer?.Change(Timeout.Infinite, Timeout.Infinite);
            List<Waiter> batch = waiting;
            waiting = [];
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

            Transaction whole = Together(Array.ConvertAll(batch, one => one.Transaction));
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
            // The refusal may be due to one transaction, which must not fail the others. So try each half alone.
            int half = batch.Length / 2;
            await Task.WhenAll(SendAsync(batch[..half]), SendAsync(batch[half..])).ConfigureAwait(false);
        }
        // Any other exception goes to every caller of the batch.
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
