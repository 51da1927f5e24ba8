using System.Collections.Concurrent;
using Loom.Testing;

namespace Loom.Store.Tests.Jobs;

/// <summary>A queue in memory with runners whose handler a test sets. It notes each attempt that begins.</summary>
internal sealed class RunningQueue : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly List<Task> runners = [];
    private readonly ConcurrentQueue<string> begun = [];

    public RunningQueue(LoomOptions? options = null)
    {
        Test = new LoomTestStore(options);
        Jobs = new LoomJobs(Test.Store, "q");
    }

    public LoomTestStore Test { get; }

    public LoomJobs Jobs { get; }

    public Func<JobClaim, CancellationToken, Task> Handler { get; set; } = (_, _) => Task.CompletedTask;

    /// <summary>Ids, without the graph's for steps.</summary>
    public string[] Begun => [.. begun];

    /// <summary>A long lease, so that a day of the clock needs few renewals.</summary>
    public RunningQueue Start(int runners = 1, Action<JobWorkerOptions>? configure = null)
    {
        JobWorkerOptions options = new() { TimeToLive = TimeSpan.FromDays(1), DrainTimeout = TimeSpan.Zero };
        configure?.Invoke(options);
        for (int i = 0; i < runners; i++)
        {
            this.runners.Add(Jobs.RunAsync(HandleAsync, options, stop.Token));
        }

        return this;
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(runners).WaitAsync(JobTesting.Limit);
        await Test.DisposeAsync();
        stop.Dispose();
    }

    private Task HandleAsync(JobClaim job, CancellationToken token)
    {
        begun.Enqueue(job.Info.Graph is { } graph ? job.Id[(graph.Length + 2)..] : job.Id);
        return Handler(job, token);
    }
}
