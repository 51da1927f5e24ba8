using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Jobs.Tests;

/// <summary>A queue with runners whose handler a test sets. It notes each attempt that begins.</summary>
internal sealed class RunningQueue : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly List<Task> runners = [];
    private readonly ConcurrentQueue<string> begun = [];

    public RunningQueue(LoomOptions? options = null)
    {
        Test = new SuiteStore(options);
        Jobs = new JobQueue(Test.Store, "q");
    }

    public SuiteStore Test { get; }

    public JobQueue Jobs { get; }

    public Func<JobContext, CancellationToken, Task> Handler { get; set; } = (_, _) => Task.CompletedTask;

    /// <summary>The job's id for each run of the handler.</summary>
    public string[] Begun => [.. begun];

    /// <summary>A long lease, so that a day of the clock needs few renewals.</summary>
    public RunningQueue Start(int runners = 1, Action<JobWorkerOptions>? configure = null)
    {
        JobWorkerOptions options = new() { SilenceTimeout = TimeSpan.FromDays(1), DrainTimeout = TimeSpan.Zero };
        configure?.Invoke(options);
        for (int i = 0; i < runners; i++)
        {
            this.runners.Add(Jobs.RunWorkerAsync(HandleAsync, options, stop.Token));
        }

        return this;
    }

    /// <summary>The ids of the jobs that ran, for each revision of the store. So a test sees every overlap.</summary>
    public IEnumerable<string[]> ClaimsAtEachRevision()
    {
        for (long revision = Test.Store.Local().Status.Revision.Number; revision > 0; revision--)
        {
            RangeResult running = Test.Store.Local().Range(new(Jobs.Keys.Running.All) { Revision = new(revision) });
            yield return [.. running.KeyValues.Select(pair => Jobs.Keys.Running.IdOf(pair.Key)!)];
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(runners).WaitAsync(JobTesting.Limit);
        await Test.DisposeAsync();
        stop.Dispose();
    }

    private Task HandleAsync(JobContext job, CancellationToken token)
    {
        begun.Enqueue(job.Id);
        return Handler(job, token);
    }
}
