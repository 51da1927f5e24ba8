using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>J12: version 2 of a workflow has run a job, and version 1 comes back.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class RollbackTests
{
    [Test]
    public async Task A_job_that_has_taken_no_new_path_goes_on_also_after_a_second_deployment([Values(1, 2)] int last)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(9) };
        queue["main"] = async job =>
        {
            await job.DelayAsync("first", FromDays(1));
            await queue.Step(job, "charge");
            await job.DelayAsync("second", FromDays(1));
            if (queue.Version == 2 && job.IsVersionAtLeast(2))
            {
                await queue.Step(job, "check");
            }

            await job.DelayAsync("third", FromDays(1));
            await queue.Step(job, "ship");
        };
        await queue.BeginAsync();
        await DeployAsync(queue, 2);
        await queue.ExpectAsync(JobState.Waiting, "charge", FromHours(25));

        await DeployAsync(queue, 1);
        await queue.ExpectAsync(JobState.Waiting, "charge", FromDays(1));

        await DeployAsync(queue, last);
        await queue.ExpectAsync(JobState.Done, "charge, ship", FromDays(1));
    }

    [Test]
    public async Task A_job_that_has_taken_a_new_path_is_parked_until_its_version_is_back([Values] bool isGuarded)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(9), Version = 2 };
        queue["main"] = async job =>
        {
            // With the guard, nothing else in the journal shows that version 2 has left out the step.
            if (queue.Version == 1)
            {
                await Task.WhenAll(job.DelayAsync("pause", FromDays(1)), queue.Step(job, "charge"));
                return;
            }

            await (isGuarded && job.IsVersionAtLeast(2) ? Task.CompletedTask : queue.Step(job, "pay"));
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();
        string notes = queue.Notes;

        await DeployAsync(queue, 1);
        JobInfo parked = await queue.ExpectAsync(JobState.Parked, notes, FromDays(2));
        Assert.That(parked.Error, Does.Contain("Deploy version 2"));

        await DeployAsync(queue, 2);
        await queue.ExpectAsync(JobState.Done, notes);
    }

    [Test]
    public async Task A_worker_that_dies_in_a_step_parks_the_job_only_if_the_step_is_on_a_new_path([Values] bool isNew)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(9), Version = 2 };
        Worker first = queue.Start();
        queue["main"] = job =>
        {
            bool isSecond = queue.Version == 2;
            string name = isSecond && isNew && job.IsVersionAtLeast(2) ? "pay" : "charge";
            return job.StepAsync(name, async _ =>
            {
                if (isSecond)
                {
                    first.Kill();
                }

                await queue.Note(name);
            });
        };
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes != "", "the step has run");

        queue.Version = 1;
        queue.Start();

        await queue.ExpectAsync(
            isNew ? JobState.Parked : JobState.Done,
            isNew ? "pay" : "charge, charge",
            FromHours(1)
        );
    }

    [Test]
    public async Task A_job_that_has_continued_as_new_is_parked_only_after_a_new_path([Values] bool isNew)
    {
        await using StepQueue queue = new() { Version = 2 };
        queue["main"] = async job =>
        {
            if (queue.Version == 2)
            {
                await (isNew && job.IsVersionAtLeast(2) ? queue.Step(job, "moved") : Task.CompletedTask);
                queue.Version = 1;
                await job.ContinueAsNewAsync("next");
            }
        };

        Assert.That((await queue.BeginAsync()).State, Is.EqualTo(isNew ? JobState.Parked : JobState.Done));
    }

    [Test]
    public async Task A_wait_keeps_the_timeout_that_the_newer_version_has_raised([Values] bool isSignalled)
    {
        await using StepQueue queue = new();
        queue["main"] = job => job.WaitForSignalAsync<Approval>(FromDays(queue.Version == 1 ? 1 : 10));
        await queue.BeginAsync();
        await DeployAsync(queue, 2);
        await queue.Jobs.RetryAsync(Id);
        await queue.RunAsync(FromDays(2));

        await DeployAsync(queue, 1);
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Waiting, "", FromDays(7));
        if (isSignalled)
        {
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        }

        await queue.ExpectAsync(isSignalled ? JobState.Done : JobState.Dead, "", isSignalled ? Zero : FromDays(2));
    }

    /// <summary>Replaces all workers, because a worker keeps its replays and the jobs that it has parked.</summary>
    private static async Task DeployAsync(StepQueue queue, int version)
    {
        await queue.StopWorkersAsync();
        queue.Version = version;
        queue.Start(options => options.SilenceTimeout = FromDays(1));
    }
}
