using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>No job is lost to its key, to a planned stop, or to a job beside it that kills the process.</summary>
[OnEachStore]
internal sealed class JobSurvivalTests
{
    private static readonly TimeSpan LeaseEnds = TimeSpan.FromSeconds(20);

    [Test]
    public async Task A_job_replaces_a_dead_or_cancelled_one_and_inherits_nothing(
        [Values] bool dies,
        [Values] bool isInTransaction
    )
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        JobOptions keyed = Plain with { Id = "k", ReplaceExisting = true };
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueuePlainAsync(B("old"), keyed);
        JobContext old = await worker.NextAsync();
        await old.HeartbeatAsync(B("half"));
        await (dies ? old.FailAsync("no", retry: false) : jobs.CancelAsync("k"));
        await old.Held.DisposeAsync();

        await (
            isInTransaction
                ? test.Store.CommitAsync(t => t.Enqueue(jobs, B(""), keyed))
                : (Task)jobs.EnqueuePlainAsync(keyed)
        );

        Assert.That(await jobs.IdsAsync(), Is.EqualTo(await jobs.IdsAsync(JobState.Waiting)).And.Length.EqualTo(1));
        JobContext job = await worker.NextAsync();
        Assert.That((job.Payload.Length, job.Progress.Length, job.Info.Attempts), Is.EqualTo((0, 0, 1)));
        Assert.That(async () => await old.Fenced.PutAsync("late", 1), Throws.TypeOf<FenceLostException>());
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_enqueue_says_whether_it_has_added_a_job([Values] bool deduplicates)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Deduplicates = deduplicates;
        JobQueue jobs = new(store, "q");
        JobOptions keyed = new() { Id = "k" };
        Assert.That(await jobs.TryEnqueuePlainAsync(1, keyed), Is.True);
        Assert.That(await jobs.TryEnqueuePlainAsync(2, keyed), Is.False);
    }

    [Test]
    public async Task A_stop_lets_a_handler_finish_and_begins_no_other_job()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        using CancellationTokenSource stop = new();
        await jobs.EnqueuePlainAsync(new() { Id = "first" });
        await jobs.EnqueuePlainAsync(new() { Id = "second" });
        await jobs.RunWorkerAsync(
                async (_, token) =>
                {
                    await stop.CancelAsync();
                    await Task.Delay(20, token);
                },
                new() { MaxConcurrency = 1, DrainTimeout = Limit },
                stop.Token
            )
            .WaitAsync(Limit);

        Assert.That((await jobs.InfoAsync("first")).State, Is.EqualTo(JobState.Done));
        Assert.That((await jobs.InfoAsync("second")).Attempts, Is.Zero);
    }

    /// <summary>A client library wraps the cancellation; another service has stopped first; the handler never ends.</summary>
    [Test]
    [Needs(Need.Memory)]
    public async Task No_attempt_counts_once_the_host_stops_unless_it_is_the_only_one(
        [Values("wraps", "fails early", "hangs")] string way,
        [Values(1, 2)] int attempts
    )
    {
        await using SuiteStore test = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder
            .Services.AddLoom(_ => { })
            .AddJobHandler<Stubborn>("q", options => options.DrainTimeout = TimeSpan.Zero);
        builder.Services.UseSuiteStore(test);
        TaskCompletionSource began = new();
        builder.Services.AddSingleton(began);
        using IHost host = builder.Build();
        await host.StartAsync();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueueAsync(new Tick(), new() { Id = way, MaxAttempts = attempts });
        await began.Task.WaitAsync(Limit);

        if (way == "fails early")
        {
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            await Wait.UntilAsync(
                async () => (await jobs.InfoAsync(way)).State != JobState.Running,
                "the handler has ended"
            );
        }

        using CancellationTokenSource shutdown = new(way == "hangs" ? TimeSpan.FromMilliseconds(200) : Limit);
        await host.StopAsync(shutdown.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        JobInfo job = await jobs.InfoAsync(way);
        Assert.That(
            (job.State, job.Attempts),
            Is.EqualTo(attempts == 1 ? (JobState.Parked, 1) : (JobState.Waiting, 0))
        );
    }

    /// <summary>A supervisor starts a new process after each death. Neighbours end only in a process without the killer.</summary>
    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_that_kills_its_process_waits_runs_alone_and_is_put_aside_without_its_neighbours()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        for (int i = 0; i < 6; i++)
        {
            await jobs.EnqueuePlainAsync(new() { Id = i == 2 ? "killer" : $"{i}" });
        }

        List<int> victims = [];
        while ((await jobs.IdsAsync(JobState.Dead)).Length == 0)
        {
            SuiteProcess process = test.StartProcess();
            using CancellationTokenSource stop = new();
            ConcurrentDictionary<string, bool> running = [];
            async Task HandleAsync(JobContext job, CancellationToken token)
            {
                running[job.Id] = true;
                await Task.Delay(job.Id == "killer" || victims.Count < 2 ? Timeout.Infinite : 5, token);
                running.Remove(job.Id, out _);
            }

            Task worker = new JobQueue(process.Store, "q").RunWorkerAsync(
                HandleAsync,
                new() { DrainTimeout = TimeSpan.Zero },
                stop.Token
            );
            if (victims.Count is 2 or 3)
            {
                await Wait.UntilAsync(
                    async () => (await jobs.InfoAsync("killer")).DueAt is not null || running.ContainsKey("killer"),
                    "a takeover"
                );
                TimeSpan? pause = (await jobs.InfoAsync("killer")).DueAt - test.Time.GetUtcNow();
                Assert.That(pause, Is.EqualTo(TimeSpan.FromSeconds(30)), "from the second takeover on, the job waits");
                await Wait.UntilAsync(
                    async () => (await jobs.AllAsync()).All(job => job.Takeovers >= 2),
                    "the neighbours wait too"
                );
                await test.AdvanceAsync(pause.Value);
            }

            await Wait.UntilAsync(
                async () =>
                    (running.ContainsKey("killer") && (victims.Count >= 2 || running.Count == 6))
                    || (await jobs.IdsAsync(JobState.Dead)).Length > 0,
                "the killer runs or is dead"
            );
            if (running.ContainsKey("killer"))
            {
                await Task.Delay(20);
                victims.Add((await jobs.IdsAsync(JobState.Running)).Length);
                process.Kill();
            }
            else
            {
                await Wait.UntilAsync(
                    async () => (await jobs.IdsAsync(JobState.Done)).Length == 5,
                    "the neighbours are done"
                );
            }

            await stop.CancelAsync();
            await worker.WaitAsync(Limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await test.AdvanceAsync(LeaseEnds);
        }

        Assert.That(victims, Is.EqualTo(new[] { 6, 6, 1, 1 }));
        Assert.That(await jobs.IdsAsync(JobState.Dead), Is.EqualTo(new[] { "killer" }));
    }

    internal sealed class Stubborn(IHostApplicationLifetime host, TaskCompletionSource began) : IJobHandler<Tick>
    {
        public async Task RunAsync(Tick payload, JobContext job, CancellationToken cancellationToken)
        {
            began.TrySetResult();
            CancellationToken token = job.Id switch
            {
                "wraps" => cancellationToken,
                "fails early" => host.ApplicationStopping,
                _ => CancellationToken.None,
            };
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new IOException("The request was aborted.");
        }
    }
}
