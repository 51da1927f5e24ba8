using System.Collections.Concurrent;
using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;

namespace Loom.Jobs.Tests.Steps;

/// <summary>
/// Goal: no recorded step runs twice, each finished step is undone once or not at all, and no signal is lost.
/// Method: a seed draws a handler. It runs without faults, and then with a kill or a cancel at each of its points in turn.
/// LOOM_HANDLERS sets the number of seeds.
/// </summary>
[OnEachStore]
public sealed class RandomHandlerTests
{
    private static IEnumerable<int> Seeds() =>
        Enumerable.Range(
            1,
            int.TryParse(Environment.GetEnvironmentVariable("LOOM_HANDLERS"), out int count) ? count : 6
        );

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_kill_or_a_cancel_at_any_point_loses_nothing(int seed)
    {
        Random random = new(seed);
        RandomHandler handler = RandomHandler.Draw(random);
        (string end, int points) = await new Run(handler, [], cancel: -1).CheckAsync();

        for (int point = 0; point < points; point++)
        {
            int later = point + random.Next(1, 12);
            Assert.That(
                (await new Run(handler, [point, later], cancel: -1).CheckAsync()).End,
                Is.EqualTo(end),
                $"{handler}, kills at {point} and {later}"
            );
            await new Run(handler, random.Next(2) == 0 ? [later] : [], cancel: point).CheckAsync();
        }
    }

    private sealed class Run(RandomHandler handler, int[] kills, int cancel)
    {
        private readonly Dictionary<string, RandomHandler> parts = handler.All.ToDictionary(part => part.Name);
        private readonly ConcurrentDictionary<string, int> tries = [];
        private readonly ConcurrentDictionary<string, StepQueue.Worker> workers = [];
        private readonly ConcurrentBag<string> faults = [];
        private readonly HashSet<string> sent = [];
        private readonly AsyncLocal<string?> workerName = new();
        private StepQueue queue = null!;
        private Task<bool> cancelled = Task.FromResult(false);
        private int points;

        private string Story => $"{handler}, kills at [{string.Join(' ', kills)}], cancel at {cancel}";

        public async Task<(string End, int Points)> CheckAsync()
        {
            await using (queue = new StepQueue())
            {
                queue.Claimed = job => workerName.Value = job.Info.Worker;
                queue["main"] = async job =>
                {
                    Point();
                    job.SetResult(await InRowAsync(job, parts[job.GetPayload<string>()]));
                };
                StartWorker();
                StartWorker();
                await queue.Jobs.EnqueueAsync(handler.Name, StepQueue.Of("main") with { Id = StepQueue.Id });
                JobDetails ended = await FinishAsync();
                await CheckStepsAsync(ended);
                await queue.Test.RunJobsAsync(FromDays(15));
                Assert.That(queue.Keys, Is.Empty, Story);
                return ($"{ended.Info.State} {Encoding.UTF8.GetString(ended.Result.Span)}", points);
            }
        }

        private async Task<JobDetails> FinishAsync()
        {
            for (int round = 0; round < 200; round++)
            {
                await queue.Test.RunJobsAsync(FromSeconds(30));
                await cancelled;
                if (await queue.Jobs.GetAsync(StepQueue.Id) is { Info.EndedAt: not null } ended)
                {
                    return ended;
                }

                foreach (
                    RandomHandler signal in handler.All.Where(part =>
                        part.Kind == "signal" && !sent.Contains(part.Name)
                    )
                )
                {
                    try
                    {
                        // Each is sent once. So a job that has lost one never ends.
                        await queue.Jobs.SignalAsync(
                            signal.Job,
                            new Approval("a signal"),
                            new SignalOptions { Key = signal.Name }
                        );
                        sent.Add(signal.Name);
                    }
                    catch (LoomException refusal) when (refusal.Code == LoomErrorCode.SignalRefused) { }
                }
            }

            throw new AssertionException($"{Story}: it does not end: {await queue.InfoAsync()}");
        }

