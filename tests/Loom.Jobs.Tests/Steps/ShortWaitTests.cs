using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a workflow keeps its claim through short waits, and holds up no other job meanwhile.</summary>
[Needs(Need.OwnStore)]
public sealed class ShortWaitTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_job_stays_through_short_delays_unless_a_limit_counts_its_claim([Values] bool isLimited)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-test-");
        await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = folder.FullName }))
        {
            JobQueue jobs = store.Jobs("q");
            await jobs.SetConcurrencyLimitAsync(isLimited ? 1 : null);
            using CancellationTokenSource stop = new();
            int runs = 0;
            Task worker = jobs.RunWorkerAsync(
                (run, _) => run.RunWorkflowAsync(RunAsync),
                new() { MaxConcurrency = 1 },
                stop.Token
            );

            await jobs.EnqueuePlainAsync("parent", new() { Id = "j" });
            JobDetails ended = (await jobs.WaitForCompletionAsync("j").WaitAsync(Wait.Timeout))!;

            Assert.That(ended.Info.State, Is.EqualTo(JobState.Done));
            Assert.That(ended.GetResult<int>(), isLimited ? Is.GreaterThan(1) : Is.EqualTo(1));
            await stop.CancelAsync();
            await worker;

            async Task RunAsync(WorkflowContext job)
            {
                if (job.Id == "j")
                {
                    runs++;
                    await job.DelayAsync("a", TimeSpan.FromMilliseconds(100));
                    await job.DelayAsync("b", TimeSpan.FromMilliseconds(100));
                    int afterDelays = await job.StepAsync("count", _ => Task.FromResult(runs));

                    // The child needs the only place of the worker.
                    await job.CallChildAsync("child", "child", JobTesting.Plain);
                    job.SetResult(isLimited ? runs : afterDelays);
                }
            }
        }

        folder.Delete(recursive: true);
    }
}
