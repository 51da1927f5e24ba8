namespace Loom.Jobs;

/// <summary>The open jobs of a queue that no living worker takes, as after a misspelled name or a removed handler.</summary>
internal readonly record struct UnservedJobs
{
    /// <summary>How many ready jobs, and how many later ones, are read. Generated ids sort by age, so these are the oldest.</summary>
    private const int Sample = 100;

    private const int MaxKinds = 5;

    /// <summary>
    /// How many open jobs have no worker. If the queue has workers for other kinds, only a sample is counted. It is 0
    /// during a pause.
    /// </summary>
    public long Count { get; init; }

    /// <summary>Some kinds of the jobs without a worker, as text. It is null if no kind has a worker, or each has one.</summary>
    public string? Kinds { get; init; }

    public static async Task<UnservedJobs> ReadAsync(JobQueue queue, JobQueueStatus status, CancellationToken token)
    {
        long open = status.Waiting + status.Running + status.Parked;
        if (open == 0 || status.IsPaused)
        {
            return default;
        }

        IReadOnlyList<JobWorkerInfo> workers = await queue.ListWorkersAsync(token).ConfigureAwait(false);
        if (workers.Count == 0)
        {
            return new() { Count = open };
        }

        List<string> kinds = [];
        foreach (JobKeys.Folder folder in queue.Keys.FoldersOf(JobState.Waiting))
        {
            RangeQuery first = new(folder.All) { Limit = Sample, SkipsCount = true };
            RangeResult page = await queue.Reads.PageAsync(first, [], token).ConfigureAwait(false);
            kinds.AddRange(page.KeyValues.Select(pair => JobRecord.Read(pair.Value).Kind).OfType<string>());
        }

        kinds.RemoveAll(kind => workers.Any(worker => worker.Takes(kind)));
        IEnumerable<string> named = kinds.Distinct().Take(MaxKinds).Select(PrintableName.Printable);
        return kinds.Count == 0 ? default : new() { Count = kinds.Count, Kinds = string.Join(", ", named) };
    }
}
