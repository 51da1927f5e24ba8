using System.Diagnostics;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>Time limits, postponing, replacing, retries, expiry, and jobs by the thousand.</summary>
[OnEachStore]
internal sealed class JobControlTests
{
    [Test]
    [Needs(Need.Memory)]
    public async Task An_attempt_ends_at_its_own_time_limit_or_else_at_that_of_its_worker()
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
            options.Timeout = TimeSpan.FromHours(1)
        );
        queue.Handler = (_, token) => Task.Delay(Timeout.Infinite, token);
        await queue.Jobs.EnqueuePlainAsync(
            new()
            {
                Id = "own",
                MaxAttempts = 1,
                Timeout = TimeSpan.FromMinutes(1),
            }
        );
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "usual" });
        await Wait.UntilAsync(() => queue.Begun.Length == 2);

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));
        await queue.Jobs.UntilAsync("own", JobState.Parked);
        Assert.That((await queue.Jobs.InfoAsync("own")).Error, Does.Contain("its time limit of 00:01:00"));
        Assert.That((await queue.Jobs.InfoAsync("usual")).State, Is.EqualTo(JobState.Running));
        await queue.Test.AdvanceAsync(TimeSpan.FromHours(1));
        await Wait.UntilAsync(
            async () => (await queue.Jobs.InfoAsync("usual")).Failures.Count > 0,
            "the attempt has failed"
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_postponed_job_uses_no_attempt([Values(1, 600)] int minutes)
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, token) =>
            queue.Begun.Length < 3 ? job.PostponeAsync(TimeSpan.FromMinutes(minutes), token) : Task.CompletedTask;
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "j", MaxAttempts = 1 });

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(2 * minutes) - TimeSpan.FromSeconds(1));
        Assert.That(queue.Begun, Has.Length.EqualTo(2));
        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(1));
        Assert.That(
            await queue.Jobs.InfoAsync("j"),
            Has.Property("State").EqualTo(JobState.Done).And.Property("Attempts").EqualTo(1)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_job_replaces_one_that_waits_or_is_done([Values(0, 1, 60)] int minutes)
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        JobOptions replacing = new() { Id = "j", ReplaceExisting = true };
        await queue.Jobs.EnqueuePlainAsync("old", replacing with { Delay = TimeSpan.FromMinutes(minutes) });
        Assert.That(await queue.Jobs.TryEnqueuePlainAsync("ignored", new() { Id = "j" }), Is.False);
        Assert.That(await queue.Jobs.TryEnqueuePlainAsync("new", replacing with { Delay = TimeSpan.FromMinutes(90) }));
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(89.9));
        await worker.NothingIsDueAsync(queue.Jobs);

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(0.1));
        JobContext job = await worker.NextAsync();
        Assert.That(job.GetPayload<string>(), Is.EqualTo("new"));
        await job.CompleteAsync();
        Assert.That(await queue.Jobs.TryEnqueuePlainAsync("again", replacing));
        Assert.That(await queue.Jobs.IdsAsync(), Is.EqualTo((string[])["j"]));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void The_default_retries_outlast_a_day_and_differ()
    {
        JobWorkerOptions options = new();
        double[] hours =
        [
            .. Enumerable
                .Range(0, 100)
                .Select(_ =>
                    Enumerable
                        .Range(1, new JobOptions().MaxAttempts - 1)
                        .Sum(attempt => options.DelayAfter(attempt).TotalHours)
                ),
        ];
        Assert.That(hours, Is.Unique.And.All.GreaterThan(24));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_policy_decides_on_retries_a_hook_hears_of_the_death_and_the_dead_job_expires()
    {
        List<JobInfo> dead = [];
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
        {
            options.DeadRetention = TimeSpan.FromHours(2);
            options.RetryPolicy = (_, exception) => exception is IOException ? TimeSpan.FromMinutes(10) : null;
            options.OnDead = (job, _) =>
            {
                dead.Add(job);
                throw new InvalidOperationException("this must not end the worker");
            };
        });
        queue.Handler = async (job, token) =>
        {
            await job.HeartbeatAsync(1, token);
            throw job.Info.Attempts == 1 ? new IOException() : new FormatException();
        };
        await queue.Jobs.EnqueuePlainAsync("payload", new() { Id = "j" });

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(129));
        Assert.That(dead.Select(job => (job.Id, job.Attempts)), Is.EqualTo([("j", 2)]));
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Dead = 1 }));
        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(1));
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task Thousands_of_delayed_jobs_are_one_write_cost_the_worker_nothing_and_can_be_purged()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        JobOptions later = Plain with { Delay = TimeSpan.FromDays(1) };
        IReadOnlyList<string> added = await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 2000), _ => later);
        Assert.That(
            queue.Test.Store.Local().Range(new(KeyRange.All)).KeyValues.Select(pair => pair.ModRevision).Distinct(),
            Has.Exactly(1).Items
        );
        await worker.NothingIsDueAsync(queue.Jobs);
        await queue.Test.AdvanceAsync(TimeSpan.Zero);
        Assert.That(worker.Parts.View.Summary.Keys, Is.EqualTo(1), "only the worker's own key");

        Assert.That(await queue.Jobs.RetryAsync(added[7]));
        JobContext running = await worker.NextAsync();
        Assert.That(await queue.Jobs.PurgeAsync(JobState.Waiting), Is.EqualTo(1999));
        Assert.That(await queue.Jobs.IdsAsync(), Is.EqualTo([added[7]]));
        Assert.That(Keys(queue.Test.Store.Local()), Has.Length.EqualTo(1), "no timer of a purged job is left");
    }

    [Test]
    public async Task One_payload_that_is_too_large_keeps_all_jobs_of_its_call_out()
    {
        await using RunningQueue queue = new();
        LoomException? refused = await Assert.ThrowsAsync<LoomException>(async () =>
            await queue.Jobs.EnqueueManyAsync(["small", new string('x', 2_000_000)], _ => Plain)
        );
        Assert.That(refused!.Code, Is.EqualTo(LoomErrorCode.RequestTooLarge));
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task Jobs_share_entries()
    {
        await using RunningQueue queue = new();
        for (int i = 0; i < 200; i++)
        {
            await queue.Jobs.EnqueuePlainAsync(i, new() { Delay = TimeSpan.FromHours(1) });
        }

        long before = queue.Test.Store.Local().Status.Revision.Number;
        await queue.Start(configure: options => options.MaxConcurrency = 50).Test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(queue.Begun, Has.Length.EqualTo(200).And.Unique);
        Assert.That(queue.Test.Store.Local().Status.Revision.Number - before, Is.LessThan(3 * 200));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task The_handler_runs_in_the_trace_of_the_enqueue()
    {
        using Activity request = new Activity("request").Start();
        ActivityTraceId trace = request.TraceId;
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "Loom.Store",
            Sample = (ref one) =>
                one.Name == "loom.job" && one.Parent.TraceId == trace
                    ? ActivitySamplingResult.AllData
                    : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueueAsync(new Machine("vm"));
        request.Stop();

        Activity? span = null;
        queue.Handler = (_, _) => Task.FromResult(span = Activity.Current);
        await queue.Start().Test.RunJobsAsync();
        Assert.That(
            (span?.ParentSpanId, span?.GetTagItem("loom.job.kind")),
            Is.EqualTo((request.SpanId, "Loom.Jobs.Tests.JobControlTests.Machine"))
        );
    }

    private sealed record Machine(string Name);
}
