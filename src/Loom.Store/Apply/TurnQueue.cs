using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Apply;

/// <summary>
/// The queue in which processes take turns to change the same keys (rule X5). Without it, a process near the leader
/// always has the newer value, and the transactions of a far one always conflict.
/// </summary>
/// <remarks>
/// <para>Each member builds the queue from the requests in the log, so all see the same order. The queue is not part of
/// the replicated state, and no outcome depends on it, so it may read this member's clock.</para>
/// <para>Only the applier changes the queue. Any thread may query it and wait.</para>
/// </remarks>
internal sealed class TurnQueue
{
    /// <summary>
    /// The max number of processes that may queue to change contended keys one after another. Further processes are not
    /// queued, and compete as they would without the queue.
    /// </summary>
    public const int MaxPlaces = 256;

    private const int MaxEnded = 4096;

    private readonly List<(TurnRequest Request, TurnKeys? Keys)> staged = [];

    // The tickets of recently ended turns. A join that renews a place may reach the log after its turn has ended, and
    // must not take a new place then.
    private readonly HashSet<long> ended = [];
    private readonly Queue<long> endedInOrder = new();

    private volatile Place[] places = [];

    /// <summary>This member's clock, in milliseconds. A test may stop it.</summary>
    public Func<long> Clock { get; set; } = static () => Environment.TickCount64;

    private long Now => Clock();

    /// <summary>
    /// Notes the request of a process to join or leave the queue for contended keys, or to renew its place there. The
    /// request came with a transaction that the applier has decided, and takes effect at <see cref="Publish"/>.
    /// </summary>
    /// <param name="request">The request to join, renew or leave.</param>
    /// <param name="hasSucceeded">Whether the transaction was applied with its conditions holding.</param>
    /// <param name="mayWrite">Tells whether the caller may write a range. A mere reader must not be able to stall
    /// writers.</param>
    public void Stage(TurnRequest request, bool hasSucceeded, Func<KeyRange, bool> mayWrite)
    {
        if (hasSucceeded)
        {
            staged.Add((request, request.IsJoin ? new TurnKeys(request.Keys.Where(mayWrite)) : null));
        }
    }

    /// <summary>
    /// Carries out the noted requests to join, renew or leave this queue, after the applier has made its batch of
    /// entries visible. A process that was let through earlier would not see the writes of the process before it.
    /// </summary>
    public void Publish()
    {
        if (staged.Count == 0 && !Array.Exists(places, static place => place.HasEnded))
        {
            return;
        }

        List<Place> next = [.. places.Where(static place => !place.HasEnded)];
        foreach ((TurnRequest request, TurnKeys? keys) in staged)
        {
            Place? own = next.Find(place => place.Ticket == request.Ticket);
            if (keys is null)
            {
                End(request.Ticket, own);
                next.RemoveAll(place => place == own);
            }
            else if (own is not null)
            {
                own.Renew(keys);
            }
            else if (!keys.IsEmpty && next.Count < MaxPlaces && !ended.Contains(request.Ticket))
            {
                next.Add(new Place(this, request.Ticket, keys));
            }
        }

        staged.Clear();
        places = [.. next];
    }

    /// <summary>
    /// Returns whether a process is in the queue for one of these keys, either waiting or already allowed to change
    /// them.
    /// </summary>
    public bool IsContended(IReadOnlyList<KeyRange> keys)
    {
        Place[] all = places;
        TurnKeys? own = all.Length == 0 ? null : new(keys);
        return Array.Exists(all, place => !place.HasEnded && place.Keys.Meets(own!));
    }

    /// <summary>
    /// Waits until the processes that have queued for conflicting keys ahead of the one with <paramref name="ticket"/>
    /// have finished. Returns false if that process must first renew its place in the queue.
    /// </summary>
    public async ValueTask<bool> AwaitTurnAsync(long ticket, CancellationToken cancellationToken)
    {
        long until = Now + TurnRequest.RenewalMilliseconds;
        Place[] all = places;
        int position = Array.FindIndex(all, place => place.Ticket == ticket);
        for (int i = 0; i < position; i++)
        {
            if (!all[i].HasEnded && all[i].Keys.Meets(all[position].Keys))
            {
                await all[i].AwaitEndAsync(until, cancellationToken).ConfigureAwait(false);
                if (!all[i].HasEnded)
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <summary>
    /// Tells whether a write should wait, because it would cause a conflict for another process that has queued to
    /// change the same keys. Any thread calls it before it proposes a write, and then proposes however the task has
    /// ended.
    /// </summary>
    /// <returns>Null if the write may go at once. Otherwise a task that completes when the first turn that the write
    /// would disturb has ended, or after five seconds. It does not wait for later turns, because there may always be
    /// more.</returns>
    public Task? HoldBack(Command command, CancellationToken cancellationToken)
    {
        Place[] all = places;
        if (all.Length == 0)
        {
            return null;
        }

        List<KeyRange> written = command switch
        {
            PutCommand put => [KeyRange.Single(put.Put.Key)],
            DeleteCommand delete => [delete.Delete.Range],
            TransactionCommand { Transaction: var own } => own.Turn is null ? own.Written() : [],
            ControlCommand => [],
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };
        return Array
            .Find(all, place => !place.HasEnded && written.Exists(place.Keys.IsDisturbedBy))
            ?.AwaitEndAsync(Now + TurnRequest.MaxTurnMilliseconds, cancellationToken);
    }

    private void End(long ticket, Place? place)
    {
        place?.End();
        if (ended.Add(ticket))
        {
            endedInOrder.Enqueue(ticket);
        }

        if (endedInOrder.Count > MaxEnded)
        {
            ended.Remove(endedInOrder.Dequeue());
        }
    }

    private sealed class Place(TurnQueue queue, long ticket, TurnKeys keys)
    {
        private readonly TaskCompletionSource left = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile TurnKeys keys = keys;
        private long expires = queue.Now + TurnRequest.LifetimeMilliseconds;

        public long Ticket => ticket;

        public TurnKeys Keys => keys;

        public bool HasEnded => left.Task.IsCompleted || Volatile.Read(ref expires) <= queue.Now;

        public void Renew(TurnKeys wanted)
        {
            keys = wanted;
            Volatile.Write(ref expires, queue.Now + TurnRequest.LifetimeMilliseconds);
        }

        public void End() => left.TrySetResult();

        /// <summary>
        /// Completes when this process has left the queue or its place there has expired, when the queue's clock
        /// reaches <paramref name="until"/> (in milliseconds), or when the token is cancelled.
        /// </summary>
        public async Task AwaitEndAsync(long until, CancellationToken cancellationToken)
        {
            while (!HasEnded && queue.Now < until && !cancellationToken.IsCancellationRequested)
            {
                long milliseconds = Math.Max(1, Math.Min(Volatile.Read(ref expires), until) - queue.Now);
                await left
                    .Task.WaitAsync(TimeSpan.FromMilliseconds(milliseconds), cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
