using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// The queue in which processes take turns to change the same keys (rule X5). Without it, a process near the leader
/// always has the newer value, and the transactions of a far one always conflict.
/// </summary>
/// <remarks>
/// <para>Two processes must never each see the other ahead, or both would wait. So places stand in the order of their
/// joins in the log, and expire by the cluster time of entries. A renewal never adds or moves a place. The queue is in
/// no snapshot, so a replica that has just started may lack a place, but it cannot have another order.</para>
/// <para>Cluster time stands still while no entry comes. So callers also stop waiting for a place that has been silent
/// for its lifetime, by this replica's own clock. That can cost a conflict, but never makes a caller wait.</para>
/// <para>Only the applier changes the queue. Any thread may query it and wait.</para>
/// </remarks>
internal sealed class TurnQueue
{
    /// <summary>
    /// The max number of processes that may queue to change contended keys one after another. Further processes are not
    /// queued, and compete as they would without the queue.
    /// </summary>
    public const int MaxPlaces = 256;

    private const long LifetimeNanoseconds = TurnRequest.LifetimeMilliseconds * 1_000_000L;

    // The work for which one call may compare keys. That of a write is small, because any write may pay it for
    // the places of other users. That of a place must cover several groups with thousands of keys each.
    private const long BudgetOfWrite = 1 << 20;
    private const long BudgetOfPlace = 16 << 20;

    private readonly List<(TurnRequest Request, TurnKeys? Keys, long ClusterTime)> staged = [];

    private volatile Place[] places = [];

    /// <summary>This member's clock, in milliseconds. A test may stop it.</summary>
    public Func<long> Clock { get; set; } = static () => Environment.TickCount64;

    private long Now => Clock();

    /// <summary>
    /// Notes the request of a process to join or leave the queue for contended keys, or to renew its place there. The
    /// request came with a transaction that has succeeded, and takes effect at <see cref="Publish"/>.
    /// </summary>
    /// <param name="request">The request to join, renew or leave.</param>
    /// <param name="clusterTime">The cluster time of its entry, in nanoseconds.</param>
    /// <param name="mayWrite">Tells whether the caller may write a range. A mere reader must not be able to stall
    /// writers.</param>
    public void Stage(TurnRequest request, long clusterTime, Func<KeyRange, bool> mayWrite) =>
        staged.Add(
            (
                request,
                request.Step is TurnStep.Use or TurnStep.Leave ? null : new TurnKeys(request.Keys.Where(mayWrite)),
                clusterTime
            )
        );

    /// <summary>
    /// Carries out the noted requests to join, renew or leave this queue, after the applier has made its batch of
    /// entries visible. A process that was let through earlier would not see the writes of the process before it.
    /// </summary>
    /// <param name="clusterTime">The cluster time of the batch's last entry, in nanoseconds.</param>
    public void Publish(long clusterTime)
    {
        if (staged.Count == 0 && places.Length == 0)
        {
            return;
        }

        List<Place> next = [.. places];
        foreach ((TurnRequest request, TurnKeys? keys, long requestedAt) in staged)
        {
            // Places expire before each request, so that the queue does not depend on where a batch ends.
            Expire(next, requestedAt);
            Apply(next, request, keys, requestedAt);
        }

        Expire(next, clusterTime);
        staged.Clear();
        places = [.. next];
    }

    /// <summary>Ends all places, because this replica skips entries, in which they may have moved or ended.</summary>
    public void Clear()
    {
        Array.ForEach(places, static place => place.End());
        places = [];
    }

    /// <summary>
    /// Returns whether another process is in the queue for one of a request's keys, either waiting or already allowed to
    /// change them.
    /// </summary>
    public bool HasRivals(TurnRequest request)
    {
        Place[] all = places;
        if (all.Length == 0)
        {
            return false;
        }

        IEnumerable<Place> others = all.Where(place => place.Ticket != request.Ticket);
        return Conflicting(others, BudgetOfPlace, new TurnKeys(request.Keys).Meets).Any();
    }

    /// <summary>
    /// Returns for how many processes the one with <paramref name="ticket"/> must wait, or null if it has no place.
    /// </summary>
    public int? PlacesAhead(long ticket) => Ahead(ticket)?.Count;

