using Loom.Jobs;

/// <summary>The calls of run.py with CALLS=workflows: 64 jobs at once, in a process with one member.</summary>
internal sealed class WorkflowCalls
{
    private const int JobsAtOnce = 64;
    private const int CallsInJob = 7;

    private readonly SemaphoreSlim ended = new(0);
    private readonly JobQueue jobs;

    public WorkflowCalls(ILoomStore store)
    {
        jobs = store.Jobs("q");
        _ = jobs.RunWorkerAsync(HandleAsync, new() { MaxConcurrency = JobsAtOnce }, CancellationToken.None);
    }

    public Dictionary<string, Func<Task<int>>> Kinds =>
        new()
        {
            ["plain job"] = () => RunAsync("plain", rounds: 16),
            ["workflow of seven steps"] = () => RunAsync("steps", rounds: 12),
            ["workflow of seven delays of 50 ms"] = () => RunAsync("delays", rounds: 1),
            ["workflow of seven children"] = () => RunAsync("children", rounds: 2),
        };

    private async Task<int> RunAsync(string work, int rounds)
    {
        await Task.WhenAll(Enumerable.Range(0, JobsAtOnce).Select(_ => EnqueueInTurnAsync()));

        // The ends of the last jobs are still being written, and belong to this turn.
        await Task.Delay(20);
        return rounds * JobsAtOnce;

        async Task EnqueueInTurnAsync()
        {
            for (int round = 0; round < rounds; round++)
            {
                await jobs.EnqueueAsync(new Order(work));
                await ended.WaitAsync();
            }
        }
    }

    private Task HandleAsync(JobContext job, CancellationToken token) =>
        job.GetPayload<Order>().Work switch
        {
            "child" => Task.CompletedTask,
            "plain" => Task.FromResult(ended.Release()),
            var work => job.RunWorkflowAsync(workflow => RunWorkflowAsync(workflow, work)),
        };

    private async Task RunWorkflowAsync(WorkflowContext job, string work)
    {
        for (int i = 0; i < CallsInJob; i++)
        {
            await (
                work switch
                {
                    "steps" => job.StepAsync($"s{i}", _ => Task.FromResult(1)),
                    "delays" => job.DelayAsync($"s{i}", TimeSpan.FromMilliseconds(50)),
                    _ => job.CallChildAsync($"s{i}", new Order("child")),
                }
            );
        }

        ended.Release();
    }

    internal sealed record Order(string Work);
}
