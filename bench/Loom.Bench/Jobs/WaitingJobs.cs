using System.Diagnostics;
using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>A member works off jobs that are all there before the clock starts.</summary>
internal static class WaitingJobs
{
    public static async Task FillAsync(JobQueue jobs, int count)
    {
        foreach (int[] some in Enumerable.Range(0, count).Chunk(1000))
        {
            await JobShapes.EnqueueManyAsync(jobs, some.Length);
        }
    }

    /// <summary>Returns the seconds from the worker's start until the last completion is durable.</summary>
    public static async Task<double> DrainAsync(JobQueue jobs, int workers, int count)
    {
        using CancellationTokenSource stop = new();
        TaskCompletionSource last = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int left = count;
        Stopwatch watch = Stopwatch.StartNew();
        Task working = jobs.RunWorkerAsync(
            (_, _) => Task.FromResult(Interlocked.Decrement(ref left) == 0 && last.TrySetResult()),
            new() { MaxConcurrency = workers },
            stop.Token
        );
        await Task.WhenAny(last.Task, working).WaitAsync(JobLoad.Timeout);

        // The queue is counted only now, so that the counting costs the run nothing.
        while (await JobsNode.OpenAsync(jobs) > 0 && !working.IsCompleted)
        {
            await (
                watch.Elapsed < JobLoad.Timeout
                    ? Task.Delay(2)
                    : throw new TimeoutException("Some jobs are still open.")
            );
        }

        double seconds = watch.Elapsed.TotalSeconds;
        await stop.CancelAsync();
        await working;
        return seconds;
    }
}
