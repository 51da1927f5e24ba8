using System.Text;
using Loom.Server.Demo;
using Loom.Store;
using Loom.TestSupport;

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
        LoomJobs jobs = new(store, DemoWorker.Queue);
        string id = (await jobs.EnqueueAsync("t", new() { Kind = DemoWorker.Kind })).Id;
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
}
