namespace Loom.Store.Records;

/// <summary>
/// Calls of one process that change the same keys, and commit together (X4). The group waits for its turn among the
/// processes, lets the calls run their functions one after the other, and sends all transactions in one log entry.
/// </summary>
/// <remarks>The lock of the <see cref="CommitQueue"/> guards its properties.</remarks>
internal sealed class CommitGroup(CommitQueue queue)
{
    public List<KeyRange> Keys { get; } = [];

    public List<QueuedCall> Waiting => field ??= [];

    /// <summary>The position in <see cref="Waiting"/> from which the present round looks for its next call.</summary>
    public int Next { get; set; }

    public bool HasStarted { get; set; }

    public bool IsFull =>
        Waiting.Count >= CommitQueue.MaxCallers
        && Waiting.Count(static call => call.IsWaiting) >= CommitQueue.MaxCallers;

    /// <summary>Starts it on the thread pool, without the context of any caller. One without calls stays as it is.</summary>
    public void Start()
    {
        if (!HasStarted && Waiting.Count > 0)
        {
            HasStarted = true;
            ThreadPool.UnsafeQueueUserWorkItem(static group => _ = group.RunAsync(), this, preferLocal: false);
        }
    }

    /// <summary>Of the keys of these calls, those that several of them have. A single call shares all of its keys.</summary>
    private static KeyRange[] SharedKeys(List<QueuedCall> calls) =>
        calls is [{ } only]
            ? only.Keys
            :
            [
                .. calls
                    .SelectMany(static call => call.Keys)
                    .CountBy(static key => key)
                    .Where(static counted => counted.Value > 1)
                    .Select(static counted => counted.Key),
            ];

    private async Task RunAsync()
    {
        KeyRange[]? contended = null;
        using GroupTurn turn = new();
        try
        {
            while (queue.BeginRound(this) is var (first, keys))
            {
                bool insists = first.Losses >= QueuedCall.FreeLosses;
                await turn.TakeAsync(first.Loop.Store, keys, insists, () => queue.HasCallers(this))
                    .ConfigureAwait(false);
                bool hasTurn = turn.IsQueued;
                GroupRound round = new(queue, this, turn);
                await round.CollectAsync().ConfigureAwait(false);
                bool hasLost = await round.CommitAsync().ConfigureAwait(false);

                // A write that was under way when the turn came may still get in between. The turn is kept for that.
                if (!hasTurn || !hasLost)
                {
                    contended = hasTurn ? SharedKeys(round.Calls) : null;
                    break;
                }
            }
        }
        finally
        {
            queue.Release(this, contended);
        }
    }
}
