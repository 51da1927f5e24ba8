using Loom.Jobs;

namespace Loom.TestSupport;

/// <summary>Runs the jobs of a queue until it is disposed of. By default it is named w1, and nothing happens by time.</summary>
internal sealed class RunningWorker : IAsyncDisposable
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly CancellationTokenSource stop = new();
    private readonly Task running;

    public RunningWorker(
        JobQueue queue,
        Func<JobContext, CancellationToken, Task> handler,
        JobWorkerOptions? options = null
    )
    {
        options ??= new()
        {
            Name = "w1",
            SilenceTimeout = Day,
            RetryPolicy = (_, _) => Day,
        };
        running = queue.RunWorkerAsync(handler, options, stop.Token);
    }

    public static Task UntilAsync(JobQueue queue, string id, Func<JobInfo, bool> isReached) =>
        Wait.UntilAsync(async () => (await queue.GetAsync(id))!.Info, isReached, job => $"{job}");

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await running;
        stop.Dispose();
    }
}
