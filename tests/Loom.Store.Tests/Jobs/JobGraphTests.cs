using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Jobs.JobTesting;

namespace Loom.Store.Tests.Jobs;

/// <summary>J7: steps wait for each other, and their graph ends as one job.</summary>
internal sealed class JobGraphTests
{
    private static readonly JobOptions Once = new() { Key = "g", MaxAttempts = 1 };

    [Test]
    public async Task Steps_fork_and_join_and_read_the_results_before_them([Values(1, 3)] int runners)
    {
        await using RunningQueue queue = new RunningQueue().Start(runners);
        queue.Handler = async (job, token) =>
        {
            int sum = job.GetPayload<int>();
            foreach (string before in job.Info.After)
            {
                sum += await job.GetResultAsync<int>(before, token);
            }

            job.SetResult(sum);
        };
        await queue.Jobs.EnqueueAsync(Diamond(), Once);

        JobInfo graph = (await queue.Jobs.WaitAsync("g").AsTask().WaitAsync(Limit))!.Info;
        Assert.That((graph.State, graph.IsGraph), Is.EqualTo((JobState.Done, true)));
        Assert.That((await queue.Jobs.GetAsync("g/:d"))!.GetResult<int>(), Is.EqualTo(1000 + 11 + 101));
        Assert.That(queue.Begun, Is.EquivalentTo((string[])["a", "b", "c", "d"]));
        Assert.That((await queue.Jobs.EnqueueAsync(Diamond(), Once)).WasAdded, Is.False, "a done graph keeps its key");

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(61));
        Assert.That(Keys(queue.Test.Store), Is.Empty);
    }

    [Test]
    public async Task A_dead_step_stops_the_graph_and_the_step_for_failures_runs_after_those_that_were_released()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        TaskCompletionSource slow = new();
        queue.Handler = (job, _) =>
            job.Id == "g/:b" ? throw new InvalidOperationException("no such image")
            : job.Id == "g/:c" ? slow.Task
            : Task.CompletedTask;
        await queue.Jobs.EnqueueAsync(Diamond(), Once);
        await queue.Jobs.UntilAsync("g/:d", JobState.Cancelled);
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));
        Assert.That((await queue.Jobs.InfoAsync("g/:on-failure")).State, Is.EqualTo(JobState.Waiting));

        slow.SetResult();
        await queue.Test.RunJobsAsync();
        JobInfo dead = await queue.Jobs.InfoAsync("g");
        Assert.That(dead.State, Is.EqualTo(JobState.Dead));
        Assert.That(dead.Error, Does.StartWith("The step b is dead").And.Contain("no such image"));
        Assert.That(queue.Begun[^1], Is.EqualTo("on-failure"));

        // A retry goes on with what is not done, and may fail again.
        Assert.That(await queue.Jobs.RetryAsync("g"));
        await queue.Test.RunJobsAsync();
        queue.Handler = (_, _) => Task.CompletedTask;
        Assert.That(await queue.Jobs.RetryAsync("g/:b"));
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun[4..], Is.EqualTo((string[])["b", "on-failure", "b", "d"]));
        Assert.That((await queue.Jobs.InfoAsync("g")).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task Only_the_step_for_failures_reads_a_step_that_is_not_done()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = async (job, token) => job.SetResult(1 + await job.GetResultAsync<int>("d", token));
        await queue.Jobs.EnqueueAsync(Diamond(), Once);
        await queue.Test.RunJobsAsync();

        Assert.That((await queue.Jobs.InfoAsync("g")).Error, Does.Contain("The step 'd' is not done"));
        Assert.That((await queue.Jobs.GetAsync("g/:on-failure"))!.GetResult<int>(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_cancelled_graph_fences_its_steps_runs_no_step_for_failures_and_frees_its_key()
    {
        await using RunningQueue queue = new();
        await using JobWorker worker = queue.Jobs.OpenWorker();
        await queue.Jobs.EnqueueAsync(Diamond(), Once);
        await using JobClaim first = await worker.NextAsync();

        Assert.That(await queue.Jobs.CancelAsync("g"));
        await Assert.ThrowsAsync<FenceLostException>(async () => await first.CompleteAsync());
        Assert.That(
            (await queue.Jobs.AllAsync()).Select(job => job.State),
            Has.Exactly(6).Items.And.All.EqualTo(JobState.Cancelled)
        );
        Assert.That(await queue.Jobs.RemoveAsync("g/:a"), Is.False, "steps go with their graph");

        JobGraph other = new();
        other.Add("b", 7);
        Assert.That((await queue.Jobs.EnqueueAsync(other, Once)).WasAdded);
        await queue.Start().Test.RunJobsAsync();
        Assert.That(await queue.Jobs.IdsAsync(JobState.Done), Is.EqualTo((string[])["g", "g/:b"]));
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Done = 2 }));
    }

    [Test]
    public async Task A_graph_grows_while_it_runs_and_later_steps_wait_for_what_was_added()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, _) =>
        {
            JobGraph more = new();
            if (job.GetPayload<int>() is > 0 and int depth)
            {
                more.Add("first", depth - 1);
                more.Add("then", 0, after: ["first"], new() { Delay = TimeSpan.FromMinutes(5) });
            }

            job.AddSteps(more);
            return Task.CompletedTask;
        };
        await queue.Jobs.EnqueueAsync(2, Once);

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(9));
        Assert.That(queue.Begun, Is.EqualTo((string[])["g", "first", "first/:first", "first/:then"]));
        Assert.That((await queue.Jobs.InfoAsync("g")).State, Is.EqualTo(JobState.Running));
        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(1));
        Assert.That((await queue.Jobs.InfoAsync("g")).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_wide_graph_is_enqueued_with_the_callers_data_and_begins_after_its_delay()
    {
        await using RunningQueue queue = new RunningQueue().Start(2);
        JobGraph graph = new();
        graph.Add("join", 0, after: [.. Enumerable.Range(0, 200).Select(i => graph.Add($"part{i}", i))]);
        await queue.Test.Store.CommitAsync(t =>
        {
            t.Put("order", "placed");
            queue.Jobs.Enqueue(t, graph, Once with { Delay = TimeSpan.FromSeconds(10) });
        });

        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(9));
        Assert.That(queue.Begun, Is.Empty);
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(queue.Begun, Has.Length.EqualTo(201).And.Unique);
        Assert.That(queue.Begun[^1], Is.EqualTo("join"));
    }

    [Test]
    public async Task The_steps_of_an_old_graph_are_forgotten_when_a_job_takes_its_key_during_a_timer()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await jobs.EnqueueAsync(Diamond(), Once);
        await jobs.CancelAsync("g");
        node.Fault = isWrite =>
        {
            if (isWrite)
            {
                node.Fault = null;
                jobs.EnqueueAsync(1, Once).AsTask().Wait(Limit);
            }

            return null;
        };

        await using JobWorker worker = jobs.OpenWorker();
        await Wait.UntilAsync(async () => await jobs.IdsAsync() is ["g"], "only the new job is left");
        Assert.That((await jobs.InfoAsync("g")).IsGraph, Is.False);
    }

    [Test]
    public async Task A_step_is_as_old_as_its_graph_and_drops_its_payload_when_it_is_done()
    {
        await using RunningQueue queue = new();
        await using JobWorker worker = queue.Jobs.OpenWorker();
        await queue.Jobs.EnqueueAsync(Diamond(), Once);
        await using JobClaim first = await worker.NextAsync();
        await queue.Jobs.EnqueueAsync(0, new() { Key = "younger" });
        await first.CompleteAsync();
        await queue.Test.RunJobsAsync();

        await using JobClaim second = await worker.NextAsync();
        Assert.That(second.Id, Is.EqualTo("g/:b"));
        Assert.That((await queue.Jobs.GetAsync(first.Id))!.Payload.IsEmpty);
    }

    [TestCase("a:c b:a c:b d:a", "a waits for c waits for b waits for a")]
    [TestCase("a:a", "a waits for a")]
    [TestCase("a: b:x", "The step 'b' waits for 'x', which this graph does not have")]
    [TestCase("a: a:", "has a step 'a' already")]
    public async Task A_wrong_graph_is_refused_and_nothing_is_enqueued(string steps, string text)
    {
        await using RunningQueue queue = new();
        ArgumentException? refused = await Assert.ThrowsAsync<ArgumentException>(async () =>
        {
            JobGraph graph = new();
            foreach (
                string[] step in steps.Split(' ').Select(one => one.Split(':', StringSplitOptions.RemoveEmptyEntries))
            )
            {
                graph.Add(step[0], 0, after: step[1..]);
            }

            await queue.Jobs.EnqueueAsync(graph);
        });
        Assert.That(refused!.Message, Does.Contain(text).And.Contain("Nothing was written"));
        Assert.That(Keys(queue.Test.Store), Is.Empty);
    }

    [Test]
    public async Task A_result_that_is_too_large_fails_the_attempt_and_not_its_neighbours()
    {
        await using RunningQueue queue = new(new LoomOptions { MaxRequestBytes = 20_000 });
        queue.Handler = (job, _) =>
        {
            job.SetResult(new byte[job.GetPayload<int>()]);
            return Task.CompletedTask;
        };
        await queue.Jobs.EnqueueManyAsync([1, 30_000, 15_000, 15_001], size => Once with { Key = $"{size}" });
        await queue.Start().Test.RunJobsAsync();

        Assert.That(await queue.Jobs.IdsAsync(JobState.Dead), Is.EqualTo((string[])["30000"]));
        Assert.That((await queue.Jobs.WaitAsync("15001"))!.Result.Length, Is.EqualTo(15_001));
        Assert.That(queue.Begun, Is.Unique);
    }

    private static JobGraph Diamond()
    {
        JobGraph graph = new();
        graph.Add("d", 1000, after: ["b", "c"]);
        graph.Add("a", 1);
        graph.Add("b", 10, after: ["a"]);
        graph.Add("c", 100, after: ["a"]);
        graph.OnFailure(0);
        return graph;
    }
}
