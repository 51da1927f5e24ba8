using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>J14: a worker reads a job whole, or leaves it to another version of the application.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobVersionTests
{
    [Test]
    public async Task A_worker_leaves_a_job_that_it_cannot_read_whole_and_another_version_runs_it(
        [Values] bool isProgress,
        [Values(1, 600)] int length
    )
    {
        await using RunningQueue queue = new();
        NewVm ordered = new(new string('x', length), Encrypted: true);
        JobOptions once = new() { Id = "new", MaxAttempts = 1 };
        await (isProgress ? queue.Jobs.EnqueueAsync(new OldVm("a"), once) : queue.Jobs.EnqueueAsync(ordered, once));
        if (isProgress)
        {
            await using ManualWorker newer = queue.Jobs.OpenManualWorker();
            JobContext half = await newer.NextAsync();
            await half.HeartbeatAsync(ordered);
            await half.Held.DisposeAsync();
        }

        queue.Handler = (job, _) =>
        {
            if (job.Info.Worker == "old")
            {
                job.SetResult(isProgress ? job.GetProgress<OldVm>() : job.GetPayload<OldVm>());
            }
            else
            {
                job.SetResult(isProgress ? job.GetProgress<NewVm>() : job.GetPayload<NewVm>());
            }

            return Task.CompletedTask;
        };
        await queue.Jobs.EnqueueAsync(new OldVm("b"), new() { Id = "old" });
        await queue.Start(configure: options => options.Name = "old").Test.RunJobsAsync(TimeSpan.FromMinutes(10));
        JobInfo left = await queue.Jobs.InfoAsync("new");
        Assert.That((left.State, left.Attempts, left.Failures.Count), Is.EqualTo((JobState.Parked, 0, 0)));
        Assert.That(left.Error, Does.Contain("worker old").And.Contain("parked").And.Contain("Encrypted"));
        Assert.That(queue.Begun, Is.EquivalentTo((string[])["new", "old"]), "it looks once, and runs other jobs");

        await queue.Start().Test.RunJobsAsync();
        Assert.That((await queue.Jobs.GetAsync("new"))!.GetResult<NewVm>(), Is.EqualTo(ordered));
    }

    [Test]
    public async Task Two_nested_types_with_one_name_have_different_kinds()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueueAsync(new Resize.Command("vm"), new() { Id = "resize" });
        await queue.Jobs.EnqueueAsync(new Delete.Command("vm"), new() { Id = "delete" });
        await queue
            .Start(configure: options => options.Kinds = ["Loom.Jobs.Tests.JobVersionTests.Delete.Command"])
            .Test.RunJobsAsync();

        Assert.That(queue.Begun, Is.EqualTo((string[])["delete"]));
        JobDetails resize = (await queue.Jobs.GetAsync("resize"))!;
        Assert.That(
            resize.GetPayload<Delete.Command>,
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contain("Resize.Command")
        );
    }

    [JobKind("vm")]
    private sealed record OldVm(string Name);

    [JobKind("vm")]
    private sealed record NewVm(string Name, bool Encrypted);

    private static class Resize
    {
        public sealed record Command(string Name);
    }

    private static class Delete
    {
        public sealed record Command(string Name);
    }
}
