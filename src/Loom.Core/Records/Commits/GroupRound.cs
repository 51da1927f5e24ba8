using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// One attempt of a <see cref="CommitGroup"/>: it collects the transactions of the waiting calls, sends them as one log
/// entry, and tells each call its outcome (rule X4).
/// </summary>
/// <remarks>
/// <para>Each function sees the values that the earlier ones have written, although those are not committed yet. That
/// is safe because the store applies the transactions in order, and stops at the first one that does not succeed. The
/// calls from that one on go back into the queue, and run again.</para>
/// <para>All calls of a round have the same user and the same fence. No call gets a refusal that another call may have
/// caused.</para>
/// </remarks>
internal sealed class GroupRound(CommitQueue queue, CommitGroup group, GroupTurn turn)
{
    /// <summary>
    /// Once the transactions that commit together have this many bytes, no further one is added. That is well below the
    /// default limit of a request.
    /// </summary>
    private const int MaxBytes = 512 << 10;

    /// <summary>
    /// How long the transactions that are ready to commit wait for further ones to join them, and also how long they
    /// wait for the function of any one. So a slow function holds up only the transactions behind it.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private readonly EarlierWrites earlier = new();
    private readonly List<GroupSlot> slots = [];
    private readonly List<Transaction> transactions = [];
    private ExecutionContext? context;
    private long firstFilled;
    private int maxSize = TransactionGroup.MaxTransactions;

    /// <summary>
    /// The callers whose transactions this attempt commits together, in the order in which the store applies them.
    /// </summary>
    public List<QueuedCall> Calls { get; } = [];

    private bool HasRoom =>
        slots.Count == 0
        || (slots.Count < maxSize && earlier.Bytes < MaxBytes && Stopwatch.GetElapsedTime(firstFilled) < MaxWait);

    /// <summary>
    /// Lets the transactions that wait at the commit group run their functions, one after the other, and collects what
    /// they write for one log entry.
    /// </summary>
    public async Task CollectAsync()
    {
        Predicate<QueuedCall> fits = Fits;
        while (HasRoom && queue.CallNext(group, earlier, fits) is { } slot)
        {
            if (slots.Count > 0)
            {
                await ((Task)slot.Filled).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!slot.Filled.IsCompleted)
                {
                    // The slow function is still reading the earlier writes, so no more may be added to them.
                    slot.Skip();
                    maxSize = slots.Count;
                }
            }

            if (await slot.Filled.ConfigureAwait(false) is { } filling)
            {
                Add(slot, filling);
            }
            else if (slot.Outage is { } outage)
            {
                queue.FailWaiting(group, outage);
            }
        }
    }

    /// <summary>
    /// Sends the collected transactions as one log entry, and tells each caller whether its transaction was applied.
    /// </summary>
    /// <returns>Whether another writer came first, so that nothing was applied.</returns>
    public async Task<bool> CommitAsync()
    {
        if (slots.Count == 0)
        {
            return false;
        }

        TransactionResult result;
        try
        {
            result = await SendAsync().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Fail(error);
            return false;
        }

        Revision[] revisions = TransactionGroup.RevisionsOf(transactions, result);
        if (result.Succeeded)
        {
            turn.NoteUsed();
        }
        else
        {
            Calls[0].Losses++;
        }

        for (int i = 0; i < revisions.Length; i++)
        {
            slots[i].End(new TransactionResult { Revision = revisions[i], Succeeded = true });
        }

        RepeatFrom(revisions.Length);
        return !result.Succeeded;
    }

    private bool Fits(QueuedCall call) =>
        slots.Count == 0 || (!call.MustBeFirst && call.MaxGroup > slots.Count && call.Sender == Calls[0].Sender);

    private void Add(GroupSlot slot, GroupSlot.Filling filling)
    {
        if (slots.Count == 0)
        {
            firstFilled = Stopwatch.GetTimestamp();
            context = filling.Context;
        }

        slots.Add(slot);
        Calls.Add(slot.Call);
        transactions.Add(filling.Transaction);
        earlier.Add(filling.Transaction, filling.RevisionRead);
        maxSize = Math.Min(maxSize, slot.Call.Sender is null ? 1 : slot.Call.MaxGroup);
    }

    /// <summary>
    /// Sends the collected transactions as one request, in the execution context of the first caller. A caller's token
    /// is used only if that caller is alone, because its cancellation would leave the outcome of the others unknown.
    /// </summary>
    private Task<TransactionResult> SendAsync()
    {
        Transaction whole = TransactionGroup.Of(transactions) with { Turn = turn.Use };
        CancellationToken token = slots.Count == 1 ? Calls[0].Token : default;
        Task<TransactionResult> sending = null!;
        void Send(object? _) => sending = Calls[0].Loop.SendAsync(whole, token).AsTask();
        if (context is null)
        {
            Send(null);
        }
        else
        {
            ExecutionContext.Run(context, Send, null);
        }

        return sending;
    }

    /// <summary>
    /// Handles an error of the request that carried the collected transactions. A refusal of several transactions may
    /// be the fault of just one, so no caller gets it. The first transaction is retried alone, and the others in groups
    /// of half the size, until each refusal is that of a single one. Any other error goes to all callers.
    /// </summary>
    private void Fail(Exception error)
    {
        bool isRefusal =
            error is LoomException { Outcome: WriteOutcome.NotApplied, IsTransient: false } or ArgumentException;
        if (slots.Count == 1 || !isRefusal)
        {
            slots.ForEach(slot => slot.End(null, error));
            return;
        }

        Calls.ForEach(call => call.MaxGroup = Calls.Count / 2);
        Calls[0].MaxGroup = 1;
        RepeatFrom(0);
    }

    /// <summary>
    /// Makes the collected transactions from <paramref name="position"/> on run again, because they were not applied.
    /// They are back in the queue before their callers are told, so that they keep their places.
    /// </summary>
    private void RepeatFrom(int position)
    {
        queue.PutBack(group, Calls.Skip(position));
        foreach (GroupSlot slot in slots.Skip(position))
        {
            slot.End(null);
        }
    }
}
