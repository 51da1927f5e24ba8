namespace Loom.Jobs;

/// <summary>
/// Summarizes the queues for the dashboard, the metrics and the doctor. It reads only the local replica, so it works
/// without a quorum, and it reads a bounded number of keys.
/// </summary>
internal static class QueueSurvey
{
    public const int MostQueues = 50;

    // How many ready jobs, and how many timers, are read to find a job that is due.
    private const int Sample = 20;

    public static TransactionRunner Local(ILoomStore store) => JobReads.RunnerOf(store, ReadConsistency.Local);

    /// <summary>
    /// Returns the names of the first <see cref="MostQueues"/> queues, and whether there may be more.
    /// </summary>
    public static (List<string> Names, bool More) NamesOf(ILoomLocalStore store)
    {
        List<string> names = [];
        KeyRange rest = KeyRange.Prefix(JobKeys.Root);
        for (
            int reads = 0;
            store.Range(new(rest) { Limit = 1, KeysOnly = true }).KeyValues is [KeyValue first];
            reads++
        )
        {
            if (reads == MostQueues)
            {
                return (names, true);
            }

            rest = rest with { Start = JobReads.PassQueue(first.Key, names) };
        }

        return (names, false);
    }

    /// <summary>
    /// Returns reports on the first <see cref="MostQueues"/> queues by name. The list is empty while the replica cannot
    /// be read.
    /// </summary>
    public static async Task<List<QueueReport>> OfAllAsync(ILoomLocalStore store, CancellationToken token)
    {
        List<QueueReport> queues = [];
        try
        {
            foreach (string name in NamesOf(store).Names)
            {
                queues.Add(await OfAsync(store, new JobQueue(Local(store), name), token).ConfigureAwait(false));
            }

            return queues;
        }
        catch (LoomException error)
        {
            // The other metrics and findings say why the replica cannot be read, so this error must not suppress them.
            store.DroppedErrors.Note(error, "inspect the job queues");
            return [];
        }
    }

    public static async Task<QueueReport> OfAsync(ILoomLocalStore store, JobQueue queue, CancellationToken token)
    {
        JobQueueStatus status = await queue.GetStatusAsync(token).ConfigureAwait(false);
        StoreInfo info = await store.GetInfoAsync(token).ConfigureAwait(false);
        bool isIdle =
            !info.IsPausedAfterRestore && status is { Waiting: > 0, Running: 0, IsPaused: false, RateLimit: null };
        UnservedJobs unserved = await UnservedJobs.ReadAsync(queue, status, token).ConfigureAwait(false);
        return new QueueReport
        {
            Name = queue.Name,
            Waiting = status.Waiting,
            Running = status.Running,
            Parked = status.Parked,
            AwaitingUndo = store.Range(new(queue.Keys.AwaitsUndo.All) { CountOnly = true }).TotalCount,
            WithoutWorker = unserved.Count,
            KindsWithoutWorker = unserved.Kinds,
            Done = status.Done,
            Dead = status.Dead,
            Cancelled = status.Cancelled,
            IsPaused = status.IsPaused,
            Limit = status.ConcurrencyLimit,
            StalledSeconds = isIdle ? LongestDue(store, queue.Keys) : 0,
        };
    }

    /// <summary>
    /// Returns for how many seconds the longest waiting job of a queue has been due, going by a sample of its jobs. The
    /// sample includes delayed jobs in <see cref="JobKeys.Later"/>, because without a worker no timer fires, and a due
    /// job stays there.
    /// </summary>
    private static double LongestDue(ILoomLocalStore store, JobKeys keys)
    {
        DateTimeOffset now = store.Time.GetUtcNow();
        IEnumerable<KeyValue> later = store
            .Range(new(keys.Timer.All) { Limit = Sample, KeysOnly = true })
            .KeyValues.Select(pair =>
                keys.TimerOf(pair.Key) is { } timer && timer.Time <= now ? store.Get(keys.Later[timer.Id]) : null
            )
            .OfType<KeyValue>();
        JobRecord[] records =
        [
            .. store
                .Range(new(keys.Ready.All) { Limit = Sample })
                .KeyValues.Concat(later)
                .Select(pair => JobRecord.Read(pair.Value)),
        ];

        // A job that waits behind an earlier one of its order key is not stalled. A job that has already run is the
        // first of its order key.
        HashSet<string?> heldUp = [.. records.Where(record => record.DueAt > now).Select(record => record.OrderKey)];
        return records
            .Where(record =>
                record is not { OrderKey: { } key, Worker: null }
                || !(heldUp.Contains(key) || store.Get(keys.Order[key]) is not null)
            )
            .Select(record => (now - (record.DueSince ?? record.CreatedAt)).TotalSeconds)
            .Append(0)
            .Max();
    }
}
