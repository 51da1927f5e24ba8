using System.Text.RegularExpressions;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>
/// Goal: no effect happens twice, none that a workflow has seen is undone unless its job fails or is cancelled, and each
/// that stands unseen or without its undo is reported (J13, J17, J18).
/// Method: a seed draws a workflow, which acts on a <see cref="World"/> while <see cref="Mishaps"/> strike. An operator
/// follows the advice of each error, and retries the job when it has ended. LOOM_WORKFLOWS sets the number of seeds.
/// </summary>
[OnEachStore]
[Needs(Need.Memory | Need.TestStore)]
public sealed partial class OutsideWorldTests
{
    private const int MaxLooks = 400;
    private const int MaxRetries = 3;

    [TestCaseSource(typeof(GeneratedWorkflowTests), nameof(GeneratedWorkflowTests.Seeds))]
    [Category(Tier.Slow)]
    public async Task Nothing_whose_effect_may_stand_is_repeated_undone_or_dropped(int seed)
    {
        Random random = new(seed);
        Part body = new Generator(random).Draw();
        World world = new();
        await using StepQueue queue = new();
        Mishaps mishaps = new(queue, world, body, new Random(seed));
        DateTimeOffset? deadline =
            random.Next(4) == 0 ? queue.Test.Time.GetUtcNow().AddHours(random.Next(1, 300)) : null;
        await queue.Jobs.EnqueueAsync(body.Name, Of("main") with { Id = Id, Deadline = deadline });

        for (int retries = 0; retries <= MaxRetries; retries++)
        {
            JobInfo ended = await TellIfStuckAsync(RunToEndAsync(queue, world, mishaps, random), queue, world);
            Check(ended, world, mishaps, $"{body}: {world.History}. {ended.State}: {ended.Error}");
            mishaps.IsMended = true;
            if (ended.State == JobState.Done || !await TryRetryAsync(queue, world, ended))
            {
                break;
            }
        }
    }

    private static void Check(JobInfo job, World world, Mishaps mishaps, string story)
    {
        Assert.That(world.Violations, Is.Empty, story);
        bool isDone = job.State == JobState.Done;
        if (isDone)
        {
            Assert.That(world.SeenBy(Id), Is.SubsetOf(world.Standing), story);
        }

        IEnumerable<string> mustBeReported = world.Standing.Where(step =>
            !world.IsSeen(step) || (!isDone && mishaps.HasUndo(step))
        );
        Assert.That(job.IsHalfDone || !mustBeReported.Any(), $"{string.Join(' ', mustBeReported)} stands. {story}");
    }

    /// <summary>Runs the job until it has ended and no worker is paused, and helps it whenever it asks for a person.</summary>
    private static async Task<JobInfo> RunToEndAsync(StepQueue queue, World world, Mishaps mishaps, Random random)
    {
        for (int looks = 0; looks < MaxLooks; looks++)
        {
            await queue.Test.RunJobsAsync();
            TimeSpan? pause = mishaps.NextResume - queue.Test.Time.GetUtcNow();
            TimeSpan advance = pause ?? TimeSpan.FromHours(random.Next(1, 40));
            await queue.Test.RunJobsAsync(advance > TimeSpan.Zero ? advance : TimeSpan.Zero);
            await mishaps.ResumeDueAsync();
            JobInfo job = await queue.RunAsync();
            if (!await TryHelpAsync(queue, world, job) && job.EndedAt is not null && mishaps.NextResume is null)
            {
                return job;
            }

            if (random.Next(60) == 0 && await queue.Jobs.CancelAsync(Id))
            {
                world.Note("CANCEL");
            }
        }

        throw new TimeoutException("The job does not end.");
    }

    private static async Task<JobInfo> TellIfStuckAsync(Task<JobInfo> run, StepQueue queue, World world)
    {
        try
        {
            return await run;
        }
        catch (TimeoutException stuck)
        {
            IAsyncEnumerable<string> open = queue
                .Jobs.ListAsync(new JobFilter())
                .Where(job => job.EndedAt is null)
                .Select(job => $"{job.Id} {job.State} {job.EndsAs} on {job.Worker}: {job.WaitDescription} {job.Error}");
            throw new TimeoutException($"{world.History}. {string.Join("; ", await open.ToListAsync())}", stuck);
        }
    }

    private static async Task<bool> TryHelpAsync(StepQueue queue, World world, JobInfo job)
    {
        await foreach (JobInfo parked in queue.Jobs.ListAsync(JobState.Parked))
        {
            Assert.That(parked.IsOutcomeUnknown, $"{parked.Error} {world.History}");
            string step =
                parked.Kind == "plain" ? parked.Id.Split("/:")[^1] : StepName().Match(parked.Error!).Groups[1].Value;
            bool wasDone = world.Standing.Contains(step);
            world.Note(wasDone ? $"CONFIRM {step}" : $"REPEAT {step}");
            await (wasDone ? queue.Jobs.ConfirmAsync(parked.Id, step + " ") : queue.Jobs.RetryAsync(parked.Id));
        }

        bool hasFailedUndo =
            job is { State: JobState.Dead, RetryRefusal: null }
            && job.Error!.Contains("A retry repeats", StringComparison.Ordinal);
        if (hasFailedUndo)
        {
            world.Note("RETRY THE UNDO");
        }

        return hasFailedUndo && await queue.Jobs.RetryAsync(Id);
    }

    /// <summary>Takes the way on that the job offers, but never agrees to repeat a step.</summary>
    private static async Task<bool> TryRetryAsync(StepQueue queue, World world, JobInfo job)
    {
        if (!job.IsUndone)
        {
            // The clean-ups of a generated workflow reverse nothing.
            world.Note(job.RetryRefusal is null ? "RETRY" : "RETRY AFTER CLEAN-UP");
            return await (job.RetryRefusal is null ? queue.Jobs.RetryAsync(Id) : queue.Jobs.RetryAfterCleanUpAsync(Id));
        }

        try
        {
            await queue.Jobs.PauseAsync();
            await queue.Jobs.RestartAsync(Id);
            world.Note("RESTART");
            world.ForgetSeen();
            await queue.Jobs.ResumeAsync();
            return true;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.RetryRefused)
        {
            return false;
        }
    }

    [GeneratedRegex("the step '([^']+)'")]
    private static partial Regex StepName();
}
