using Loom.Core.Tests.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>An enqueue whose key is taken is never dropped in silence, and takes nothing back.</summary>
[OnEachStore]
internal sealed class JobKeyTests
{
    private static readonly JobOptions Keyed = Plain with { Id = "doc" };
    private static readonly JobOptions Replacing = Keyed with { ReplaceExisting = true };

    [Test]
    [Needs(Need.Memory)]
    public async Task To_replace_a_running_job_runs_it_once_more_with_the_last_payload(
        [Values] bool isInTransaction,
        [Values("completes", "fails", "dies", "is lost")] string first
    )
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueueAsync(1, Replacing);
        await using (ManualWorker worker = queue.Jobs.OpenManualWorker())
        {
            JobContext running = await worker.NextAsync();
            foreach (int version in (int[])[2, 3])
            {
                await (
                    isInTransaction
                        ? queue.Test.Store.CommitAsync(t => t.Enqueue(queue.Jobs, version, Replacing))
                        : (Task)queue.Jobs.EnqueueAsync(version, Replacing)
                );
            }

            await worker.NothingIsDueAsync(queue.Jobs);
            Assert.That(running.Held.Token.IsCancellationRequested, Is.False);
            await (
                first switch
                {
                    "completes" => running.CompleteAsync(),
                    "is lost" => Task.CompletedTask,
                    _ => running.FailAsync("no", retry: first == "fails"),
                }
            );
        }

