using System.Collections.Concurrent;
using Loom.Store.Tests;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using static System.TimeSpan;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: each replay of a workflow takes the same way, and sees the same values.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class ReplayTests
{
    [Test]
    [CountsRuns]
    public async Task A_race_has_the_same_winner_in_each_run()
    {
        await using StepQueue queue = new();
        TaskCompletionSource decided = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async job =>
        {
            Task slow = job.StepAsync("a slow one", _ => decided.Task);
            Task fast = job.StepAsync("fast", _ => Task.CompletedTask);
            Task signal = job.WaitForSignalAsync<Approval>(FromDays(9));
            await queue.Note(
                (await job.RaceAsync("r", () => signal, () => slow, () => fast)).Index == 2 ? "fast" : "other"
            );
            decided.TrySetResult();
            await job.DelayAsync("pause", FromDays(1));
        };

        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(StepQueue.Id, new Approval("late"));
        await queue.RunAsync(FromDays(1));

        Assert.That((queue.Notes, (await queue.InfoAsync()).State), Is.EqualTo(("fast, fast, fast", JobState.Done)));
    }

    [Test]
    public async Task The_time_and_the_ids_of_a_job_are_the_same_in_each_replay_and_its_log_lines_come_once()
    {
        await using StepQueue queue = new();
        queue.Test.KillsWorkerAfterEachStep = true;
        HashSet<string> seen = [];
        queue["main"] = async job =>
        {
            DateTimeOffset end = job.UtcNow.AddHours(3);
            for (int i = 0; job.UtcNow < end; i++)
            {
                seen.Add($"{i} {job.UtcNow:O} {job.NewGuid($"poll/{i}")}");
                job.Logger.Log(LogLevel.Warning, default, $"poll {i}", null, static (text, _) => text);
                await queue.Step(job, $"poll/{i}");
                await job.DelayAsync($"pause/{i}", FromHours(1));
            }
        };
        using RecordedLog log = new(LogLevel.Warning);
        queue.Start(options => options.LoggerFactory = log);
        await queue.EnqueueAsync();

        Assert.That((await queue.RunAsync(FromHours(3))).State, Is.EqualTo(JobState.Done));
        Assert.That(seen.Select(one => one.Split(' ')[2]), Is.Unique.And.Exactly(3).Items);
        Assert.That(log.Lines.Count(line => line.Contains("poll ", StringComparison.Ordinal)), Is.EqualTo(3));
    }

    [Test]
    public async Task Branches_may_share_a_task_yield_and_throttle_each_other([Values] bool keepsContext)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            using SemaphoreSlim two = new(2);
            Task first = queue.Step(job, "first");
            await Task.WhenAll(Enumerable.Range(0, keepsContext ? 4 : 1).Select(BranchAsync))
                .ConfigureAwait(keepsContext);

            async Task BranchAsync(int number)
            {
                await Task.Yield();
                await two.WaitAsync();
                await first.ConfigureAwait(keepsContext);
                await job.DelayAsync($"pause/{number}", FromHours(1)).ConfigureAwait(keepsContext);
                two.Release();
            }
        };

        JobInfo done = await queue.BeginAsync(advance: FromHours(keepsContext ? 2 : 1));
        Assert.That((done.State, done.Error), Is.EqualTo((JobState.Done, (string?)null)));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_long_workflow_is_not_replayed_for_each_child([Values(1, 2)] int workers)
    {
        await using StepQueue queue = new();
        int starts = 0;
        queue.Plain("child", (_, _) => Task.CompletedTask);
        queue["main"] = async job =>
        {
            Interlocked.Increment(ref starts);
            await Task.WhenAll(
                Enumerable
                    .Range(1, 100)
                    .Select(i => job.CallChildAsync($"{i}", i, StepQueue.Of("child") with { Delay = FromHours(i) }))
            );
        };
        Enumerable.Range(1, workers - 1).ToList().ForEach(_ => queue.Start());

        Assert.That((await queue.BeginAsync(advance: FromHours(100))).State, Is.EqualTo(JobState.Done));
        Assert.That(starts, Is.AtMost(workers));
    }

    [Test]
    public async Task No_more_steps_of_a_job_run_at_once_than_its_worker_runs_jobs()
    {
        await using StepQueue queue = new();
        int running = 0;
        ConcurrentBag<int> counts = [];
        queue["main"] = job =>
            Task.WhenAll(
                Enumerable
                    .Range(0, 100)
                    .Select(i => job.StepAsync($"{i}", async _ =>
                        {
                            counts.Add(Interlocked.Increment(ref running));
                            await queue.Test.Store.PutAsync($"{i}", i, CancellationToken.None);
                            await Task.Yield();
                            Interlocked.Decrement(ref running);
                        }))
            );
        queue.Start(options => options.MaxConcurrency = 1);
        await queue.EnqueueAsync();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(counts, Has.Count.EqualTo(100).And.All.EqualTo(1));
    }
}
