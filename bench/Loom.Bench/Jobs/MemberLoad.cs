using System.Diagnostics;
using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>
/// The producers and the worker of one member. An enqueue takes a place, and a handler frees one in the member that
/// runs it. So the places of all members bound the backlog, and the members need not talk about it.
/// </summary>
internal sealed class MemberLoad
{
    private readonly bool hasSteps;
    private readonly JobQueue jobs;
    private readonly SemaphoreSlim places;
    private readonly CancellationTokenSource stopProducers = new();
    private readonly CancellationTokenSource stopWorkers = new();
    private readonly Task producing;
    private readonly Task working;
    private long enqueued;
    private long completed;

    public MemberLoad(ILoomReplica store, string queue, int workers, int places, bool hasSteps)
    {
        this.hasSteps = hasSteps;
        this.places = new SemaphoreSlim(places);
        jobs = new JobQueue(store, queue);
        working = jobs.RunWorkerAsync(
            hasSteps ? HandleStepsAsync : HandleAsync,
            new JobWorkerOptions { MaxConcurrency = workers },
            stopWorkers.Token
        );
        producing = Task.WhenAll(Enumerable.Range(0, workers).Select(_ => Task.Run(ProduceAsync)));
    }

    public MemberSample Sample() => new(Stopwatch.GetTimestamp(), Interlocked.Read(ref completed));

    /// <summary>Returns how many jobs this member enqueued.</summary>
    public async Task<long> StopProducersAsync()
    {
        await stopProducers.CancelAsync();
        await producing;
        return enqueued;
    }

    /// <summary>Waits until the queue is empty. Returns how many jobs this member completed.</summary>
    public async Task<long> StopWorkersAsync()
    {
        await JobLoad.UntilAsync(
            "the end of Loom's backlog",
            async () => working.IsCompleted || await JobsNode.OpenAsync(jobs) == 0,
            CancellationToken.None
        );
        await stopWorkers.CancelAsync();
        await working;
        return completed;
    }

    private async Task ProduceAsync()
    {
        try
        {
            while (true)
            {
                await places.WaitAsync(stopProducers.Token);
                await (hasSteps ? JobShapes.EnqueueWithStepsAsync(jobs) : JobShapes.EnqueueAsync(jobs));
                Interlocked.Increment(ref enqueued);
            }
        }
        catch (OperationCanceledException) when (stopProducers.IsCancellationRequested) { }
    }

    /// <summary>
    /// The usual handler, which returns and leaves the completion to the worker. A worker has at most twice its
    /// concurrency of completions under way, and the run checks at its end that the queue is empty.
    /// </summary>
    private Task HandleAsync(JobContext job, CancellationToken token)
    {
        Interlocked.Increment(ref completed);
        places.Release();
        return Task.CompletedTask;
    }

    private async Task HandleStepsAsync(JobContext job, CancellationToken token) =>
        await (await JobShapes.RunStepsAsync(job) ? HandleAsync(job, token) : Task.CompletedTask);
}

/// <summary>A member's completions at a moment of <see cref="Stopwatch"/>.</summary>
internal sealed record MemberSample(long Timestamp, long Completed);
