namespace Loom.Jobs;

/// <summary>
/// Summarizes the queues for the dashboard, the metrics and the doctor. It reads only the local replica, so it works
/// without a quorum, and it reads a bounded number of keys.
/// </summary>
internal static class QueueSurvey
{
    public const int MostQueues = 50;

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
        JobQueueStatus status = await queue.GetOwnStatusAsync(token).ConfigureAwait(false);
        StoreInfo info = await store.GetInfoAsync(token).ConfigureAwait(false);
        bool isPaused = status.IsPaused || info.IsPausedAfterRestore;
        OverdueJob? oldest = null;
        if (!isPaused)
        {
            IReadOnlyList<JobWorkerInfo> workers = await queue.ListWorkersAsync(token).ConfigureAwait(false);
            oldest = new OverdueJobs(store, queue.Keys, workers).FindOldest();
        }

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
            OldestDueSeconds = oldest?.Age.TotalSeconds ?? 0,
            OldestDue = oldest?.Subject,
            OldestDueCause = oldest?.Cause,
        };
    }
}