        private async Task CheckStepsAsync(JobDetails ended)
        {
            KeyValue? Stored(string what, string step) =>
                queue.Test.Store.Local().Get(Encoding.UTF8.GetBytes($"{what}/{step}"));
            Assert.That(faults, Is.Empty, Story);
            Assert.That(ended.Info.EndsAs, Is.Null, $"{Story}: {ended.Info.Error}");
            Assert.That(ended.Info.State == JobState.Cancelled, Is.EqualTo(await cancelled), Story);
            string result = Encoding.UTF8.GetString(ended.Result.Span);
            foreach (RandomHandler step in handler.All.Where(part => part.IsStep))
            {
                (long did, long undid) = (
                    Stored("did", step.Name)?.Version ?? 0,
                    Stored("undid", step.Name)?.Version ?? 0
                );
                bool stands = result.Contains(step.Name + ";", StringComparison.Ordinal);
                Assert.That(did, stands ? Is.EqualTo(1) : Is.AtMost(1), $"{Story}: {step.Name}");
                Assert.That(undid, Is.EqualTo(step.IsSpecial && !stands ? did : 0), $"{Story}: undo of {step.Name}");
            }

            foreach ((string earlier, string later) in handler.Order())
            {
                // A child that may fail undoes itself while its parent goes on.
                bool isOfFailedChild = handler.All.Any(part =>
                    part is { Kind: "child", IsSpecial: true }
                    && part.All.Contains(parts[earlier])
                    && !part.All.Contains(parts[later])
                );
                Assert.That(
                    !isOfFailedChild
                        && Stored("undid", earlier)?.ModRevision.Number < Stored("undid", later)?.ModRevision.Number,
                    Is.False,
                    $"{Story}: {earlier} was undone before {later}"
                );
            }
        }

        private void StartWorker()
        {
            string name = Guid.NewGuid().ToString();
            lock (workers)
            {
                workers[name] = queue.Start(options => (options.Name, options.RepeatedCrashDelay) = (name, Zero));
            }
        }

        private void Point()
        {
            // These are the test's calls, which must not go on in the workflow's scheduler.
            SynchronizationContext? own = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            int point = Interlocked.Increment(ref points) - 1;
            if (point == cancel)
            {
                cancelled = queue.Jobs.CancelAsync(StepQueue.Id);
            }

            if (kills.Contains(point))
            {
                StartWorker();
                workers[workerName.Value!].Kill();
            }

            SynchronizationContext.SetSynchronizationContext(own);
        }

        private async Task<string> InRowAsync(WorkflowContext job, RandomHandler row)
        {
            string all = "";
            foreach (RandomHandler part in row.Parts)
            {
                all += await RunAsync(job, part);
                Point();
            }

            return all;
        }

        private async Task<string> RunAsync(WorkflowContext job, RandomHandler part)
        {
            switch (part.Kind)
            {
                case "row":
                    return await InRowAsync(job, part);
                case "fork":
                    return string.Concat(await Task.WhenAll(part.Parts.Select(one => RunAsync(job, one))));
                case "sleep":
                    await job.DelayAsync(part.Name, FromSeconds(15));
                    return "";
                case "signal":
                    return (await job.WaitForSignalAsync<Approval>(FromDays(1), part.Name)).By;
                case "timeout":
                    try
                    {
                        return (await job.WaitForSignalAsync<Withdrawal>(FromSeconds(15), part.Name)).By;
                    }
                    catch (StepFailedException)
                    {
                        return "no signal came;";
                    }

                case "child":
                    try
                    {
                        return await job.CallChildAsync<string, string>(part.Name, part.Name, StepQueue.Of("main"));
                    }
                    catch (StepFailedException) when (part.IsSpecial)
                    {
                        return "it failed;";
                    }

                default:
                    return await job.StepAsync(
                        part.Name,
                        _ => WorkAsync(job, part, "did"),
                        part.IsSpecial ? (result, _) => WorkAsync(job, parts[result[..^1]], "undid") : null
                    );
            }
        }

        private Task<string> WorkAsync(WorkflowContext job, RandomHandler step, string what)
        {
            string key = $"{what}/{step.Name}";
            if (
                queue.Test.Store.Local().Get(Encoding.UTF8.GetBytes(key)) is not null
                && !workers[workerName.Value!].Stop.IsCancellationRequested
            )
            {
                faults.Add($"{key} runs after it was recorded");
            }

            Point();
            job.CommitWithStep(t => t.Put(key, 1));
            return
                step.Kind == "fails" || (step.Kind == "flaky" && tries.AddOrUpdate(key, 1, (_, count) => count + 1) < 3)
                ? throw (step.Kind == "fails" ? new JobFailedException(key) : new IOException(key))
                : Task.FromResult(step.Name + ";");
        }
    }
}
