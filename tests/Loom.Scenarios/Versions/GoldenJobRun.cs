using Loom.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using Parcel = Loom.Scenarios.Versions.GoldenJobHandlers.Parcel;

namespace Loom.Scenarios.Versions;

/// <summary>Runs the jobs that a release has stored, and records what an application sees through the public API.</summary>
internal static class GoldenJobRun
{
    public const string TimeoutQueue = "timeout";

    public static readonly TimeSpan JobTimeout = TimeSpan.FromSeconds(90);

    public static async Task<GoldenFacts> ObserveAsync(string[] pairs)
    {
        await using LoomTestStore test = await GoldenPairs.LoadAsync(pairs);

        // The golden files list each run of a handler, as a cluster makes them.
        test.ReplaysAfterEachStep = false;
        test.RunsTransactionsTwice = false;
        IReadOnlyList<string> queues = await JobQueue.ListNamesAsync(test.Store);
        GoldenFacts facts = new();
        await AddQueuesAsync("loaded");

        GoldenJobHandlers handlers = new(test.Time, "later");
        await using (StartWorkers())
        {
            await test.RunJobsAsync(TimeSpan.FromMinutes(5));
        }

        // The leases of the killed workers end here. A running worker would notice that at a time that varies.
        await test.AdvanceAsync(TimeSpan.FromMinutes(10));
        await using (StartWorkers())
        {
            await test.RunJobsAsync(TimeSpan.FromMinutes(5));
            await OperateAsync(test.Store, facts);
            await test.RunJobsAsync(TimeSpan.FromHours(7));
        }

        await AddQueuesAsync("finally");
        foreach (string queue in queues)
        {
            facts.Add(queue, new Runs([.. handlers.Runs.Where(run => run.Queue == queue).Select(run => run.What)]));
        }

        await TimeOutAsync(test, facts);
        return facts;

        GoldenJobWorkers StartWorkers() => new(test.Store, queues.Except([TimeoutQueue]), handlers, handlers.Options());

        async Task AddQueuesAsync(string when)
        {
            foreach (string queue in queues)
            {
                await AddQueueAsync(facts, $"{when} {queue}", test.Store.Jobs(queue), withWorkers: when == "loaded");
            }
        }
    }

    private static async Task AddQueueAsync(GoldenFacts facts, string name, JobQueue queue, bool withWorkers)
    {
        facts.Add(name, await queue.GetStatusAsync());
        foreach (JobSchedule schedule in await queue.ListSchedulesAsync())
        {
            facts.Add($"{name} {schedule.Name}", schedule);
            facts.Add($"{name} {schedule.Name}", schedule.Options);
        }

        foreach (JobWorkerInfo worker in withWorkers ? await queue.ListWorkersAsync() : [])
        {
            facts.Add($"{name} {worker.Name}", worker);
        }

        foreach (string id in await queue.IdsAsync())
        {
            JobDetails job = (await queue.GetAsync(id))!;
            facts.Add($"{name} {id}", job.Info);
            facts.Add($"{name} {id}", job, (_, value) => value is JobInfo ? null : value);
            foreach (JobStep step in await queue.ListStepsAsync(id))
            {
                facts.Add($"{name} {id} {step.Kind} {step.Name}", step);
            }
        }
    }

    /// <summary>Makes the calls whose effects depend on stored fields that no property shows.</summary>
    private static async Task OperateAsync(LoomStore store, GoldenFacts facts)
    {
        await store.Jobs("paused").ResumeAsync();
        await store
            .Jobs("step-retry")
            .SignalAsync("job", new Parcel(4), new SignalOptions { Key = "door", DeduplicationId = "once" });
        await CallAsync("enqueue remembered", () =>
            store.Jobs("ended").TryEnqueuePlainAsync(1, new() { Id = "remembered" })
        );
        await CallAsync("confirm", () => store.Jobs("step-in-doubt").ConfirmAsync("job", "by hand"));
        await CallAsync("skip", () => store.Jobs("undo-failed").SkipFailedUndoAsync("job"));
        foreach (
            (string queue, string id) in ((string, string)[])
                [
                    ("overdue", "job"),
                    ("undone", "job"),
                    ("child-undo-failed", "saga"),
                    ("interrupted", "job"),
                    ("cleaned", "refused"),
                    ("in-doubt", "open"),
                    ("in-doubt", "cancelled"),
                ]
        )
        {
            await CallAsync($"retry {queue} {id}", () => store.Jobs(queue).RetryAsync(id));
        }

        async Task CallAsync(string name, Func<Task<bool>> call)
        {
            try
            {
                facts.Add(name, new Answer($"{await call()}"));
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.RetryRefused)
            {
                facts.Add(name, new Answer("refused"));
            }
        }
    }

    /// <summary>This handler waits for the clock, so it cannot run while the clock waits for handlers.</summary>
    private static async Task TimeOutAsync(LoomTestStore test, GoldenFacts facts)
    {
        GoldenJobHandlers handlers = new(test.Time, "later") { Hangs = true };
        await using GoldenJobWorkers worker = new(test.Store, [TimeoutQueue], handlers, handlers.Options());
        await Wait.UntilAsync(async () =>
            !handlers.Hanging.IsEmpty || (await test.Store.Jobs(TimeoutQueue).InfoAsync("job")).Error is not null
        );
        await test.AdvanceAsync(JobTimeout - TimeSpan.FromSeconds(1));
        facts.Add("cancelled before the timeout", IsCancelled());
        await test.AdvanceAsync(TimeSpan.FromSeconds(1));
        facts.Add("cancelled at the timeout", IsCancelled());

        Answer IsCancelled() => new($"{handlers.Hanging.All(token => token.IsCancellationRequested)}");
    }

    private sealed record Runs(string[] InOrder);

    private sealed record Answer(string Value);
}
