using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>Goal: the user's transaction in a job's completion, heartbeat or step is applied whole and once, or is refused.</summary>
[OnEachStore]
internal sealed class JobTransactionTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    public async Task A_function_whose_task_would_not_be_awaited_is_refused_until_it_awaits()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = store.Jobs("q");
        await jobs.EnqueuePlainAsync(1);
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        Func<LoomTransaction, ValueTask<bool>> debit = async t =>
        {
            t.Put("balance", await t.GetAsync<int>("balance") - 10);
            return true;
        };

        await Assert.ThatAsync(() => job.HeartbeatAsync(1, t => debit(t)), Throws.ArgumentException);
        await Assert.ThatAsync(() => job.CompleteAsync(t => debit(t)), Throws.ArgumentException);
        await Assert.ThatAsync(() => job.CompleteAsync(t => debit(t).ConfigureAwait(false)), Throws.ArgumentException);
        Assert.That(store.Local().Get("balance"), Is.Null);

        await job.CompleteAsync(async t => await debit(t));
        Assert.That(store.Local().Get<int>("balance"), Is.EqualTo(-10));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_failed_grant_for_a_time_to_live_repeats_neither_a_step_nor_the_job([Values] bool isInStep)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = store.Jobs("q");
        using CancellationTokenSource stop = new();
        int runs = 0;
        int faultsLeft = 0;
        node.Fault = isWrite =>
            isWrite && Interlocked.Decrement(ref faultsLeft) >= 0
                ? new RaftException(RaftErrorCode.NoQuorum, "", WriteOutcome.NotApplied)
                : null;

        // The grant is the first write after the function.
        void Put(LoomTransaction t)
        {
            runs++;
            t.Put("result", 1, Day);
            Volatile.Write(ref faultsLeft, 2);
        }

        Task working = jobs.RunWorkerAsync(
            (job, token) => isInStep ? job.RunWorkflowAsync(flow => flow.StepAsync("s", _ =>
                        {
                            flow.CommitWithStep(Put);
                            return Task.CompletedTask;
                        })) : job.CompleteAsync(Put, token),
            stop.Token
        );
        string added = await jobs.EnqueueAsync(1, new JobOptions { Kind = "k", MaxAttempts = 1 });
        JobDetails? ended = await jobs.WaitForCompletionAsync(added).WaitAsync(Wait.Timeout);
        await stop.CancelAsync();
        await working;

        Assert.That((ended!.Info.State, runs), Is.EqualTo((JobState.Done, 1)));
        Assert.That(store.Get("result")!.Lease, Is.Not.EqualTo(LeaseId.None));
    }
}
