using System.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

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
    /// No further call joins a round that has this many bytes. That is well below the default limit of a request.
    /// </summary>
    private const int MaxBytes = 512 << 10;

    /// <summary>
    /// How long the finished calls wait for further calls, and also how long they wait for one function. So a slow
    /// function holds up only the calls behind it.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private readonly EarlierWrites earlier = new();
    private readonly List<GroupSlot> slots = [];
    private readonly List<Transaction> transactions = [];
    private ExecutionContext? context;
    private long firstFilled;
    private int maxSize = TransactionGroup.MaxTransactions;

    /// <summary>The calls that have submitted a transaction, in the order of the round.</summary>
    public List<QueuedCall> Calls { get; } = [];

    private bool HasRoom =>
        slots.Count == 0
        || (slots.Count < maxSize && earlier.Bytes < MaxBytes && Stopwatch.GetElapsedTime(firstFilled) < MaxWait);

    /// <summary>Lets the waiting calls run their functions, one after the other.</summary>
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

    /// <summary>Sends the collected transactions, and tells each call its outcome.</summary>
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
    /// Sends the transactions in the execution context of the first call. A call's token is used only if the call is
    /// alone, because its cancellation would leave the outcome of the others unknown.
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
    /// Handles an error of the whole request. A refusal of several transactions may be the fault of just one, so no
    /// call gets it. The first call is retried alone, and the others in groups of half the size, until each refusal is
    /// that of a single call. Any other error goes to all calls.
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
    /// Makes the calls from <paramref name="position"/> on run again. They are back in the queue before they are told,
    /// so that they keep their places.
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
