using DotNext.Threading;
using Loom.Core.Tests.Records;
using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>A worker ends only for a reason, and never idles because of one.</summary>
[OnEachStore]
internal sealed class JobRunnerTests
{
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_waiter_misses_no_change_that_races_with_its_wait()
    {
        // Each round has one change, which races with the start of the wait. No later change or timer hides its loss.
        AsyncStateTracker changes = new();
        FakeTimeProvider frozen = new();
        for (int i = TestRun.Samples(100_000); i > 0; i--)
        {
            AsyncStateTracker.Token seen = changes.CurrentState;
            DateTimeOffset? until = i % 2 == 0 ? null : frozen.GetUtcNow().AddSeconds(1);
            Task change = Task.Run(() => changes.TryAdvance());
            await new IdleWait(changes, frozen)
                .UntilAsync(seen, until, CancellationToken.None)
                .WaitAsync(TimeSpan.FromMinutes(2));
            await change;
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_handler_that_does_not_await_its_completion_does_not_end_the_worker()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        using CancellationTokenSource stop = new();
        int refusals = 0;
        node.Fault = isWrite =>
            isWrite && Interlocked.Decrement(ref refusals) >= 0 ? new(RaftErrorCode.Overloaded, "busy") : null;
        string first = await jobs.EnqueuePlainAsync();
        Task running = jobs.RunWorkerAsync(
            (job, token) =>
            {
                if (job.Id == first)
                {
                    Volatile.Write(ref refusals, 1);
                    _ = job.CompleteAsync(CancellationToken.None);
                }

                return Task.CompletedTask;
            },
            new() { SilenceTimeout = TimeSpan.FromHours(1) },
            stop.Token
        );

        await Wait.UntilAsync(async () => running.IsCompleted || await IsDoneAsync(first), "the first job is done");
        await stop.CancelAsync();
        await running.WaitAsync(Limit);
        Assert.That(await IsDoneAsync(first));

        async Task<bool> IsDoneAsync(string id) => (await jobs.InfoAsync(id)).State == JobState.Done;
    }

    [Test]
    public async Task A_worker_that_cannot_follow_its_queue_any_more_says_so()
    {
        ILoomStore store = SuiteStore.Open();
        int reads = 0;
        ILoomStore once = OtherProcess.Of(store, call =>
        {
            if (call == nameof(ILoomStore.TransactAsync) && reads++ == 0)
            {
                throw new LoomException(LoomErrorCode.AuthRevisionOld, "users have changed");
            }
        });

        Task running = new JobQueue(once, "q").RunWorkerAsync((_, _) => Task.CompletedTask);
        Assert.That(async () => await running.WaitAsync(Limit), Shop.Refused(LoomErrorCode.AuthRevisionOld));
    }

    [Test]
    public async Task An_error_may_be_cut_in_the_middle_of_a_character()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(new() { SilenceTimeout = TimeSpan.FromHours(1) });
        string id = await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        await job.FailAsync(new string('x', 1999) + "\U0001F600", retry: false);
        Assert.That((await jobs.InfoAsync(id)).Error, Does.StartWith("xxx"));
    }
}
