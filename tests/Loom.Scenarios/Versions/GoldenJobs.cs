using System.Diagnostics;
using Loom.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using Parcel = Loom.Scenarios.Versions.GoldenJobHandlers.Parcel;

namespace Loom.Scenarios.Versions;

/// <summary>
/// Makes jobs in many states through the public API. Golden files record what this stores, so put a new case into a
/// new queue, and leave the others and the moves of the clock as they are.
/// </summary>
internal sealed class GoldenJobs(LoomTestStore test)
{
    public static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(10);

    public async Task MakeAsync()
    {
        GoldenJobHandlers handlers = new(test.Time, "first");
        JobWorkerOptions options = handlers.Options();
        options.DoneRetention = TimeSpan.FromMinutes(100);
        options.DeadRetention = TimeSpan.FromHours(6);

        await AddOldJobsAsync();
        await RunAsync(TimeSpan.FromMinutes(130));
        await AddRecentJobsAsync();
        await RunAsync(TimeSpan.FromMinutes(3));
        await Queue("retried").RetryAsync("job");
        await Queue("undo-skipped").SkipFailedUndoAsync("job");
        await Queue("undo-retried").RetryAsync("job");
        await Queue("parent-stopped").CancelAsync("sleeper");
        await Queue("child-undo-retried").RetryAsync("saga");
        await Queue("parent-overdue").RetryAsync("fails");
        await Queue("left-over").RetryAfterCleanUpAsync("job");
        await Queue("rerun").RetryAsync("job");
        await RunAsync(TimeSpan.FromMinutes(1));

        await AddCrashingJobsAsync();
        string[] crashing = ["crashed", "crashed-step", "step-in-doubt", "in-doubt"];
        await CrashAsync("second", [.. crashing, "interrupted"], hanging: 9, parked: 0);
        await Queue("interrupted").CancelAsync("job");
        await test.AdvanceAsync(2 * Silence);
        await CrashAsync("third", crashing, hanging: 3, parked: 5);
        await RunAsync(TimeSpan.Zero, "interrupted");

        await AddWaitingJobsAsync();
        await SignalAsync();
        await DecideAsync();
        await test.AdvanceAsync(TimeSpan.FromSeconds(1));

        async Task RunAsync(TimeSpan time, string? only = null)
        {
            IReadOnlyList<string> queues = only is not null ? [only] : await JobQueue.ListNamesAsync(test.Store);
            await using GoldenJobWorkers workers = new(test.Store, queues, handlers, options);
            await test.RunJobsAsync(time);
        }
    }

    private JobQueue Queue(string name) => test.Store.Jobs(name);

    private Task<string> AddAsync(string queue, string id, string kind, JobOptions? options = null) =>
        AddAsync(queue, id, kind, $"for {id}", options);

    private Task<string> AddAsync<T>(string queue, string id, string kind, T payload, JobOptions? options = null) =>
        Queue(queue).EnqueueAsync(payload, (options ?? new()) with { Id = id, Kind = kind });

    private async Task AddOldJobsAsync()
    {
        await AddAsync("ended", "remembered", "ok");
        await AddAsync("sleeping", "job", "sleeper");
        await AddAsync("rerun", "job", "uncommitted");
        await AddAsync("child-undone", "job", "failing-parent");
        await AddAsync("undo-failed", "job", "saga", "stuck");
        await AddAsync("undo-skipped", "job", "saga", "stuck");
        await AddAsync("undo-retried", "job", "saga", "stuck");
        await AddAsync("child-undo-failed", "saga", "parent", "stuck");
        await AddAsync("child-undo-retried", "saga", "parent", "stuck");
        await Queue("schedules")
            .ScheduleAsync(
                "twice",
                "0 2,9 * * *",
                "for twice",
                new()
                {
                    Kind = "ok",
                    TimeZone = "Europe/Berlin",
                    CatchUp = JobCatchUp.Each,
                    Priority = 4,
                    MaxAttempts = 6,
                    Timeout = TimeSpan.FromMinutes(7),
                    Version = 2,
                }
            );
        await Queue("skipping")
            .ScheduleAsync("busy", "0,45 2 1 1 *", "for busy", new() { Kind = "flaky", SkipIfRunning = true });
        await Queue("schedules").ScheduleAsync("paused", "0 5 * * *", "for paused", new() { Kind = "ok" });
        await Queue("schedules").SetSchedulePausedAsync("paused", true);
    }

