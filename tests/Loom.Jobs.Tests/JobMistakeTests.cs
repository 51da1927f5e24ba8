using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>Calls that compile, and must not do something else in silence.</summary>
[OnEachStore]
internal sealed class JobMistakeTests
{
    private static readonly Mail ToAnn = new("ann@example.com");

    [Test]
    [Needs(Need.Memory)]
    public async Task A_child_with_options_keeps_those_of_its_parent_that_it_does_not_set()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, _) =>
            job.Id != "p"
                ? Task.CompletedTask
                : job.RunWorkflowAsync(flow =>
                    Task.WhenAll(
                        flow.CallChildAsync("a", ToAnn, new() { ConcurrencyKey = "ann" }),
                        flow.CallChildAsync("b", ToAnn, new() { MaxAttempts = 30, Priority = 0 })
                    )
                );
        await queue.Jobs.EnqueueAsync(
            ToAnn,
            new()
            {
                Id = "p",
                MaxAttempts = 2,
                Priority = 5,
            }
        );
        await queue.Test.RunJobsAsync();

        JobInfo[] children = [await queue.Jobs.InfoAsync("p/:a"), await queue.Jobs.InfoAsync("p/:b")];
        Assert.That(
            children.Select(child => (child.MaxAttempts, child.Priority)),
            Is.EqualTo(((int, int)[])[(2, 5), (30, 0)])
        );
    }

    [Test]
    public async Task Text_bytes_and_a_pair_with_options_are_refused_without_a_kind()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        Func<Task>[] calls =
        [
            async () => await jobs.EnqueueAsync("text"),
            async () => await jobs.EnqueueAsync(B("bytes")),
            async () => await jobs.ScheduleAsync("s", "@daily", 1),
            async () => await jobs.EnqueueManyAsync([(ToAnn, new JobOptions { Id = "a" })]),
        ];

        foreach (Func<Task> call in calls)
        {
            Assert.That(() => call(), Throws.ArgumentException.With.Message.Contain("needs a kind"));
        }

        Assert.That(Keys(test.Store.Local()), Is.Empty);
    }

    [Test]
    public async Task A_dead_job_has_a_payload_and_no_result_and_a_done_one_has_no_payload()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueueAsync(ToAnn, new() { Id = "j" });
        await (await worker.NextAsync()).FailAsync("no mailbox", retry: false);

        JobDetails dead = (await jobs.WaitForCompletionAsync("j"))!;
        Assert.That(dead.GetPayload<Mail>(), Is.EqualTo(ToAnn));
        Assert.That(
            dead.GetPayload<Call>,
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contain("'Mail'")
        );
        Assert.That(
            dead.GetPayload<RenamedMail>,
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contain("unknown property 'To'")
        );
        Assert.That(() => dead.GetResult<int>(), Throws.InvalidOperationException.With.Message.Contain("no mailbox"));

        await jobs.RetryAsync("j");
        await (await worker.NextAsync()).CompleteAsync();
        JobDetails done = (await jobs.WaitForCompletionAsync("j"))!;
        Assert.That(done.GetResult<int?>(), Is.Null);
        Assert.That(done.GetPayload<Mail>, Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_result_is_not_read_by_a_type_that_has_renamed_its_member()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueueAsync(ToAnn, new() { Id = "j" });
        JobContext job = await worker.NextAsync();
        job.SetResult(ToAnn);
        await job.CompleteAsync();

        JobDetails done = (await jobs.WaitForCompletionAsync("j"))!;

        Assert.That(done.GetResult<Mail>(), Is.EqualTo(ToAnn));
        Assert.That(
            done.GetResult<RenamedMail>,
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contain("unknown property 'To'")
        );
    }

    /// <summary>A delay needs the cluster's date, for which a new client has to wait.</summary>
    [Test]
    public async Task A_direct_enqueue_that_a_transaction_does_not_await_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = new(store, "mail");
        Task forgotten = Task.CompletedTask;

        Task commit = store.CommitAsync(_ =>
        {
            forgotten = jobs.EnqueueAsync(ToAnn, new() { Id = "j", Delay = TimeSpan.FromHours(1) });
        });

        await Assert.ThatAsync(() => commit, Throws.InvalidOperationException);
        await Assert.ThatAsync(() => forgotten, Throws.InvalidOperationException);
        Assert.That(await jobs.GetAsync("j"), Is.Null);
    }

    [TestCase("0 9 1-7 * 1")]
    [TestCase("0 0 9 13 * FRI")]
    [Needs(Need.OwnStore)]
    public void A_day_of_the_month_with_a_day_of_the_week_is_refused(string cron) =>
        Assert.That(
            () => Timetable.Checked("s", cron, default, new() { Kind = "k" }, DateTimeOffset.UnixEpoch),
            Throws.ArgumentException.With.Message.Contain("both or either")
        );

    [TestCase("0 9 * * MON#1", 5)]
    [TestCase("0 0 9 ? 1 TUE", 6)]
    [TestCase("0 9 7 1 *", 7)]
    [Needs(Need.OwnStore)]
    public void One_kind_of_day_is_taken(string cron, int day) =>
        Assert.That(
            Timetable.Checked("s", cron, default, new() { Kind = "k" }, DateTimeOffset.UnixEpoch).NextRunAt,
            Is.EqualTo(new DateTimeOffset(1970, 1, day, 9, 0, 0, TimeSpan.Zero))
        );

    [Test]
    [Needs(Need.OwnStore)]
    public void A_stored_schedule_with_both_days_goes_on()
    {
        JobSchedule stored = new()
        {
            Name = "s",
            Cron = "0 9 1-7 * 1",
            NextRunAt = DateTimeOffset.UnixEpoch,
            Options = new() { Kind = "k" },
        };
        Transaction fire = Timetable.Fire(new JobKeys("q"), stored, 1, stored.NextRunAt);
        Assert.That(Timetable.Read("s", ((PutOperation)fire.Success[0]).Value)!.NextRunAt.Day, Is.EqualTo(5));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task As_many_jobs_fit_as_the_pages_say_and_more_jobs_are_refused_with_advice()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "exports");
        foreach (int count in (int[])[9000, 20_000])
        {
            Assert.That(
                () => jobs.EnqueueManyAsync(Enumerable.Repeat(ToAnn, count)),
                Throws.TypeOf<LoomException>().With.Message.Contain("Make several calls")
            );
        }

        await jobs.EnqueueManyAsync(Enumerable.Repeat(ToAnn, 5000));
        Assert.That((await jobs.GetStatusAsync()).Waiting, Is.EqualTo(5000));
    }

    [JobKind("Mail")]
    private sealed record Mail(string To);

    [JobKind("Mail")]
    private sealed record RenamedMail(string? Recipient = null);

    private sealed record Call(string To);
}
