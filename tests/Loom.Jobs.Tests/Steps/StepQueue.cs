using System.Collections.Concurrent;
using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>A queue in memory whose handlers a test sets by kind. Steps note what they do, and the test compares that.</summary>
internal sealed class StepQueue : IAsyncDisposable
{
    public const string Id = "j";

    private readonly ConcurrentDictionary<string, Func<JobContext, CancellationToken, Task>> handlers = [];
    private readonly ConcurrentQueue<string> notes = [];
    private readonly List<Worker> workers = [];

    public StepQueue(Func<WorkflowContext, Task>? workflow = null, LoomOptions? options = null)
    {
        Test = new SuiteStore(options);
        Jobs = Test.Store.Jobs("q");
        this["main"] = workflow ?? (_ => Task.CompletedTask);
    }

    public SuiteStore Test { get; }

    public JobQueue Jobs { get; }

    /// <summary>What the steps have done, in its order.</summary>
    public string Notes => string.Join(", ", notes);

    /// <summary>All keys of jobs but those of the workers.</summary>
    public string[] Keys =>
        [
            .. Test
                .Store.Local()
                .Range(KeyRange.Prefix("loom/jobs/"))
                .KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Key.Span))
                .Where(key => !key.Contains("/live/worker/", StringComparison.Ordinal)),
        ];

    /// <summary>The version that all workflows have from now on.</summary>
    public int Version { get; set; } = 1;

    public TimeSpan DoneRetention { get; init; } = new JobWorkerOptions().DoneRetention;

    public HashSet<string> Broken { get; } = [];

    /// <summary>Hears of each claim, before its handler runs.</summary>
    public Action<JobContext>? Claimed { get; set; }

    public Func<WorkflowContext, Task> this[string kind]
    {
        set => handlers[kind] = (job, _) => job.RunWorkflowAsync(value, Version);
    }

    /// <summary>Sets a handler that is no workflow.</summary>
    public void Plain(string kind, Func<JobContext, CancellationToken, Task> handler) => handlers[kind] = handler;

    public static JobOptions Of(string kind) => new() { Kind = kind };

    public Task Note(string text)
    {
        notes.Enqueue(text);
        return Task.CompletedTask;
    }

    /// <summary>A step that notes its name, and its undo.</summary>
    public Task Step(WorkflowContext job, string name, bool hasUndo = true) =>
        job.StepAsync(name, _ => Note(name), hasUndo ? _ => Note("undo " + name) : null);

    public Task Fail(WorkflowContext job, string name) =>
        job.StepAsync(
            name,
            async _ =>
            {
                await Note(name);
                throw new InvalidOperationException(name + " is broken");
            },
            options: new() { MaxAttempts = 1 }
        );

    /// <summary>A step with one attempt that notes its name. It and its undo fail while their notes are in <see cref="Broken"/>.</summary>
    public Task Fragile(WorkflowContext job, string name, bool hasUndo = false) =>
        job.StepAsync(name, _ => Try(name), hasUndo ? _ => Try("undo " + name) : null, new() { MaxAttempts = 1 });

    /// <summary>A clean-up with one <see cref="Fragile"/> step.</summary>
    public Task CleanUp(WorkflowContext job, string name) => job.CleanUpAsync(name, () => Fragile(job, name));

    /// <summary>Runs the job for this time, and checks its state and all notes so far.</summary>
    public async Task<JobInfo> ExpectAsync(JobState state, string allNotes, TimeSpan advance = default)
    {
        JobInfo info = await RunAsync(advance);
        Assert.That((info.State, Notes), Is.EqualTo((state, allNotes)), info.Error);
        return info;
    }

    /// <summary>Lets no worker look at the job while something happens.</summary>
    public async Task WhilePausedAsync(Func<Task> events)
    {
        await Jobs.PauseAsync();
        await events();
        await Jobs.ResumeAsync();
    }

    private Task Try(string note) => Broken.Contains(note) ? throw new IOException(note + " is broken") : Note(note);

    public Worker Start(Action<JobWorkerOptions>? configure = null, string queue = "q")
    {
        JobWorkerOptions options = new() { DoneRetention = DoneRetention };
        configure?.Invoke(options);
        SuiteProcess process = Test.StartProcess();
        CancellationTokenSource stop = new();
        Task running = process.Store.Jobs(queue).RunWorkerAsync(HandleAsync, options, stop.Token);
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

    public Task StopWorkersAsync() => Task.WhenAll(workers.Select(worker => worker.StopAsync()));

    public async ValueTask DisposeAsync()
    {
        await StopWorkersAsync();
        await Test.DisposeAsync();
    }

    private Task HandleAsync(JobContext job, CancellationToken ct)
    {
        Claimed?.Invoke(job);
        return handlers[job.Info.Kind!](job, ct);
    }

    internal sealed record Worker(SuiteProcess Process, CancellationTokenSource Stop, Task Running)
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
            catch (Exception error) when (isKilled && error is LoomException or ObjectDisposedException)
            {
                // A kill closes the store or the client under the worker.
            }
        }
    }
}
