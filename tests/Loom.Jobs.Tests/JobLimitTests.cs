using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J8: limits and pauses hold over all workers.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobLimitTests
{
    [Test]
    public async Task A_job_that_may_replace_another_and_finds_none_keeps_its_turn()
    {
        await using RunningQueue queue = new();
        JobOptions options = new() { OrderKey = "ann" };
        await queue.Jobs.EnqueuePlainAsync(1, options with { Id = "first", ReplaceExisting = true });
        await queue.Jobs.EnqueuePlainAsync(2, options with { Id = "second" });

        await queue.Start().Test.RunJobsAsync();
        Assert.That(queue.Begun, Is.EqualTo((string[])["first", "second"]));
    }

    [Test]
    public async Task A_delayed_child_enters_the_order_of_its_key_when_it_is_due()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        JobOptions late = Plain with { OrderKey = "ann", Delay = TimeSpan.FromMinutes(1) };
        queue.Handler = (job, _) => job.Id == "p" ? job.RunChildAsync("late", 0, late) : Task.CompletedTask;
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "p" });
        await queue.Test.RunJobsAsync();

        await queue.Jobs.EnqueuePlainAsync(new() { Id = "now", OrderKey = "ann" });
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(59));
        Assert.That(queue.Begun[^1], Is.EqualTo("now"));
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(queue.Begun[^2..], Is.EqualTo((string[])["p/:late", "p"]));
        Assert.That((await queue.Jobs.InfoAsync("p")).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task No_more_jobs_run_than_the_queue_allows([Values(1, 5)] int limit)
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        await queue.Jobs.SetConcurrencyLimitAsync(limit);
        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 100), _ => Plain);
        await queue.Test.RunJobsAsync();

        Assert.That(queue.Begun, Has.Length.EqualTo(100).And.Unique);
        Assert.That(queue.ClaimsAtEachRevision().Max(claims => claims.Length), Is.EqualTo(limit));
    }

    [Test]
    public async Task Jobs_of_a_key_run_in_order_or_within_a_limit_and_a_retry_holds_up_only_its_own_order(
        [Values(1, 2)] int limit
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        queue.Handler = (job, _) =>
            job is { Id: "a-98", Info.Attempts: 1 } ? throw new IOException() : Task.CompletedTask;

        // The ids fall while the priorities rise: only the order of the enqueue is right.
        string[] ids = [.. Enumerable.Range(0, 20).SelectMany(i => (string[])[$"a-{99 - i}", $"b-{99 - i}"])];
        await queue.Jobs.EnqueueManyAsync(ids, id =>
            Plain with
            {
                Id = id,
                OrderKey = limit == 1 ? id[..1] : null,
                ConcurrencyKey = limit == 1 ? null : id[..1],
                ConcurrencyLimit = limit,
                Priority = Array.IndexOf(ids, id),
            }
        );
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun.Count(id => id[0] == 'a'), Is.EqualTo(limit == 1 ? 2 : 20));
        Assert.That(queue.Begun.Count(id => id[0] == 'b'), Is.EqualTo(20));

        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(
            queue.ClaimsAtEachRevision().SelectMany(claims => claims.CountBy(id => id[0])).Max(one => one.Value),
            Is.EqualTo(limit)
        );
        if (limit == 1)
        {
            Assert.That(queue.Begun.Where(id => id[0] == 'a').Distinct(), Is.EqualTo(ids.Where(id => id[0] == 'a')));
        }
    }

    [Test]
    public async Task A_delayed_or_replacing_job_enters_the_order_of_its_key_behind_the_one_that_runs()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        JobOptions ann = new() { OrderKey = "ann" };
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "old", Delay = TimeSpan.FromSeconds(30) });
        await queue.Jobs.EnqueuePlainAsync(ann with { Id = "later", Delay = TimeSpan.FromSeconds(5) });
        await queue.Jobs.EnqueuePlainAsync(ann with { Id = "now" });
        JobContext running = await worker.NextAsync();
        Assert.That(running.Id, Is.EqualTo("now"));

        await queue.Jobs.EnqueuePlainAsync(ann with { Id = "old", ReplaceExisting = true });
        await queue.Test.AdvanceAsync(TimeSpan.FromSeconds(6));
        await worker.NothingIsDueAsync(queue.Jobs);
        await running.CompleteAsync();
        await queue.Start().Test.RunJobsAsync();
        Assert.That(queue.Begun, Is.EqualTo((string[])["old", "later"]));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_store_refuses_the_claim_of_a_worker_that_has_not_heard_of_a_pause_or_a_limit(
        [Values] bool pauses
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(new() { SilenceTimeout = TimeSpan.FromHours(1) });
        await jobs.EnqueuePlainAsync();
        JobContext first = await worker.NextAsync();
        string id = await jobs.EnqueuePlainAsync();

        TaskCompletionSource sent = new(),
            arrives = new();
        node.Delay = () => sent.TrySetResult() ? arrives.Task : Task.CompletedTask;
        Task<JobContext> second = worker.NextAsync();
        await sent.Task;
        await (pauses ? jobs.PauseAsync() : jobs.SetConcurrencyLimitAsync(1));
        long before = node.Proposals;
        arrives.SetResult();
        await Wait.UntilAsync(() => node.Proposals > before);
        JobQueueStatus status = new()
        {
            Waiting = 1,
            Running = 1,
            IsPaused = pauses,
            ConcurrencyLimit = pauses ? null : 1,
        };
        Assert.That(await jobs.GetStatusAsync(), Is.EqualTo(status));

        await (pauses ? jobs.ResumeAsync() : jobs.SetConcurrencyLimitAsync(null));
        JobContext claimed = await second;
        Assert.That(claimed.Id, Is.EqualTo(id));
    }
}