    /// <summary>
    /// Waits until the processes that have queued for conflicting keys ahead of the one with <paramref name="ticket"/>
    /// have finished, or until that process must renew its place. It then returns <see cref="PlacesAhead"/>.
    /// </summary>
    public async ValueTask<int?> AwaitTurnAsync(long ticket, CancellationToken cancellationToken)
    {
        long until = Now + TurnRequest.RenewalMilliseconds;
        foreach (Place earlier in Ahead(ticket) ?? [])
        {
            await earlier.AwaitEndAsync(until, cancellationToken).ConfigureAwait(false);
        }

        return PlacesAhead(ticket);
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
        return Conflicting(all, BudgetOfWrite, (keys, meter) => written.Exists(one => keys.IsDisturbedBy(one, meter)))
            .FirstOrDefault()
            ?.AwaitEndAsync(Now + TurnRequest.MaxTurnMilliseconds, cancellationToken);
    }

    /// <summary>Returns the awaited places whose keys pass a test, as far as a budget of work reaches (rule S12).</summary>
    /// <remarks>
    /// The places beyond the budget count as no rivals. That can cost a conflict and a retry, but no wrong commit,
    /// because a transaction's conditions protect it. Waiting for them would let one user hold up the keys of another.
    /// </remarks>
    private static IEnumerable<Place> Conflicting(
        IEnumerable<Place> places,
        long budget,
        Func<TurnKeys, WorkMeter, bool> test
    )
    {
        WorkMeter meter = new(budget);
        foreach (Place place in places)
        {
            bool conflicts;
            try
            {
                conflicts = place.IsAwaited && test(place.Keys, meter);
            }
            catch (WorkExceededException)
            {
                yield break;
            }

            if (conflicts)
            {
                yield return place;
            }
        }
    }

    private static void Expire(List<Place> queue, long clusterTime)
    {
        for (int i = queue.Count - 1; i >= 0; i--)
        {
            if (clusterTime - queue[i].RenewedAt >= LifetimeNanoseconds)
            {
                queue[i].End();
                queue.RemoveAt(i);
            }
        }
    }

    private void Apply(List<Place> queue, TurnRequest request, TurnKeys? keys, long clusterTime)
    {
        Place? own = queue.Find(place => place.Ticket == request.Ticket);
        if (request.Step == TurnStep.Renew)
        {
            own?.Renew(keys!, clusterTime);
            return;
        }

        // A join ends the ticket's old place too, because a replica that lacks the old place adds the new one last.
        if (own is not null)
        {
            own.End();
            queue.Remove(own);
        }

        if (keys is { IsEmpty: false } && queue.Count < MaxPlaces)
        {
            queue.Add(new Place(this, request.Ticket, keys, clusterTime));
        }
    }

    private List<Place>? Ahead(long ticket)
    {
        Place[] all = places;
        int position = Array.FindIndex(all, place => place.Ticket == ticket);
        return position < 0 ? null : [.. Conflicting(all.Take(position), BudgetOfPlace, all[position].Keys.Meets)];
    }

    private sealed class Place(TurnQueue queue, long ticket, TurnKeys keys, long joinedAt)
    {
        private readonly TaskCompletionSource left = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private volatile TurnKeys keys = keys;
        private long awaitedUntil = queue.Now + TurnRequest.LifetimeMilliseconds;

        public long Ticket => ticket;

        public TurnKeys Keys => keys;

        /// <summary>The cluster time of the place's last join or renewal. Only the applier uses it.</summary>
        public long RenewedAt { get; private set; } = joinedAt;

        /// <summary>Whether others wait for this place: it has not ended, and this replica has heard of it lately.</summary>
        public bool IsAwaited => !left.Task.IsCompleted && queue.Now < Volatile.Read(ref awaitedUntil);

        public void Renew(TurnKeys wanted, long clusterTime)
        {
            RenewedAt = clusterTime;
            keys = wanted;
            Volatile.Write(ref awaitedUntil, queue.Now + TurnRequest.LifetimeMilliseconds);
        }

        public void End() => left.TrySetResult();

        /// <summary>
        /// Completes when this process has left the queue or its place there has expired, when the queue's clock
        /// reaches <paramref name="until"/> (in milliseconds), or when the token is cancelled.
        /// </summary>
        public async Task AwaitEndAsync(long until, CancellationToken cancellationToken)
        {
            while (IsAwaited && queue.Now < until && !cancellationToken.IsCancellationRequested)
            {
                long milliseconds = Math.Max(1, Math.Min(Volatile.Read(ref awaitedUntil), until) - queue.Now);
                await left
                    .Task.WaitAsync(TimeSpan.FromMilliseconds(milliseconds), cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
