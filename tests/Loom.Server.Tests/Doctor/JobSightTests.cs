using Loom.Jobs;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Goal: the metrics and the doctor of a real member say what happens to its jobs.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class JobSightTests
{
    private string directory = null!;
    private LoomStore store = null!;
    private NodeServer server = null!;
    private string url = null!;

    [SetUp]
    public async Task StartAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-jobs-seen-").FullName;
        store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new()
        {
            ListenClientUrls = [url],
            Store = new LoomOptions { DataDirectory = directory },
        };
        server = await NodeServer.StartAsync(Task.FromResult<ILoomReplica>(store), settings, null);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await server.DisposeAsync();
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task Attempts_are_counted_by_kind_and_outcome_also_when_the_handler_ends_them()
    {
        JobQueue mail = new(store, "mail");
        string[] outcomes = ["done", "done", "failed", "dead", "dead", "postponed", "lost", "waiting"];
        string[] kinds =
        [
            "Returns",
            "Completes",
            "Throws",
            "ThrowsLast",
            "GivesUp",
            "Postpones",
            "IsCancelled",
            "Sleeps",
        ];
        foreach (string kind in kinds)
        {
            await mail.EnqueueAsync("", new() { Kind = kind, MaxAttempts = kind == "ThrowsLast" ? 1 : 5 });
        }

        async Task HandleAsync(JobContext job, CancellationToken token)
        {
            switch (job.Info.Kind)
            {
                case "Completes":
                    await job.CompleteAsync(token);
                    break;
                case "Throws" or "ThrowsLast":
                    throw new IOException("no route");
                case "GivesUp":
                    await job.FailAsync("no such user", retry: false, token);
                    break;
                case "Postpones":
                    await job.PostponeAsync(TimeSpan.FromDays(1), token);
                    break;
                case "Sleeps":
                    await job.RunWorkflowAsync(workflow => workflow.DelayAsync("day", TimeSpan.FromDays(1)));
                    break;
                case "IsCancelled":
                    await mail.CancelAsync(job.Id, CancellationToken.None);
                    await Task.Delay(Timeout.Infinite, token);
                    break;
            }
        }

        await RunUntilAsync(
            mail,
            HandleAsync,
            [
                .. kinds.Zip(outcomes, (kind, outcome) =>
                    $$"""loom_job_attempts_total{queue="mail",kind="{{kind}}",outcome="{{outcome}}"} 1"""
                ),
                """loom_job_duration_seconds_count{queue="mail",kind="Throws"} 1""",
                """loom_job_wait_seconds_count{queue="mail",kind="Throws"} 1""",
                """loom_queue_jobs{queue="mail",state="waiting"} 3""",
                """loom_queue_jobs{queue="mail",state="done"} 2""",
                """loom_queue_jobs{queue="mail",state="dead"} 2""",
                """loom_queue_jobs{queue="mail",state="cancelled"} 1""",
                """loom_queue_oldest_due_seconds{queue="mail"} 0""",
            ]
        );
        await mail.PauseAsync();
        await DoctorRun.UntilAsync(run => run.Names("jobs-dead", "queue-paused"), "--endpoints", url);
    }

    [Test]
    public async Task The_wait_counts_from_the_due_time_and_a_queue_without_a_worker_is_found()
    {
        // Enqueued ten hours ago, and due since two hours. It is not ready yet, because no worker has fired its timer.
        JobQueue earlier = new(
            (write, token) => new(store.TransactAsync(write, null, token)),
            "mail",
            new TenHoursAgo()
        );
        await earlier.EnqueueAsync("", new() { Kind = "Send", Delay = TimeSpan.FromHours(8) });
        await DoctorRun.UntilAsync(run => run.Names("jobs-overdue", "jobs-without-worker"), "--endpoints", url);

        await RunUntilAsync(
            new JobQueue(store, "mail"),
            (_, _) => Task.CompletedTask,
            [
                """loom_job_wait_seconds_bucket{queue="mail",kind="Send",le="3600"} 0""",
                """loom_job_wait_seconds_bucket{queue="mail",kind="Send",le="21600"} 1""",
                """loom_queue_oldest_due_seconds{queue="mail"} 0""",
            ]
        );
    }

    [Test]
    public async Task Jobs_that_need_a_person_have_a_metric_and_a_finding()
    {
        JobQueue shop = new(store, "shop");
        await shop.EnqueueManyAsync(["bug", "undo", "clean-up"], id => new() { Id = id, Kind = "Order" });
        await new JobQueue(store, "shpo").EnqueueAsync("", new() { Kind = "Order" });

        await RunUntilAsync(
            shop,
            (job, _) => job.RunWorkflowAsync(OrderAsync),
            [
                """loom_queue_jobs{queue="shop",state="parked"} 1""",
                """loom_queue_jobs{queue="shop",state="waiting"} 0""",
                """loom_queue_jobs_awaiting_undo{queue="shop"} 2""",
                """loom_queue_jobs_without_worker{queue="shop"} 0""",
                """loom_queue_jobs_without_worker{queue="shpo"} 1""",
            ]
        );
        await DoctorRun.UntilAsync(
            run => run.Names("jobs-dead", "jobs-await-undo", "jobs-parked", "jobs-without-worker"),
            "--endpoints",
            url
        );

        static Task RefuseAsync(CancellationToken token) => throw new JobFailedException("refused");

        static async Task OrderAsync(WorkflowContext job)
        {
            await job.StepAsync("charge", _ => Task.CompletedTask, RefuseAsync);
            await (
                job.Id switch
                {
                    "undo" => job.StepAsync("ship", RefuseAsync),
                    "clean-up" => job.CleanUpAsync("close", () => job.StepAsync("release", RefuseAsync)),
                    _ => throw new FormatException("a bug"),
                }
            );
        }
    }

    [Test]
    public async Task The_series_are_bounded_however_many_queues_and_kinds_there_are()
    {
        JobQueue many = new(store, "a");
        await many.EnqueueManyAsync(Enumerable.Range(0, 130), i => new() { Kind = $"K{i}" });
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => new JobQueue(store, $"q{i}").PauseAsync()));
        string[] lines = await RunUntilAsync(
            many,
            (_, _) => Task.CompletedTask,
            ["""loom_job_attempts_total{queue="/other",kind="/other",outcome="done"} 30"""]
        );
        Assert.That(
            lines.Count(line => line.StartsWith("loom_queue_paused", StringComparison.Ordinal)),
            Is.EqualTo(50)
        );
    }

    /// <summary>Runs a worker until /metrics has these lines, and returns all its lines.</summary>
    private async Task<string[]> RunUntilAsync(
        JobQueue queue,
        Func<JobContext, CancellationToken, Task> handler,
        string[] wanted
    )
    {
        using HttpClient http = new();
        using CancellationTokenSource stop = new();
        JobWorkerOptions options = new()
        {
            SilenceTimeout = TimeSpan.FromHours(1),
            RetryPolicy = (_, _) => TimeSpan.FromDays(1),
        };
        Task worker = queue.RunWorkerAsync(handler, options, stop.Token);
        try
        {
            return await Wait.UntilAsync(
                async () => (await http.GetStringAsync(new Uri(url + "/metrics"))).Split('\n'),
                lines => !wanted.Except(lines).Any(),
                lines => string.Join('\n', wanted.Except(lines))
            );
        }
        finally
        {
            await stop.CancelAsync();
            await worker;
        }
    }

    private sealed class TenHoursAgo : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(-10);
    }
}
