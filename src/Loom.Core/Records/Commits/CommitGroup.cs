using System.Diagnostics;

namespace Loom.Core.Records;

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
/// <param name="queue">The queue of the process.</param>
/// <param name="last">The turn that this process has just had at the group's keys, or null.</param>
internal sealed class CommitGroup(CommitQueue queue, LastTurn? last = null)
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
        if (Waiting is [{ } first, ..])
        {
            last?.NoteCall();
            Start(first.Loop.Store, isEarly: false);
        }
    }

    /// <summary>Starts to wait for a turn although no call waits yet, if the last turn has taken a place for this group.</summary>
    public void StartEarly()
    {
        if (last is { NextTicket: not null })
        {
            // No call can come to a group without keys, so that one only leaves the place.
            Start(last.Store, isEarly: Keys.Count > 0);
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

    private void Start(ILoomStore store, bool isEarly)
    {
        if (!HasStarted)
        {
            HasStarted = true;
            ThreadPool.UnsafeQueueUserWorkItem(
                static work =>
                    _ = work.Errors.AwaitAsync(work.Group.RunAsync(work.IsEarly), "commit a group of transactions"),
                (Group: this, Errors: store.DroppedErrors, IsEarly: isEarly),
                preferLocal: false
            );
        }
    }

    private async Task RunAsync(bool isEarly)
    {
        LastTurn? passedOn = null;
        GroupTurn turn = new(last);
        try
        {
            if (isEarly)
            {
                await turn.TakeAsync(last!.Store, last.Keys, insists: true, () => queue.HasCallers(this))
                    .ConfigureAwait(false);
                await last.AwaitCallAsync().ConfigureAwait(false);
                if (!queue.HasCallers(this))
                {
                    passedOn = last.WithoutCall();
                    return;
                }
            }

            passedOn = await RunRoundsAsync(turn).ConfigureAwait(false);
        }
        finally
        {
            // The place is left before the next group can start, which would otherwise take it for that of a rival.
            turn.Dispose();
            queue.Release(this, passedOn);
        }
    }

    /// <summary>Commits the waiting calls. Returns null unless that has taken a turn.</summary>
    private async Task<LastTurn?> RunRoundsAsync(GroupTurn turn)
    {
        bool hasLost = false;
        while (queue.BeginRound(this) is var (first, keys))
        {
            if (!turn.IsQueued || hasLost)
            {
                bool insists = first.Losses >= QueuedCall.FreeLosses || last is { ExpectsRivals: true };
                await turn.TakeAsync(first.Loop.Store, keys, insists, () => queue.HasCallers(this))
                    .ConfigureAwait(false);
            }

            bool hasTurn = turn.IsQueued;
            int quietTurns = last is null || turn.HasMetRivals || first.Losses > 0 ? 0 : last.QuietTurns + 1;
            turn.Rejoins = quietTurns < LastTurn.MaxQuietTurns && last is { WasFollowedSoon: true };
            long began = Stopwatch.GetTimestamp();
            GroupRound round = new(queue, this, turn);
            await round.CollectAsync().ConfigureAwait(false);
            hasLost = await round.CommitAsync().ConfigureAwait(false);
            if (!hasTurn)
            {
                return null;
            }

            // A write that was already under way when the turn came may still win against the group. The group then
            // keeps its turn, and runs another round.
            if (!hasLost)
            {
                return new LastTurn(first.Loop.Store, SharedKeys(round.Calls), Stopwatch.GetElapsedTime(began))
                {
                    QuietTurns = quietTurns,
                    NextTicket = turn.NextTicket,
                };
            }
        }

        return null;
    }
}
