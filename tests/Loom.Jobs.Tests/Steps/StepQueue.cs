using System.Collections.Concurrent;
using System.Text;
using Loom.Testing;
using Loom.TestSupport;

namespace Loom.Jobs.Tests.Steps;

/// <summary>A queue in memory whose handlers a test sets by kind. Steps note what they do, and the test compares that.</summary>
internal sealed class StepQueue : IAsyncDisposable
{
    public const string Id = "j";

    private readonly ConcurrentDictionary<string, Func<JobContext, CancellationToken, Task>> handlers = [];
    private readonly ConcurrentQueue<string> notes = [];
    private readonly List<Worker> workers = [];

    public StepQueue(Func<JobContext, CancellationToken, Task>? handler = null)
    {
        Jobs = Test.Store.Jobs("q");
        handlers["main"] = handler ?? ((_, _) => Task.CompletedTask);
    }

    public LoomTestStore Test { get; } = new();

    public JobQueue Jobs { get; }

    /// <summary>What the steps have done, in its order.</summary>
    public string Notes => string.Join(", ", notes);

    /// <summary>All keys of jobs but those of the workers.</summary>
    public string[] Keys =>
        [
            .. Test
                .Store.Range(KeyRange.Prefix("loom/jobs/"))
                .KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Key.Span))
                .Where(key => !key.Contains("/live/worker/", StringComparison.Ordinal)),
        ];

    public Func<JobContext, CancellationToken, Task> this[string kind]
    {
        set => handlers[kind] = value;
    }

    public static JobOptions Of(string kind) => new() { Kind = kind };

    public Task Note(string text)
    {
        notes.Enqueue(text);
        return Task.CompletedTask;
    }

    /// <summary>A step that notes its name, and its undo.</summary>
    public Task Step(JobContext job, string name, bool hasUndo = true) =>
        job.StepAsync(name, _ => Note(name), hasUndo ? _ => Note("undo " + name) : null);

    public Task Fail(JobContext job, string name) =>
        job.StepAsync(
            name,
            async _ =>
            {
                await Note(name);
                throw new InvalidOperationException(name + " is broken");
            },
            options: new() { MaxAttempts = 1 }
        );

    public Worker Start(Action<JobWorkerOptions>? configure = null, string queue = "q")
    {
        JobWorkerOptions options = new();
        configure?.Invoke(options);
        (LoomTestProcess process, CancellationTokenSource stop) = (Test.StartProcess(), new());
        Task running = process
            .Store.Jobs(queue)
            .RunWorkerAsync((job, ct) => handlers[job.Info.Kind!](job, ct), options, stop.Token);
        lock (workers)
        {
            workers.Add(new(process, stop, running));
            return workers[^1];
        }
    }

    public async Task EnqueueAsync(JobOptions? options = null, string id = Id) =>
        await Jobs.EnqueueAsync("payload", (options ?? new()) with { Id = id, Kind = options?.Kind ?? "main" });

    /// <summary>Starts a worker, enqueues the job, and runs it as far as it goes in this time.</summary>
    public async Task<JobInfo> BeginAsync(JobOptions? options = null, TimeSpan advance = default)
    {
        Start();
        await EnqueueAsync(options);
        return await RunAsync(advance);
    }

    public async Task<JobInfo> RunAsync(TimeSpan advance = default)
    {
        await Test.RunJobsAsync(advance);
        return await InfoAsync();
    }

    public async Task<JobInfo> InfoAsync(string id = Id) => (await Jobs.GetAsync(id))!.Info;

    public async Task<JobDetails> EndAsync(string id = Id) =>
        (await Jobs.WaitForCompletionAsync(id).WaitAsync(Wait.Timeout))!;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(workers.Select(worker => worker.StopAsync()));
        await Test.DisposeAsync();
    }

    internal sealed record Worker(LoomTestProcess Process, CancellationTokenSource Stop, Task Running)
    {
        private bool isKilled;

        public void Kill()
        {
            isKilled = true;
            Process.Kill();
            _ = Stop.CancelAsync();
        }

        public async Task StopAsync()
        {
            await Stop.CancelAsync();
            try
            {
                await Running.WaitAsync(Wait.Timeout);
            }
            catch (LoomException) when (isKilled) { }
        }
    }
}
