using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Rules;

namespace Loom.Store.Replica;

/// <summary>
/// Batches lease renewals, so that many share one log entry. A single renewal is sent at once, and 100,000 a second
/// need only some hundred entries.
/// </summary>
/// <remarks>
/// <para>Each caller has its own queue. While an entry of that caller is under way, its further renewals gather, and
/// are sent together when the entry has been applied. A lease that is already queued is not queued twice. If an entry
/// is slow, because its message was lost or the leader is far, later renewals do not wait for it.</para>
/// <para>An entry holds the renewals of one caller only. Callers do not wait for each other until
/// <see cref="MaxUnderWay"/> entries are under way, and then they take turns.</para>
/// </remarks>
/// <param name="propose">Proposes a command.</param>
/// <param name="maxWaiting">The max number of queued leases, beyond which a renewal is refused. Any caller but the
/// embedding process may use only a quarter of it.</param>
/// <param name="slow">The time after which later renewals stop waiting for an entry. The default is 200 ms.</param>
internal sealed class LeaseRenewals(
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    int maxWaiting = 65_536,
    TimeSpan? slow = null
)
{
    /// <summary>
    /// The max number of log entries with lease renewals that are proposed and not finished, for all callers together.
    /// </summary>
    public const int MaxUnderWay = 16;

    private const int MaxUnderWayPerCaller = 4;

    /// <summary>
    /// After a log entry that renews at least this many leases, the next one waits a moment so that more renewals can
    /// gather.
    /// </summary>
    private const int LargeBatch = 16;

    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(1);

    private readonly long slowMilliseconds = (long)(slow ?? TimeSpan.FromMilliseconds(200)).TotalMilliseconds;
    private readonly Lock gate = new();
    private readonly Dictionary<ValueTuple<string?>, CallerQueue> queues = [];
    private readonly Queue<CallerQueue> turns = new();
    private int waiting;
    private int underWay;

    /// <summary>
    /// True if the last log entry that was sent renewed several leases. The next renewal is then likely to be the first
    /// of several.
    /// </summary>
    private bool wasBatched;

    /// <summary>Renews a lease, and leaves its silence timeout as it is.</summary>
    public Task<LeaseRenewal> RenewAsync(string? caller, long id, CancellationToken cancellationToken) =>
        RenewAsync(caller, id, 0, cancellationToken);

    /// <summary>Renews a lease, together with the other renewals of the same caller that are waiting.</summary>
    /// <param name="caller">The user's name. It is empty for an unknown user, and null for the embedding
    /// process.</param>
    /// <param name="id">The id of the lease.</param>
    /// <param name="silenceMilliseconds">See <see cref="LeaseRenewCommand.SilenceMilliseconds"/>.</param>
    /// <param name="cancellationToken">Stops the waiting, but not the renewal.</param>
    public Task<LeaseRenewal> RenewAsync(
        string? caller,
        long id,
        int silenceMilliseconds,
        CancellationToken cancellationToken
    )
    {
        Task<LeaseRenewal> response;
        CallerQueue queue;
        Batch? starts = null;
        lock (gate)
        {
            queue = QueueOf(caller);
            if (!queue.Waiting.TryGetValue(id, out TaskCompletionSource<LeaseRenewal>? source))
            {
                int limit = caller is null ? maxWaiting : maxWaiting / 4;
                if (waiting >= maxWaiting || queue.Waiting.Count >= limit)
                {
                    Forget(queue);
                    throw NodeErrors.TooManyRenewals(limit);
                }

                source = new TaskCompletionSource<LeaseRenewal>(TaskCreationOptions.RunContinuationsAsynchronously);
                queue.Waiting.Add(id, source);
                waiting++;
            }

            if (silenceMilliseconds != 0)
            {
                queue.Silences[id] = silenceMilliseconds;
            }

            response = source.Task;
            if (
                queue.UnderWay > 0
                && (queue.UnderWay == MaxUnderWayPerCaller || Environment.TickCount64 - queue.Since < slowMilliseconds)
            )
            {
                // The renewal goes with this caller's next entry.
            }
            else if (underWay < MaxUnderWay)
            {
                underWay++;
                starts = wasBatched ? Gather(queue) : Take(queue);
            }
            else if (!queue.IsInTurn)
            {
                queue.IsInTurn = true;
                turns.Enqueue(queue);
            }
        }

        if (starts is not null)
        {
            _ = SendAsync(starts);
        }

        return response.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Schedules a log entry with one caller's lease renewals, and counts it as under way. It is sent only after the
    /// work that the thread pool has already queued. That work brings the other renewals of the same network packet,
    /// which would otherwise wait for two entries.
    /// </summary>
    /// <returns>Always null, because the calling thread has nothing to send.</returns>
    private Batch? Gather(CallerQueue queue)
    {
        queue.Begin();
        _ = ThreadPool.UnsafeQueueUserWorkItem(held => _ = SendAsync(Next(held)), queue, preferLocal: false);
        return null;
    }

    /// <summary>
    /// Proposes a batch of lease renewals, and then whatever has queued meanwhile, until nothing is left. It never
    /// throws: errors go to the waiting callers.
    /// </summary>
    private async Task SendAsync(Batch? first)
    {
        for (Batch? batch = first; batch is not null; batch = Next(batch.Queue))
        {
            long[] ids = [.. batch.Leases.Keys];
            try
            {
                LeaseRenewCommand command = new(ids) { SilenceMilliseconds = batch.Silences };
                RenewResult result = await ProposeAsync(command).ConfigureAwait(false);
                for (int i = 0; i < ids.Length; i++)
                {
                    batch
                        .Leases[ids[i]]
                        .SetResult(
                            new LeaseRenewal(
                                result.Revision,
                                new LeaseId(ids[i]),
                                TimeSpan.FromSeconds(result.Seconds[i])
                            )
                        );
                }
            }
            // This task is not awaited, so every error must go to the callers.
            catch (Exception exception)
            {
                foreach (TaskCompletionSource<LeaseRenewal> source in batch.Leases.Values)
                {
                    source.TrySetException(exception);

                    // The callers may have gone. Reading the exception keeps it from being reported as unobserved.
                    _ = source.Task.Exception;
                }
            }

            // A large batch is usually followed by another. An entry costs as much as hundreds of renewals, so a short
            // wait for more of them pays off.
            if (ids.Length >= LargeBatch)
            {
                await Task.Delay(Gathering).ConfigureAwait(false);
            }
        }
    }

    private CallerQueue QueueOf(string? caller)
    {
        if (!queues.TryGetValue(new(caller), out CallerQueue? queue))
        {
            queue = new CallerQueue(caller);
            queues.Add(new(caller), queue);
        }

        return queue;
    }

    /// <summary>
    /// Notes that a log entry with one caller's lease renewals has finished, and returns the renewals of the caller
    /// that is next in line. Returns null if none are waiting, which ends the sending task.
    /// </summary>
    private Batch? Next(CallerQueue queue)
    {
        lock (gate)
        {
            queue.UnderWay--;
            if (queue.Waiting.Count > 0 && !queue.IsInTurn)
            {
                queue.IsInTurn = true;
                turns.Enqueue(queue);
            }
            Forget(queue);
            while (turns.TryDequeue(out CallerQueue? next))
            {
                next.IsInTurn = false;
                if (next.Waiting.Count > 0)
                {
                    return Take(next);
                }
            }

            underWay--;
            return null;
        }
    }

    private void Forget(CallerQueue queue)
    {
        if (queue.UnderWay == 0 && queue.Waiting.Count == 0)
        {
            queues.Remove(new(queue.Caller));
        }
    }

    /// <summary>
    /// Takes as many waiting lease renewals out of a caller's queue as one log entry may hold, the lowest ids first.
    /// </summary>
    private Batch Take(CallerQueue queue)
    {
        SortedDictionary<long, TaskCompletionSource<LeaseRenewal>> batch = queue.Waiting;
        if (batch.Count <= CommandLimits.MaxLeases)
        {
            queue.Waiting = [];
        }
        else
        {
            batch = [];
            foreach (
                (long id, TaskCompletionSource<LeaseRenewal> source) in queue.Waiting.Take(CommandLimits.MaxLeases)
            )
            {
                batch.Add(id, source);
            }

            foreach (long id in batch.Keys)
            {
                queue.Waiting.Remove(id);
            }
        }

        waiting -= batch.Count;
        wasBatched = batch.Count > 1;
        queue.Begin();
        long[] silences = queue.Silences.Count == 0 ? [] : [.. batch.Keys.Select(queue.TakeSilence)];
        return new Batch(queue, batch, silences);
    }

    /// <summary>
    /// Proposes the renewals, and repeats them if the response is lost. That happens when Raft's own retry finds that
    /// the first attempt was applied, because a session keeps only the outcome (rule P2). Renewing once more is
    /// harmless.
    /// </summary>
    private async ValueTask<RenewResult> ProposeAsync(LeaseRenewCommand command)
    {
        for (int tries = 0; ; tries++)
        {
            ProposalResult response = await propose(command, CancellationToken.None).ConfigureAwait(false);
            if (response.Result is RenewResult result)
            {
                return result;
            }

            if (tries == 3)
            {
                throw new OutcomeUnknownException(
                    LoomErrorCode.DeadlineExceeded,
                    "the leases were renewed as far as they exist, but the way to the leader broke again and again, and the response is lost. Renew them again."
                );
            }
        }
    }

    /// <summary>The queued renewals of one caller. The object exists only while some are queued or under way.</summary>
    private sealed class CallerQueue(string? caller)
    {
        public string? Caller => caller;

        public SortedDictionary<long, TaskCompletionSource<LeaseRenewal>> Waiting { get; set; } = [];

        /// <summary>The silence timeouts of those waiting renewals that set one, by the ids of their leases.</summary>
        public Dictionary<long, int> Silences { get; } = [];

        public int UnderWay { get; set; }

        /// <summary>
        /// The tick count, in milliseconds, at which this caller's newest batch of lease renewals was sent.
        /// </summary>
        public long Since { get; private set; }

        public bool IsInTurn { get; set; }

        public long TakeSilence(long id) => Silences.Remove(id, out int milliseconds) ? milliseconds : 0;

        public void Begin()
        {
            UnderWay++;
            Since = Environment.TickCount64;
        }
    }

    private sealed record Batch(
        CallerQueue Queue,
        SortedDictionary<long, TaskCompletionSource<LeaseRenewal>> Leases,
        long[] Silences
    );
}
