using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>What an operator sees of a queue, and changes in bulk.</summary>
[OnEachStore]
internal sealed class JobListTests
{
    [Test]
    [Needs(Need.Memory)]
    public async Task The_counts_are_those_of_the_lists()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, token) =>
            job.Id switch
            {
                "runs" => Task.Delay(Timeout.Infinite, token),
                "sleeps" => job.RunWorkflowAsync(flow => flow.DelayAsync("night", TimeSpan.FromDays(1))),
                "parent" => job.RunChildAsync("dies", 0, Plain),
                "dies" or "parent/:dies" => job.FailAsync("no", retry: false, token),
                _ => Task.CompletedTask,
            };
        await queue.Jobs.EnqueueManyAsync(["sleeps", "parent", "dies", "ends"], id => Plain with { Id = id });
        await queue.Jobs.EnqueueManyAsync(["later", "cancelled"], id =>
            Plain with
            {
                Id = id,
                Delay = TimeSpan.FromDays(1),
            }
        );
        await queue.Jobs.CancelAsync("cancelled");
        await queue.Test.RunJobsAsync();
        await queue.Jobs.EnqueueManyAsync(["runs", "behind"], id => Plain with { Id = id, OrderKey = "ann" });
        await queue.Jobs.UntilAsync("runs", JobState.Running);

        Assert.That(
            await queue.Jobs.GetStatusAsync(),
            Is.EqualTo(
                new JobQueueStatus
                {
                    Waiting = 3,
                    Running = 1,
                    Done = 1,
                    Dead = 2,
                    Cancelled = 1,
                }
            )
        );
        string[][] lists = await Task.WhenAll(Enum.GetValues<JobState>().Select(state => queue.Jobs.IdsAsync(state)));
        Assert.That(
            lists.Select(ids => string.Join(' ', ids)),
            Is.EqualTo((string[])["behind later sleeps", "runs", "ends", "dies parent", "cancelled", ""])
        );
        Assert.That(await queue.Jobs.IdsAsync(), Is.EquivalentTo(lists.SelectMany(ids => ids)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_list_is_newest_first_over_several_pages_and_has_each_job_of_a_large_revision_once(
        [Values(1, 100, 1400)] int inRevision
    )
    {
        await using RunningQueue queue = new();
        int[] numbers = [.. Enumerable.Range(0, inRevision == 1 ? 400 : 2800)];
        foreach (int[] some in numbers.Chunk(inRevision))
        {
            // The delays put the jobs into two folders.
            await queue.Jobs.EnqueueManyAsync(some, i =>
                Plain with
                {
                    Id = $"{i * 7 % 10}-{i}",
                    Priority = i,
                    Delay = TimeSpan.FromDays(i % 2),
                }
            );
        }

        int[] listed = [.. (await queue.Jobs.AllAsync()).Select(job => job.Priority)];
        Assert.That(listed.Order(), Is.EqualTo(numbers));
        Assert.That(listed.Select(i => i / inRevision), Is.Ordered.Descending);
    }

    [Test]
    public async Task A_list_continues_after_any_job_and_reads_little_more_than_it_shows()
    {
        await using RunningQueue queue = new();
        foreach (int[] some in Enumerable.Range(0, 400).Chunk(50))
        {
            await queue.Jobs.EnqueueManyAsync(some, i => Plain with { Id = $"{i}", Delay = TimeSpan.FromDays(i % 2) });
        }

        long keysRead = 0;
        JobReads reads = new(CountAsync, queue.Jobs.Keys);
        JobKeys.Folder[] folders = queue.Jobs.Keys.FoldersOf(JobState.Waiting);
        List<string> listed = [];
        for (ListPosition after = ListPosition.Top; listed.Count < 400; keysRead = 0)
        {
            StoredJob[] page = await reads.JobsAsync(folders, new(), after, default).Take(20).ToArrayAsync();
            Assert.That(keysRead, Is.LessThan(6 * 20));
            listed.AddRange(page.Select(job => job.Id));
            after = new(page[^1].ModRevision, page[^1].Key);
        }

        Assert.That(listed, Is.Unique.And.EqualTo((await queue.Jobs.AllAsync()).Select(job => job.Id)));

        async ValueTask<TransactionResult> CountAsync(Transaction read, CancellationToken token)
        {
            TransactionResult result = await queue.Test.Store.TransactAsync(read, null, token);
            keysRead += result.Results.Cast<RangeResult>().Sum(range => range.KeyValues.Count);
            return result;
        }
    }

    [Test]
    public async Task A_job_must_match_all_that_a_filter_sets()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueueAsync(
            0,
            new()
            {
                Id = "vm/1",
                Kind = "create",
                OrderKey = "ann",
            }
        );
        await queue.Jobs.EnqueueAsync(
            0,
            new()
            {
                Id = "vm/2",
                Kind = "delete",
                ConcurrencyKey = "ann",
            }
        );
        await queue.Jobs.EnqueueAsync(0, new() { Id = "disk/1", Kind = "create" });
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await (await worker.NextAsync()).FailAsync("No such Image", retry: false);

        foreach (
            (JobFilter filter, string ids) in ((JobFilter, string)[])
                [
                    (new(), "vm/1 disk/1 vm/2"),
                    (JobState.Waiting, "disk/1 vm/2"),
                    (new() { IdPrefix = "vm/" }, "vm/1 vm/2"),
                    (new() { Kind = "create" }, "vm/1 disk/1"),
                    (new() { OrderOrConcurrencyKey = "ann" }, "vm/1 vm/2"),
                    (new() { ErrorContains = "such image" }, "vm/1"),
                    (new() { Kind = "create", State = JobState.Waiting }, "disk/1"),
                    (new() { IdPrefix = "disk", OrderOrConcurrencyKey = "ann" }, ""),
                ]
        )
        {
            Assert.That(
                string.Join(' ', (await queue.Jobs.MatchingAsync(filter)).Select(job => job.Id)),
                Is.EqualTo(ids),
                $"{filter}"
            );
        }
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_cancel_a_retry_and_a_purge_in_bulk_change_the_jobs_that_match_and_count_them()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        await queue.Jobs.PauseAsync();
        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 1800), i =>
            new() { Id = $"{i % 2}/{i}", Kind = i % 3 == 0 ? "keep" : "drop" }
        );

        Assert.That(await queue.Jobs.CancelAllAsync(new() { Kind = "drop" }), Is.EqualTo(1200));
        Assert.That(await queue.Jobs.CancelAllAsync(new() { Kind = "drop" }), Is.Zero);
        Assert.That(
            await queue.Jobs.RetryAllAsync(new() { State = JobState.Cancelled, IdPrefix = "0/" }),
            Is.EqualTo(600)
        );
        Assert.That(await queue.Jobs.PurgeAsync(JobState.Cancelled), Is.EqualTo(600));
        Assert.That(() => queue.Jobs.PurgeAsync(new JobFilter()), Throws.ArgumentException);
        Assert.That(() => queue.Jobs.PurgeAsync(JobState.Running), Throws.InstanceOf<ArgumentException>());

        await queue.Jobs.ResumeAsync();
        await queue.Test.RunJobsAsync();
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Done = 1200 }));
        Assert.That(await queue.Jobs.PurgeAsync(JobState.Done), Is.EqualTo(1200));
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Each_worker_of_one_machine_is_listed_until_it_stops_or_its_lease_ends()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        SuiteProcess doomed = test.StartProcess();
        await using ManualWorker first = jobs.OpenManualWorker(new() { Name = "web", Kinds = ["plain", "mail"] }),
            second = new JobQueue(doomed.Store, "q").OpenManualWorker(new() { Name = "web" });

        // Under a test's clock, a worker takes its lease with its first claim.
        await first.NothingIsDueAsync(jobs);
        await second.NothingIsDueAsync(jobs);
        IReadOnlyList<JobWorkerInfo> both = await jobs.ListWorkersAsync();
        Assert.That(
            both.Select(one => (one.Name, one.Process)),
            Is.EqualTo(Enumerable.Repeat(("web", $"{Environment.MachineName}:{Environment.ProcessId}"), 2))
        );

        doomed.Kill();
        await test.AdvanceAsync(TimeSpan.FromSeconds(20));
        Assert.That((await jobs.ListWorkersAsync()).Single().Kinds, Is.EqualTo((string[])["mail", "plain"]));
        await first.DisposeAsync();
        Assert.That(await jobs.ListWorkersAsync(), Is.Empty);
    }
}
