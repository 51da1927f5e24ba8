using System.Text;
using Loom.Jobs;
using Loom.Server.Demo;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Server.Tests.Demo;

/// <summary>The demo's audit of jobs must be able to fail.</summary>
[TestFixture]
internal sealed class DemoJobAuditTests
{
    [TestCase("", 0, 0)]
    [TestCase("tasks/without-a-job", 1, 0)]
    [TestCase("nodes/t", 0, 1)]
    [TestCase("steps/t/2", 0, 1)]
    public async Task It_finds_a_task_that_did_not_end_and_a_write_that_was_made_twice(
        string extra,
        int unfinished,
        int wrong
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        JobQueue jobs = new(store, DemoWorker.Queue);
        string id = await jobs.EnqueueAsync("t", new() { Kind = DemoWorker.Kind });
        await using (new RunningWorker(jobs, (_, _) => Task.CompletedTask))
        {
            await RunningWorker.UntilAsync(jobs, id, job => job.State == JobState.Done);
        }

        foreach (string key in $"tasks/t nodes/t steps/t/1 steps/t/2 steps/t/3 {extra}".TrimEnd().Split(' '))
        {
            await store.PutAsync(Encoding.UTF8.GetBytes(key), default);
        }

        JobAuditResult found = await new DemoJobAudit(store).RunAsync(default);
        Assert.That(found, Is.EqualTo(new JobAuditResult(1, unfinished, 0, 0, wrong)));
        Assert.That(found.Passed, Is.EqualTo(extra.Length == 0));
    }

    /// <summary>To the store, a worker that was frozen is one whose lease has ended in the middle of a step.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_writes_of_a_worker_that_has_lost_its_lease_are_refused_and_no_step_is_recorded_twice()
    {
        Task workers;
        await using (LoomStore store = ImmediateNode.OpenStore())
        {
            JobQueue jobs = new(store, DemoWorker.Queue);
            workers = Task.WhenAll(
                DemoWorker.RunAsync(store, NullLoggerFactory.Instance),
                DemoWorker.RunAsync(store, NullLoggerFactory.Instance)
            );
            JobAuditResult found = await Wait.UntilAsync(LoseLeaseAsync, one => one.RefusedWrites > 0 || !one.Passed);
            Assert.That((found.Passed, found.TakenOver > 0), Is.EqualTo((true, true)), $"{found}");

            // The worker may get a new lease before the other one takes over. Then a further job is tried.
            async Task<JobAuditResult> LoseLeaseAsync()
            {
                string id = await jobs.EnqueueAsync("c"u8.ToArray(), new() { Kind = DemoWorker.Kind });
                await Wait.UntilAsync(() => jobs.ListStepsAsync(id), steps => steps.Count > 0);
                StoredJob job = (await jobs.Reads.JobAsync(id, [], default)).Job!;
                await store.Leases.RevokeAsync(store.Get(jobs.Keys.WorkerKey(job.Record.WorkerId))!.Lease);
                return await new DemoJobAudit(store).RunAsync(default);
            }
        }

        await workers.WaitAsync(Wait.Timeout);
    }
}
