using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Jobs;

/// <summary>J8: limits and pauses hold over all workers.</summary>
internal sealed class JobLimitTests
{
    [Test]
    public async Task A_job_that_may_replace_another_and_finds_none_keeps_its_turn()
    {
        await using RunningQueue queue = new();
        JobOptions options = new() { ConcurrencyKey = "ann" };
        await queue.Jobs.EnqueueAsync(1, options with { Key = "first", Replace = true });
        await queue.Jobs.EnqueueAsync(2, options with { Key = "second" });

        await queue.Start().Test.RunJobsAsync();
        Assert.That(queue.Begun, Is.EqualTo((string[])["first", "second"]));
    }

    [Test]
    public async Task A_delayed_step_enters_the_order_of_its_key_when_it_is_due([Values] bool isForFailures)
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, token) =>
            job.Id == "g/:bad" ? job.FailAsync("no", false, token).AsTask() : Task.CompletedTask;
        JobOptions late = new() { ConcurrencyKey = "ann", Delay = TimeSpan.FromMinutes(1) };
        JobGraph graph = new();
        graph.Add(isForFailures ? "bad" : "late", 0, options: isForFailures ? null : late);
        graph.OnFailure(0, late);
        await queue.Jobs.EnqueueAsync(graph, new() { Key = "g" });
        await queue.Test.RunJobsAsync();

        await queue.Jobs.EnqueueAsync(0, new() { Key = "now", ConcurrencyKey = "ann" });
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(59));
        Assert.That(queue.Begun.LastOrDefault(), Is.EqualTo("now"));
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(queue.Begun[^1], Is.EqualTo(isForFailures ? "on-failure" : "late"));
        Assert.That((await queue.Jobs.InfoAsync("g")).State, Is.EqualTo(isForFailures ? JobState.Dead : JobState.Done));
    }

    [Test]
    public async Task No_more_jobs_run_than_the_queue_allows([Values(1, 5)] int limit)
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        await queue.Jobs.SetLimitAsync(limit);
        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 100));
        await queue.Test.RunJobsAsync();

        Assert.That(queue.Begun, Has.Length.EqualTo(100).And.Unique);
        Assert.That(ClaimsAtEachRevision(queue).Max(claims => claims.Length), Is.EqualTo(limit));
    }

    [Test]
    public async Task Jobs_of_a_key_run_in_order_within_its_limit_and_a_retry_holds_up_only_its_own_key(
        [Values(1, 2)] int limit
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        queue.Handler = (job, _) =>
            job is { Id: "a-98", Info.Attempts: 1 } ? throw new IOException() : Task.CompletedTask;

        // The ids fall while the priorities rise: only the order of the enqueue is right.
        string[] ids = [.. Enumerable.Range(0, 20).SelectMany(i => (string[])[$"a-{99 - i}", $"b-{99 - i}"])];
        await queue.Jobs.EnqueueManyAsync(ids, id => new()
            {
                Key = id,
                ConcurrencyKey = id[..1],
                ConcurrencyLimit = limit,
                Priority = Array.IndexOf(ids, id),
            });
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun.Count(id => id[0] == 'a'), Is.EqualTo(limit == 1 ? 2 : 20));
        Assert.That(queue.Begun.Count(id => id[0] == 'b'), Is.EqualTo(20));

        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(
            ClaimsAtEachRevision(queue).SelectMany(claims => claims.CountBy(id => id[0])).Max(one => one.Value),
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
        await using JobWorker worker = queue.Jobs.OpenWorker();
        JobOptions ann = new() { ConcurrencyKey = "ann" };
        await queue.Jobs.EnqueueAsync(default, new() { Key = "old", Delay = TimeSpan.FromSeconds(30) });
        await queue.Jobs.EnqueueAsync(default, ann with { Key = "later", Delay = TimeSpan.FromSeconds(5) });
        await queue.Jobs.EnqueueAsync(default, ann with { Key = "now" });
        await using JobClaim running = await worker.NextAsync();
        Assert.That(running.Id, Is.EqualTo("now"));

        await queue.Jobs.EnqueueAsync(default, ann with { Key = "old", Replace = true });
        await queue.Test.AdvanceAsync(TimeSpan.FromSeconds(6));
        await worker.NothingIsDueAsync(queue.Jobs);
        await running.CompleteAsync();
        await queue.Start().Test.RunJobsAsync();
        Assert.That(queue.Begun, Is.EqualTo((string[])["old", "later"]));
    }

    [Test]
    public async Task The_store_refuses_the_claim_of_a_worker_that_has_not_heard_of_a_pause_or_a_limit(
        [Values] bool pauses
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(new() { TimeToLive = TimeSpan.FromHours(1) });
        await jobs.EnqueueAsync(default);
        await using JobClaim first = await worker.NextAsync();
        string id = (await jobs.EnqueueAsync(default)).Id;

        TaskCompletionSource sent = new(),
            arrives = new();
        node.Delay = () => sent.TrySetResult() ? arrives.Task : Task.CompletedTask;
        Task<JobClaim> second = worker.NextAsync();
        await sent.Task;
        await (pauses ? jobs.PauseAsync() : jobs.SetLimitAsync(1));
        long before = node.Proposals;
        arrives.SetResult();
        await Wait.UntilAsync(() => node.Proposals > before);
        JobQueueStatus status = new()
        {
            Waiting = 1,
            Running = 1,
            IsPaused = pauses,
            Limit = pauses ? null : 1,
        };
        Assert.That(await jobs.GetStatusAsync(), Is.EqualTo(status));

        await (pauses ? jobs.ResumeAsync() : jobs.SetLimitAsync(null));
        await using JobClaim claimed = await second;
        Assert.That(claimed.Id, Is.EqualTo(id));
    }

    private static IEnumerable<string[]> ClaimsAtEachRevision(RunningQueue queue)
    {
        LoomStore store = queue.Test.Store;
        RangeQuery claims = new(queue.Jobs.Keys.Claim.All);
        for (long revision = store.Range(claims).Revision.Number; revision > 0; revision--)
        {
            yield return
            [
                .. store
                    .Range(claims with { Revision = new(revision) })
                    .Pairs.Select(pair => queue.Jobs.Keys.Claim.IdOf(pair.Key)!),
            ];
        }
    }
}
