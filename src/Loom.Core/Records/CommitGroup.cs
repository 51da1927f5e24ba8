using Loom.Store.Diagnostics;

namespace Loom.Store.Records;

/// <summary>
/// A group of transactions in one process that change the same keys, and therefore commit together in one log entry
/// (rule X4).
/// </summary>
/// <remarks>
/// <para>If each call on a busy key waited for the round trip of the call before it, the key would take only one write
/// for each round trip. A group instead waits for its turn among the processes (<see cref="GroupTurn"/>), lets its
/// calls run their functions one after the other, and sends all their transactions in one log entry
/// (<see cref="GroupRound"/>).</para>
/// <para>A group ends after one round, unless it had the turn and still lost a conflict. The queue then sorts the calls
/// that are left into new groups. The lock of the <see cref="CommitQueue"/> guards the properties of a group.</para>
/// </remarks>
internal sealed class CommitGroup(CommitQueue queue)
{
    /// <summary>
    /// The keys that are reserved for this commit group. Other transactions of the process on these keys wait for it.
    /// </summary>
    public List<KeyRange> Keys { get; } = [];

    /// <summary>
    /// The transactions that wait to commit in this group. The list may still hold some that have stopped waiting.
    /// </summary>
    public List<QueuedCall> Waiting => field ??= [];

    /// <summary>
    /// The position in <see cref="Waiting"/> from which the group looks for the next transaction to add to its current
    /// commit.
    /// </summary>
    public int Next { get; set; }

    /// <summary>
    /// Whether this commit group is at work: it is collecting and sending transactions, or a single transaction holds
    /// its keys and commits alone.
    /// </summary>
    public bool HasStarted { get; set; }

    public bool IsFull =>
        Waiting.Count >= CommitQueue.MaxCallers
        && Waiting.Count(static call => call.IsWaiting) >= CommitQueue.MaxCallers;

    /// <summary>
    /// Starts to collect and commit the waiting transactions on the thread pool, without the execution context of any
    /// caller. It does nothing if this group has started already, or no transaction waits.
    /// </summary>
    public void Start()
    {
        if (!HasStarted && Waiting.Count > 0)
        {
            HasStarted = true;
DroppedErrors errors = Waiting[0].Loop.Store.DroppedErrors;
            ThreadPool.UnsafeQueueUserWorkItem(group => _ = errors.AwaitAsync(group.RunAsync(), "commit a group of transactions"), this, preferLocal: false);
        }
    }

    /// <summary>
    /// Returns the keys on which more than one of these transactions may conflict. For a single transaction, it returns
    /// all its keys.
    /// </summary>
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

                // A write that was already under way when the turn came may still win against the group. The group then
                // keeps its turn, and runs another round.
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
