using Loom.Jobs;

/// <summary>The calls of run.py with CALLS=pages: lists of a queue that has 75,000 done jobs.</summary>
internal static class JobPages
{
    private const int DoneJobs = 75_000;

    public static async Task<Dictionary<string, Func<Task<int>>>> PrepareAsync(ILoomStore store)
    {
        // Ids that callers choose are in no order of time, which is the harder case.
        JobQueue generated = await FillAsync(store.Jobs("generated"), _ => null);
        JobQueue chosen = await FillAsync(store.Jobs("chosen"), _ => new() { Id = Guid.NewGuid().ToString() });
        return new()
        {
            ["newest 20 done jobs"] = () => ListAsync(generated, JobState.Done, 20),
            ["newest 20 done jobs with random ids"] = () => ListAsync(chosen, JobState.Done, 20),
            ["newest 20 jobs of any state with random ids"] = () => ListAsync(chosen, null, 20),
            ["newest 1000 done jobs with random ids"] = () => ListAsync(chosen, JobState.Done, 1000),
        };
    }

    private static async Task<JobQueue> FillAsync(JobQueue jobs, Func<Mail, JobOptions?> options)
    {
        using CancellationTokenSource stop = new();
        Task worker = jobs.RunWorkerAsync((_, _) => Task.CompletedTask, new() { MaxConcurrency = 64 }, stop.Token);
        foreach (Mail[] some in Enumerable.Range(0, DoneJobs).Select(number => new Mail(number)).Chunk(500))
        {
            await jobs.EnqueueManyAsync(some, options);
        }

        while ((await jobs.GetStatusAsync()).Done < DoneJobs)
        {
            await Task.Delay(100);
        }

        await stop.CancelAsync();
        await worker;
        return jobs;
    }

    private static async Task<int> ListAsync(JobQueue jobs, JobState? state, int count)
    {
        int found = await jobs.ListAsync(new JobFilter { State = state }).Take(count).CountAsync();
        return found == count ? 1 : throw new InvalidOperationException($"The list has {found} jobs.");
    }

    internal sealed record Mail(int Number);
}
