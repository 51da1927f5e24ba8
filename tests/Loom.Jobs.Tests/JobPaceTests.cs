using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>How fast jobs begin, and how long they may take.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobPaceTests
{
    [Test]
    public async Task A_rate_spreads_the_jobs_of_all_workers_evenly_until_it_is_lifted()
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        DateTimeOffset start = queue.Test.Time.GetUtcNow();
        ConcurrentQueue<double> seconds = [];
        queue.Handler = (_, _) =>
            Task.Run(() => seconds.Enqueue((queue.Test.Time.GetUtcNow() - start).TotalSeconds), default);
        JobRateLimit rate = new(10, TimeSpan.FromMinutes(1));
        await queue.Jobs.SetRateLimitAsync(rate);
        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 30), _ => Plain);

        await queue.Test.RunJobsAsync(TimeSpan.FromSeconds(59));
        Assert.That(seconds, Is.EqualTo(Enumerable.Range(0, 10).Select(i => 6.0 * i)));
        Assert.That((await queue.Jobs.GetStatusAsync()).RateLimit, Is.EqualTo(rate));
        await queue.Jobs.SetRateLimitAsync(null);
        await queue.Test.RunJobsAsync();
        Assert.That(seconds, Has.Count.EqualTo(30));
    }

    [Test]
    public async Task A_job_is_dead_at_its_deadline_whatever_it_does_and_a_retry_counts_anew(
        [Values("waits", "fails", "runs")] string way
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
            options.RetryPolicy = (_, _) => TimeSpan.FromDays(1)
        );
        queue.Handler = (_, token) => way == "runs" ? Task.Delay(Timeout.Infinite, token) : throw new IOException();
        await (way == "waits" ? queue.Jobs.PauseAsync() : Task.CompletedTask);
        await queue.Jobs.EnqueuePlainAsync(
            new() { Id = "j", Deadline = queue.Test.Store.Time.GetUtcNow().AddHours(1) }
        );
        await Wait.UntilAsync(async () =>
            way == "waits"
            || await queue.Jobs.InfoAsync("j") is var job
                && (way == "runs" ? queue.Begun.Length == 1 : job.Error is not null)
        );

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(59));
        Assert.That(await queue.Jobs.InfoAsync("j"), Has.Property("EndedAt").Null.And.Property("EndsAs").Null);
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));
        await queue.Jobs.UntilAsync("j", JobState.Dead);
        Assert.That((await queue.Jobs.InfoAsync("j")).Error, Does.Contain("its deadline of 2000-01-01 01:00:00Z"));

        queue.Handler = (_, _) => Task.CompletedTask;
        await queue.Jobs.RetryAsync("j");
        await queue.Jobs.ResumeAsync();
        await queue.Test.RunJobsAsync();
        JobInfo done = await queue.Jobs.InfoAsync("j");
        Assert.That(
            (done.State, done.Deadline),
            Is.EqualTo((JobState.Done, (DateTimeOffset?)done.CreatedAt.AddHours(2)))
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_claims_of_a_worker_grow_again_after_an_entry_that_was_too_large()
    {
        await using RunningQueue queue = new(new LoomOptions { MaxRequestBytes = 30_000 });
        ConcurrentQueue<Revision> claims = [];
        queue.Handler = (job, _) => Task.Run(() => claims.Enqueue(job.FencingToken.Revision), default);
        queue.Start(configure: options => options.MaxConcurrency = 1000);
        async Task<int> LargestClaimAsync(int count, int payloadBytes)
        {
            claims.Clear();
            await queue.Jobs.PauseAsync();
            foreach (byte[][] some in Enumerable.Repeat(new byte[payloadBytes], count).Chunk(20))
            {
                await queue.Jobs.EnqueueManyAsync(some, _ => Plain);
            }

            await queue.Jobs.ResumeAsync();
            await queue.Test.RunJobsAsync();
            Assert.That(claims, Has.Count.EqualTo(count));
            return claims.CountBy(revision => revision).Max(entry => entry.Value);
        }

        Assert.That(await LargestClaimAsync(64, 500), Is.LessThan(40));
        Assert.That(await LargestClaimAsync(3000, 0), Is.EqualTo(64));
    }
}
