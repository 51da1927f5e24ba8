using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>
/// Goal: each workflow takes and undoes exactly the steps that the guide promises.
/// Method: a seed draws a workflow, and a cancel or a deadline. It runs while steps throw, workers die, and undos and
/// clean-ups fail until they are retried. <see cref="Model"/> says what must come of it.
/// LOOM_WORKFLOWS sets the number of seeds.
/// </summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class GeneratedWorkflowTests
{
    internal static IEnumerable<int> Seeds() =>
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
        _ = new Faults(queue, body, random);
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

    /// <summary>Returns the name of each step as often as it, or its undo, was recorded.</summary>
    private static IEnumerable<string> Effects(StepQueue queue, string prefix) =>
        queue
            .Test.Store.Local()
            .Range(KeyRange.Prefix(prefix))
            .KeyValues.SelectMany(pair =>
                Enumerable.Repeat(JobTesting.S(pair.Key)[prefix.Length..], (int)pair.Version)
            );
}