    private async Task AddRecentJobsAsync()
    {
        DateTimeOffset now = test.Time.GetUtcNow();
        await AddAsync("ended", "done", "ok");
        await AddAsync("ended", "dead", "fails", new JobOptions { MaxAttempts = 1 });
        await AddAsync("ended", "cancelled", "ok", new JobOptions { Delay = TimeSpan.FromHours(1) });
        await Queue("ended").CancelAsync("cancelled");
        await AddAsync("overdue", "job", "fails", new JobOptions { Deadline = now.AddMinutes(2) });
        await AddAsync("deadline", "job", "fails", new JobOptions { Deadline = now.AddMinutes(150) });
        await AddAsync("attempts", "job", "fails", new JobOptions { MaxAttempts = 3 });
        await AddAsync("retried", "job", "fails", new JobOptions { MaxAttempts = 1 });
        await AddAsync("parked", "job", "unreadable");
        await AddAsync("order-key", "first", "flaky", new JobOptions { OrderKey = "account" });
        await AddAsync("order-key", "after", "ok", new JobOptions { OrderKey = "account", Priority = 9 });
        await Queue("limited").SetConcurrencyLimitAsync(3);
        await Queue("limited").SetRateLimitAsync(new(2, TimeSpan.FromMinutes(90)));
        foreach (string id in (string[])["c", "b", "a"])
        {
            await AddAsync("limited", id, "ok");
        }

        await AddAsync("step-retry", "job", "sleeper", new JobOptions { MaxAttempts = 2 });
        await AddAsync("replaced", "job", "loop", "1");
        await AddAsync("loop", "job", "loop", "0");
        await AddAsync("undone", "job", "saga");
        await AddAsync("cleaned", "refused", "cleaner");
        await AddAsync("cleaned", "forced", "cleaner");
        await AddAsync("left-over", "job", "cleaner");
        await AddAsync("late-result", "job", "uncommitted");
        await AddAsync("terminated", "with-undo", "sleeper");
        await AddAsync("terminated-at-once", "without-undo", "sleeper");

        // The id of a parent is the kind of its last child.
        await AddAsync("parent", "loop", "parent", "0", new JobOptions { OrderKey = "family", Priority = 3 });
        await AddAsync("parent-overdue", "fails", "parent", new JobOptions { Deadline = now.AddMinutes(2) });
        await AddAsync("parent-stopped", "sleeper", "parent");
        await AddAsync("parent-cancelled", "sleeper", "parent");
    }

    private async Task AddCrashingJobsAsync()
    {
        await AddAsync("crashed", "one", "hangs", new JobOptions { ConcurrencyKey = "one" });
        await AddAsync("crashed", "two", "hangs", new JobOptions { ConcurrencyKey = "two", ConcurrencyLimit = 2 });
        await AddAsync("crashed-step", "job", "hanging-step", 5);
        await AddAsync("interrupted", "job", "hanging-step", 5);
        await AddAsync("step-in-doubt", "job", "hanging-step", 1);
        foreach (string id in (string[])["open", "confirmed", "cancelled", "replaced"])
        {
            await AddAsync("in-doubt", id, "hangs", new JobOptions { MaxAttempts = 1 });
        }
    }

