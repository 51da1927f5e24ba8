using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary><see cref="JobOptions.RunAt"/> and <see cref="JobOptions.Deadline"/> are dates, which may have passed when they are given.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class DateTests
{
    [Test]
    public async Task A_job_starts_at_its_date_in_whatever_time_zone_that_is_given()
    {
        await using StepQueue queue = new();
        DateTimeOffset date = Now(queue).AddHours(5).ToOffset(FromHours(-8));

        JobInfo waiting = await queue.BeginAsync(new() { RunAt = date }, FromHours(5) - FromSeconds(1));
        Assert.That((waiting.State, waiting.DueAt), Is.EqualTo((JobState.Waiting, (DateTimeOffset?)date)));

        Assert.That((await queue.RunAsync(FromSeconds(1))).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_job_whose_date_has_passed_starts_at_once()
    {
        await using StepQueue queue = new();

        JobInfo job = await queue.BeginAsync(new() { RunAt = Now(queue).AddDays(-1) });

        Assert.That(job.State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_job_that_cannot_start_before_its_deadline_dies_without_running([Values(-1, 0, 1)] int hours)
    {
        await using StepQueue queue = new();
        queue["main"] = _ => queue.Note("ran");
        JobOptions options = new() { Deadline = Now(queue).AddHours(hours), Delay = FromHours(hours > 0 ? 2 : 0) };

        JobInfo job = await queue.BeginAsync(options, FromHours(3));

        Assert.That((job.State, job.Deadline, queue.Notes), Is.EqualTo((JobState.Dead, options.Deadline, "")));
        Assert.That(job.Error, Does.Contain("deadline"));
        Assert.That(job.Attempts, Is.Zero);
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty, "its retention ends, as that of any dead job");
    }

    // Usually the deadline's timer ends the job first, but a worker's claim can win that race.
    [TestCase(-1, ExpectedResult = 1)]
    [TestCase(0, ExpectedResult = 0)]
    [Needs(Need.OwnStore)]
    public int A_claim_counts_an_attempt_only_before_the_deadline(int secondsLate)
    {
        DateTimeOffset deadline = DateTimeOffset.UnixEpoch.AddDays(1);
        JobRecord job = new() { State = JobState.Waiting, DeadlineAt = deadline };

        return job.Begun("worker", workerId: 1, slot: 0, deadline.AddSeconds(secondsLate)).Attempts;
    }

    [Test]
    public async Task A_retry_before_the_deadline_keeps_the_date()
    {
        await using StepQueue queue = new(_ => throw new JobFailedException("no"));
        DateTimeOffset deadline = Now(queue).AddHours(2);
        await queue.BeginAsync(new() { Deadline = deadline, MaxAttempts = 1 }, FromHours(1));

        Assert.That(await queue.Jobs.RetryAsync(Id));

        Assert.That((await queue.InfoAsync()).Deadline, Is.EqualTo(deadline));
    }

    [Test]
    public async Task A_job_that_was_enqueued_too_late_runs_after_a_retry()
    {
        await using StepQueue queue = new();
        await queue.BeginAsync(new() { Deadline = Now(queue).AddHours(-1) }, FromMinutes(1));

        Assert.That(await queue.Jobs.RetryAsync(Id));

        JobInfo job = await queue.RunAsync();
        Assert.That((job.State, job.Deadline), Is.EqualTo((JobState.Done, (DateTimeOffset?)null)));
    }

    [Test]
    public async Task A_replay_after_the_dates_of_a_child_continues()
    {
        await using StepQueue queue = new();
        DateTimeOffset start = Now(queue);
        queue["child"] = _ => queue.Note($"child after {(Now(queue) - start).Hours} h");
        queue["main"] = async job =>
        {
            await job.CallChildAsync(
                "c",
                1,
                Of("child") with
                {
                    RunAt = start.AddHours(1),
                    Deadline = start.AddHours(2),
                }
            );
            await job.DelayAsync("pause", FromHours(5));
        };

        JobInfo job = await queue.BeginAsync(new() { MaxAttempts = 1 }, FromHours(6.5));

        Assert.That((job.State, queue.Notes), Is.EqualTo((JobState.Done, "child after 1 h")));
    }

    [Test]
    public async Task A_replay_does_not_move_the_deadline_of_a_child()
    {
        await using StepQueue queue = new();
        DateTimeOffset start = Now(queue);
        queue["child"] = job => job.DelayAsync("long", FromDays(1));
        queue["main"] = job =>
            Task.WhenAll(
                job.CallChildAsync("c", 1, Of("child") with { Deadline = Now(queue).AddHours(2) }),
                job.DelayAsync("causes a replay", FromHours(1))
            );

        JobInfo job = await queue.BeginAsync(advance: FromHours(2.5));

        Assert.That(job.State, Is.EqualTo(JobState.Dead));
        Assert.That((await queue.InfoAsync(Id + "/:c")).Deadline, Is.EqualTo(start.AddHours(2)));
    }

    [Test]
    public async Task A_child_that_is_called_after_its_deadline_fails_and_its_parent_learns_that()
    {
        await using StepQueue queue = new();
        JobOptions late = Of("child") with { Deadline = Now(queue).AddHours(-1) };
        queue["child"] = _ => queue.Note("ran");
        queue["main"] = async job =>
        {
            try
            {
                await job.CallChildAsync("c", 1, late);
            }
            catch (StepFailedException failure)
            {
                await queue.Step(job, "failed " + failure.StepName);
            }
        };

        JobInfo job = await queue.BeginAsync(advance: FromMinutes(1));

        Assert.That((job.State, queue.Notes), Is.EqualTo((JobState.Done, "failed c")));
    }

    private static DateTimeOffset Now(StepQueue queue) => queue.Test.Store.Time.GetUtcNow();
}
