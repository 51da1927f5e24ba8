using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>
/// Goal: each workflow takes and undoes exactly the steps that the guide promises.
/// Method: a seed draws a workflow, and a cancel or a deadline. It runs while steps throw, workers die, and undos and
/// clean-ups fail until they are retried. <see cref="Model"/> says what must come of it. A job that has failed is then
/// retried. LOOM_WORKFLOWS sets the number of seeds.
/// </summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class GeneratedWorkflowTests
{
    private static IEnumerable<int> Seeds() =>
        Enumerable.Range(
            1,
            int.TryParse(Environment.GetEnvironmentVariable("LOOM_WORKFLOWS"), out int count) ? count : 24
        );

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public async Task A_workflow_has_the_effects_of_its_model(int seed)
    {
        Random random = new(seed);
        (Part body, int stop, Outcome expected) = Draw(random);
        bool isDeadline = stop != Model.Never && random.Next(3) == 0;
        await using StepQueue queue = new();
        Faults faults = new(queue, body, random);
        DateTimeOffset start = queue.Test.Time.GetUtcNow();
        await queue.Jobs.EnqueueAsync(
            body.Name,
            Of("main") with
            {
                Id = Id,
                Deadline = isDeadline ? start.AddHours(stop) : null,
            }
        );

        IEnumerable<Part> conditions = body.All.Where(part => part.Statement == Statement.Condition);
        foreach (
            Part condition in conditions
                .Where(one => one.SignalAt < Math.Min(stop, expected.Hour + 1))
                .OrderBy(one => one.SignalAt)
        )
        {
            await RunUntilAsync(condition.SignalAt - 0.1);
            await queue.Jobs.SignalAsync(Id, new Approval(condition.Name));
        }

        if (stop <= expected.Hour && !isDeadline)
        {
            await RunUntilAsync(stop);
            await queue.Jobs.CancelAsync(Id);
        }

        JobInfo info = await RunUntilAsync(expected.Hour + 0.9);
        string story = $"{body}, stop at {stop}, end at {expected.Hour}: {info.WaitDescription} {info.Error}";
        JobState state = isDeadline && expected.State == JobState.Cancelled ? JobState.Dead : expected.State;
        Assert.That((info.State, info.EndsAs), Is.EqualTo((state, (JobState?)null)), story);
        Assert.That(Effects(queue, "did/"), Is.EquivalentTo(expected.Done.Select(step => step.Name)), story);
        Assert.That(Effects(queue, "undid/"), Is.EquivalentTo(expected.Undone.Select(step => step.Name)), story);
        if (state != JobState.Done && !isDeadline)
        {
            faults.IsMended = true;
            await CheckRetryAsync(queue, body, story);
        }

        Task<JobInfo> RunUntilAsync(double hour) =>
            queue.RunAsync(TimeSpan.FromTicks(Math.Max(0, (start.AddHours(hour) - queue.Test.Time.GetUtcNow()).Ticks)));
    }

    private static (Part Body, int Stop, Outcome Expected) Draw(Random random)
    {
        while (true)
        {
            Part body = new Generator(random).Draw();
            int stop =
                random.Next(2) == 0 ? Model.Never : random.Next(1, new Model().Job(body, 0, Model.Never).Hour + 2);
            Model model = new();
            Outcome expected = model.Job(body, 0, stop);
            if (!model.IsAmbiguous)
            {
                return (body, stop, expected);
            }
        }
    }

    /// <summary>
    /// After a retry other branches may win. But each step that the job counts on must be in effect once, and no step
    /// of a loser.
    /// </summary>
    private static async Task CheckRetryAsync(StepQueue queue, Part body, string story)
    {
        bool continuesAfterCancel = await queue.InfoAsync() is { State: JobState.Cancelled, IsUndone: false };
        IEnumerable<JobStep> failedBefore = (await queue.Jobs.ListStepsAsync(Id)).Where(step =>
            step.State == JobState.Dead
        );
        await queue.Jobs.RetryAsync(Id);
        JobInfo info = await queue.RunAsync(TimeSpan.FromDays(1000));
        if (continuesAfterCancel && info is { State: JobState.Dead, IsUndone: true })
        {
            // Task.WhenAll has held a failure from before the cancel, and has thrown it only now.
            Assert.That(
                failedBefore.Any(step => info.Error!.Contains($"'{step.Name}' has failed", StringComparison.Ordinal)),
                $"{info.Error} {story}"
            );
            await queue.Jobs.RetryAsync(Id);
            info = await queue.RunAsync(TimeSpan.FromDays(1000));
        }

        Assert.That(
            info.State,
            Is.EqualTo(JobState.Done),
            $"After a retry: {info.WaitDescription} {info.Error} {story}"
        );
        string[] result = (await queue.EndAsync()).GetResult<string>()!.Split(' ');
        foreach (string step in body.All.Where(part => part.HasUndo).Select(part => part.Name))
        {
            int inEffect = Effects(queue, "did/").Count(step.Equals) - Effects(queue, "undid/").Count(step.Equals);
            Assert.That(
                inEffect,
                Is.InRange(result.Contains(step) ? 1 : 0, result.Contains("-" + step) ? 0 : 1),
                $"After a retry: {step} {story}"
            );
        }
    }

    /// <summary>Returns the name of each step as often as it, or its undo, was recorded.</summary>
    private static IEnumerable<string> Effects(StepQueue queue, string prefix) =>
        queue
            .Test.Store.Local()
            .Range(KeyRange.Prefix(prefix))
            .KeyValues.SelectMany(pair =>
                Enumerable.Repeat(JobTesting.S(pair.Key)[prefix.Length..], (int)pair.Version)
            );
}