    /// <summary>Kills a process once these numbers of jobs hang in its workers, and are parked.</summary>
    private async Task CrashAsync(string name, string[] queues, int hanging, int parked)
    {
        LoomTestProcess process = test.StartProcess();
        GoldenJobHandlers handlers = new(test.Time, name) { Hangs = true };
        JobWorkerOptions options = handlers.Options();
        options.MaxConcurrency = 8;
        options.SilenceTimeout = Silence;

        // A host declares the versions of its workflows in this way.
        options.WorkflowVersions = new Dictionary<string, int> { ["hanging-step"] = GoldenJobHandlers.Version };
        using CancellationTokenSource stop = new();
        Task workers = Task.WhenAll(
            queues.Select(queue => process.Store.Jobs(queue).RunWorkerAsync(handlers.RunAsync, options, stop.Token))
        );
        await Wait.UntilAsync(() => handlers.Hanging.Count == hanging);

        await Wait.UntilAsync(async () =>
            (await Queue("in-doubt").GetStatusAsync()).Parked + (await Queue("step-in-doubt").GetStatusAsync()).Parked
            == parked
        );
        process.Kill();
        await stop.CancelAsync();
        await workers.WaitAsync(Wait.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task AddWaitingJobsAsync()
    {
        // Neither the ids nor the ages are in the order of the priorities.
        foreach ((string id, int priority) in ((string, int)[])[("a", -1), ("e", 0), ("d", 0), ("b", 2), ("c", 5)])
        {
            await AddAsync("priorities", id, "ok", new JobOptions { Priority = priority });
        }

        await Queue("priorities").EnqueueManyAsync(["z", "x", "y"], id => new() { Id = id, Kind = "ok" });
        await AddAsync("delays", "soon", "ok", new JobOptions { Delay = TimeSpan.FromSeconds(30) });
        await AddAsync("delays", "late", "ok", new JobOptions { Delay = TimeSpan.FromHours(3) });
        await AddAsync("delays", "dated", "ok", new JobOptions { RunAt = Start.AddHours(9), OrderKey = "date" });
        await AddAsync("large", "job", "ok", new string('x', 600));
        await Queue("paused").PauseAsync();
        await AddAsync("paused", "job", "ok");
        await AddAsync(GoldenJobRun.TimeoutQueue, "job", "hangs", new JobOptions { Timeout = GoldenJobRun.JobTimeout });
        await AddAsync("crashed", "blocked", "ok", new JobOptions { ConcurrencyKey = "one" });
        await AddAsync("crashed", "beside", "ok", new JobOptions { ConcurrencyKey = "two", ConcurrencyLimit = 2 });
        await AddAsync("replaced", "job", "ok", new JobOptions { ReplaceExisting = true });

        using Activity trace = new("enqueue");
        trace.SetParentId("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01").Start();
        await Queue("generated").EnqueueAsync("no id", new JobOptions { Kind = "ok" });
    }

    private async Task SignalAsync()
    {
        SignalOptions door = new() { Key = "door" };
        await Queue("sleeping").SignalAsync("job", new Parcel(9), new SignalOptions { Key = "window" });
        await Queue("sleeping").SignalAsync("job", new Parcel(2), door);
        await Queue("sleeping")
            .SignalOrEnqueueAsync("anew", new() { Id = "job", Kind = "sleeper" }, new Parcel(1), door);
        await Queue("step-retry").SignalAsync("job", new Parcel(3), door with { DeduplicationId = "once" });
    }

    /// <summary>Stores the decisions of an operator, on which no worker has acted yet.</summary>
    private async Task DecideAsync()
    {
        await Queue("parent-cancelled").CancelAsync("sleeper");
        await Queue("terminated").TerminateAsync("with-undo", undo: true);
        await Queue("terminated-at-once").TerminateAsync("without-undo", undo: false);
        await Queue("cleaned").RetryAfterCleanUpAsync("forced");
        await Queue("in-doubt").ConfirmAsync("confirmed", "by hand");
        await Queue("in-doubt").CancelAsync("cancelled");
        await Queue("in-doubt").CancelAsync("replaced");
        await AddAsync("in-doubt", "replaced", "ok", new JobOptions { ReplaceExisting = true });
    }
}
