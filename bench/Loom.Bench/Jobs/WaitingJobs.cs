using System.Diagnostics;

namespace Loom.Bench.Jobs;

/// <summary>A member works off jobs that are all there before the clock starts.</summary>
internal static class WaitingJobs
{
    public static async Task FillAsync(LoomJobs jobs, int count)
    {
        foreach (int[] some in Enumerable.Range(0, count).Chunk(1000))
        {
            await JobShapes.EnqueueManyAsync(jobs, some.Length);
        }
    }

    /// <summary>Returns the seconds from the worker's start until the last completion is durable.</summary>
    public static async Task<double> DrainAsync(LoomJobs jobs, int workers, int count)
    {
        using CancellationTokenSource stop = new();
        TaskCompletionSource last = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int left = count;
        Stopwatch watch = Stopwatch.StartNew();
        Task working = jobs.RunAsync(
            (_, _) => Task.FromResult(Interlocked.Decrement(ref left) == 0 && last.TrySetResult()),
            new() { Concurrency = workers },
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