        List<(int, int)> runs = [];
        queue.Handler = (job, _) => Task.Run(() => runs.Add((job.GetPayload<int>(), job.Info.Attempts)), default);
        await queue.Start().Test.RunJobsAsync(TimeSpan.FromMinutes(1));
        Assert.That(runs, Is.EqualTo([(3, 1)]));
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Done = 1 }));
    }

    [Test]
    public async Task A_taken_key_fails_the_whole_commit_unless_the_job_may_be_skipped([Values] JobState state)
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await BringToAsync(state, queue.Jobs, worker);
        async Task CommitAsync(JobOptions options) =>
            await queue.Test.Store.CommitAsync(t =>
            {
                t.Put("order", 2);
                t.Enqueue(queue.Jobs, 2, options);
            });

        Assert.That(() => CommitAsync(Keyed), Shop.Refused(LoomErrorCode.JobAlreadyExists));
        Assert.That(queue.Test.Store.Local().Get("order"), Is.Null);

        JobDetails? before = await queue.Jobs.GetAsync("doc");
        await CommitAsync(Keyed with { SkipIfExists = true });
        Assert.That(queue.Test.Store.Local().Get<int>("order"), Is.EqualTo(2));
        Assert.That(await queue.Jobs.GetAsync("doc"), Is.EqualTo(before));
    }

    [Test]
    public async Task A_key_that_is_taken_during_a_transaction_fails_its_commit()
    {
        await using RunningQueue queue = new();
        Assert.That(
            async () =>
                await queue.Test.Store.CommitAsync(t =>
                {
                    t.Put("order", 2);
                    t.Enqueue(queue.Jobs, 2, Keyed);
                    Shop.Outside(async () => await queue.Jobs.EnqueueAsync(1, Keyed));
                }),
            Shop.Refused(LoomErrorCode.JobAlreadyExists)
        );
        Assert.That(queue.Test.Store.Local().Get("order"), Is.Null);
    }

    [Test]
    public async Task A_key_that_one_transaction_uses_twice_fails_its_commit()
    {
        await using RunningQueue queue = new();
        Assert.That(
            async () =>
                await queue.Test.Store.CommitAsync(t =>
                {
                    t.Enqueue(queue.Jobs, 1, Keyed);
                    t.Enqueue(queue.Jobs, 2, Keyed);
                }),
            Shop.Refused(LoomErrorCode.JobAlreadyExists)
        );
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    [Test]
    public async Task A_transaction_reads_the_job_that_it_has_enqueued_under_a_key()
    {
        await using RunningQueue queue = new();
        JobDetails? seen = null;
        await queue.Test.Store.CommitAsync(async t =>
            seen = await queue.Jobs.GetAsync(t.Enqueue(queue.Jobs, 7, Keyed))
        );
        Assert.That(seen?.GetPayload<int>(), Is.EqualTo(7));
    }

    [Test]
    public async Task A_repeated_enqueue_takes_back_neither_a_cancel_nor_a_death(
        [Values(JobState.Cancelled, JobState.Dead)] JobState state
    )
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await BringToAsync(state, queue.Jobs, worker);

        Assert.That(await queue.Jobs.TryEnqueueAsync(1, Keyed), Is.False);
        Assert.That(
            (await queue.Jobs.EnqueueManyAsync([1], _ => Keyed with { SkipIfExists = true })).Single(),
            Is.EqualTo(Keyed.Id)
        );

        // No kind of enqueue drops a job in silence.
        int[] many = [.. Enumerable.Range(0, 2000)];
        await Assert.ThatAsync(
            () => queue.Jobs.EnqueueAsync(2, Keyed),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists)
        );
        await Assert.ThatAsync(
            () => queue.Jobs.EnqueueManyAsync(many, i => i == 1500 ? Keyed : Keyed with { Id = $"n{i}" }),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists)
        );
        await Assert.ThatAsync(
            () => queue.Jobs.EnqueueManyAsync([1, 2], _ => Keyed with { Id = "n0" }),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists)
        );
        await Assert.ThatAsync(() => queue.Jobs.TryEnqueueAsync(1, Keyed with { Id = null }), Throws.ArgumentException);
        Assert.That(await queue.Jobs.GetAsync("n0"), Is.Null);
        await queue.Jobs.EnqueueManyAsync([1, 2], _ =>
            Keyed with
            {
                Id = "n0",
                SkipIfExists = true,
                Delay = TimeSpan.FromDays(1),
            }
        );
        Assert.That((await queue.Jobs.GetAsync("n0"))!.GetPayload<int>(), Is.EqualTo(1));
        Assert.That(await queue.Jobs.EnqueueAsync(2, Keyed with { SkipIfExists = true }), Is.EqualTo(Keyed.Id));

        await worker.NothingIsDueAsync(queue.Jobs);
        Assert.That((await queue.Jobs.InfoAsync("doc")).State, Is.EqualTo(state));
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_large_payload_follows_its_job_through_replace_and_retry_and_leaves_no_key(
        [Values(JobState.Done, JobState.Dead, JobState.Cancelled)] JobState end
    )
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker(
            new()
            {
                DoneRetention = TimeSpan.FromMinutes(1),
                DeadRetention = TimeSpan.FromMinutes(1),
                IdRetention = TimeSpan.FromSeconds(90),
            }
        );
        static string Large(char letter) => new(letter, 600);
        async Task ReplaceAsync(char letter) => await queue.Jobs.EnqueueAsync(Large(letter), Replacing);
        await ReplaceAsync('a');
        await ReplaceAsync('b');
        JobContext first = await worker.NextAsync();
        await first.HeartbeatAsync("half");
        await ReplaceAsync('c');
        await ReplaceAsync('d');
        await first.CompleteAsync();
        Assert.That(Keys(queue.Test.Store.Local()), Has.Length.EqualTo(2), "one job and its payload");

        await (await worker.NextAsync()).FailAsync("no", retry: false);
        Assert.That((await queue.Jobs.GetAsync("doc"))!.GetPayload<string>(), Is.EqualTo(Large('d')));
        await queue.Jobs.RetryAsync("doc");
        JobContext last = await worker.NextAsync();
        Assert.That(
            (first.GetPayload<string>(), last.GetPayload<string>(), last.Progress.Length),
            Is.EqualTo((Large('b'), Large('d'), 0))
        );

        await last.HeartbeatAsync("half");
        if (end == JobState.Cancelled)
        {
            await ReplaceAsync('e');
            await queue.Jobs.CancelAsync("doc");
        }

        await (
            end switch
            {
                JobState.Done => last.CompleteAsync(),
                JobState.Dead => last.FailAsync("no", retry: false),
                _ => last.Held.DisposeAsync().AsTask(),
            }
        );
        Assert.That((await queue.Jobs.InfoAsync("doc")).State, Is.EqualTo(end));
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    private static async Task BringToAsync(JobState state, JobQueue jobs, ManualWorker worker)
    {
        await jobs.EnqueueAsync(1, Keyed);
        await (
            state switch
            {
                JobState.Running => worker.NextAsync(),
                JobState.Done => (await worker.NextAsync()).CompleteAsync(),
                JobState.Dead => (await worker.NextAsync()).FailAsync("no", retry: false),
                JobState.Cancelled => jobs.CancelAsync("doc"),
                _ => Task.CompletedTask,
            }
        );
    }
}
