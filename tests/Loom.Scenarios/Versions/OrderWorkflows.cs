using Loom.Jobs;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>
/// Workflows that one build suspends and another continues. Their journals have a step with an undo, a fan-out of
/// children, and a race between a signal and a delay. Golden files hold such journals, so do not change the calls.
/// </summary>
internal sealed class OrderWorkflows(ILoomStore store)
{
    // Golden files are opened years after they were written.
    private static readonly TimeSpan Decades = TimeSpan.FromDays(10_000);

    private readonly JobQueue jobs = store.Jobs("orders");

    public Task RunWorkerAsync(CancellationToken stop) =>
        jobs.RunWorkerAsync(
            (job, _) => job.Info.Kind == "order" ? job.RunWorkflowAsync(OrderAsync) : Task.CompletedTask,
            new JobWorkerOptions { RepeatedCrashDelay = TimeSpan.FromSeconds(1) },
            stop
        );

    public Task StartAsync(string id) => jobs.EnqueueAsync(id, new JobOptions { Id = id, Kind = "order" });

    public Task UntilSuspendedAsync(string id) =>
        Wait.UntilAsync(
            async () =>
                (await jobs.ListStepsAsync(id)).Any(step => step.Kind == JobStepKind.Signal)
                && (await jobs.GetAsync(id))!.Info.State == JobState.Waiting,
            waits => waits,
            _ => $"{id} waits for its signal"
        );

    public Task ApproveAsync(string id) => jobs.SignalAsync(id, new Approval("ann"));

    public Task CancelAsync(string id) => jobs.CancelAsync(id);

    /// <summary>Waits for the end. Each step must have written once, and the last must have seen the first one's result.</summary>
    public async Task VerifyAsync(string id, bool wasApproved = true)
    {
        JobDetails? job = await jobs.WaitForCompletionAsync(id).WaitAsync(Wait.Timeout);
        Assert.That(job!.Info.State, Is.EqualTo(wasApproved ? JobState.Done : JobState.Cancelled), id);

        RangeResult written = await Wait.UntilAsync(
            async () =>
                await store.RangeAsync(new RangeQuery(KeyRange.Prefix($"steps/{id}/")), ReadConsistency.Linearizable),
            found => found.KeyValues.Count > 1
        );
        Assert.That(written.KeyValues.Select(pair => pair.Version), Is.EqualTo([1, 1]), id);
        Assert.That(
            await store.GetAsync<string>($"steps/{id}/{(wasApproved ? "ship" : "refund")}"),
            Is.EqualTo(await store.GetAsync<string>($"steps/{id}/charge"))
        );
    }

    private static async Task OrderAsync(WorkflowContext job)
    {
        string payment = await job.StepAsync(
            "charge",
            job.Id,
            (_, _) => RecordAsync("charge", $"{Guid.NewGuid()}"),
            undo: (_, paid, _) => RecordAsync("refund", paid)
        );
        await job.FanOutAsync("pack", [1, 2], part =>
            job.CallChildAsync($"part-{part}", part, new() { Kind = "pack" })
        );
        await job.RaceAsync(
            "approval",
            () => job.WaitForSignalAsync<Approval>(Decades),
            () => job.DelayAsync("give-up", Decades)
        );
        await job.StepAsync("ship", payment, (paid, _) => RecordAsync("ship", paid));

        Task<string> RecordAsync(string step, string value)
        {
            job.CommitWithStep(t => t.Put($"steps/{job.Id}/{step}", value));
            return Task.FromResult(value);
        }
    }

    [JobKind("approve")]
    private sealed record Approval(string By);
}
