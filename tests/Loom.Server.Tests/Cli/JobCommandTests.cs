using System.Text.Json;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom jobs</c> against a node whose store an application uses.</summary>
[TestFixture]
internal sealed class JobCommandTests
{
    private TestNode node = null!;

    [SetUp]
    public async Task StartAsync() => node = await TestNode.StartAsync();

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [Test]
    [Category(Tier.Slow)]
    public async Task An_operator_finds_a_dead_job_reads_its_error_and_retries_it()
    {
        JobQueue mail = new(node.Store, "mail");
        await mail.EnqueueAsync(
            "to ann"u8.ToArray(),
            new()
            {
                Id = "7",
                Kind = "Send",
                MaxAttempts = 1,
            }
        );
        await new JobQueue(node.Store, "reports").EnqueueAsync(
            "",
            new()
            {
                Id = "daily",
                Kind = "Sum",
                Priority = 2,
            }
        );
        TaskCompletionSource second = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<Exception?> completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RunningWorker worker = new(mail, async (job, token) =>
        {
            if (job.Progress.IsEmpty)
            {
                await job.HeartbeatAsync(new byte[] { 0xff }, token);
                await job.FailAsync("no route\n   at Send()", cancellationToken: token);
                return;
            }

            second.SetResult();
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Task complete = job.CompleteAsync(CancellationToken.None);
            await complete.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            completion.SetResult(complete.Exception?.InnerException);
        });
        await RunningWorker.UntilAsync(mail, "7", job => job.State == JobState.Dead);

        const string Dead = "mail\t7\tdead\t1/1\t0\t\tw1\tno route\tSend\t\n";
        Assert.That(
            await RunAsync("list"),
            Is.EqualTo(new CommandRun(0, Dead + "reports\tdaily\twaiting\t0/30\t2\t\t\t\tSum\t\n", ""))
        );
        Assert.That((await RunAsync("list", "--error", "NO ROUTE")).Output, Is.EqualTo(Dead));
        Assert.That((await RunAsync("list", "--state", "dead")).Output, Is.EqualTo(Dead));
        Assert.That((await RunAsync("list", "--kind", "Send")).Output, Is.EqualTo(Dead));
        Assert.That((await RunAsync("list", "mail")).Output, Is.EqualTo(Dead));
        Assert.That(
            await RunAsync("list", "--limit", "1"),
            Has.Property("Output").EqualTo(Dead).And.Property("Error").Contains("more than 1")
        );
        Assert.That(
            (await RunAsync("show", "mail", "7")).Output,
            Does.EndWith("payload\tto ann\nprogress\t\\xff\nerror\tno route\nerror\t   at Send()\n")
                .And.Match(@"\nfailure\tattempt 1 at \S+Z on w1: no route\n")
        );
        using JsonDocument shown = JsonDocument.Parse((await RunAsync("show", "mail", "7", "-o", "json")).Output);
        Assert.That(shown.RootElement.GetProperty("progress_base64").GetString(), Is.EqualTo("/w=="));
        Assert.That(
            shown.RootElement.GetProperty("failures")[0].GetProperty("error").GetString(),
            Is.EqualTo("no route")
        );
        using JsonDocument listed = JsonDocument.Parse((await RunAsync("list", "-o", "json")).Output);
        Assert.That(listed.RootElement.GetProperty("jobs").GetArrayLength(), Is.EqualTo(2));

        Assert.That(await RunAsync("retry", "mail", "7"), Is.EqualTo(new CommandRun(0, "OK\n", "")));
        await second.Task.WaitAsync(Wait.Timeout);
        Assert.That((await RunAsync("cancel", "mail", "7")).Code, Is.Zero);
        Assert.That(await completion.Task.WaitAsync(Wait.Timeout), Is.TypeOf<FenceLostException>());
        await RunningWorker.UntilAsync(mail, "7", job => job.State == JobState.Cancelled);
        Assert.That((await RunAsync("remove", "mail", "7")).Code, Is.Zero);
        Assert.That(await mail.GetAsync("7"), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_queue_is_counted_paused_limited_and_purged()
    {
        // More than one entry of a purge holds, and delayed ones among them.
        JobQueue mail = new(node.Store, "mail");
        await mail.EnqueueManyAsync(Enumerable.Range(0, 150), i =>
            new() { Kind = "Send", Delay = TimeSpan.FromDays(i % 2) }
        );
        await mail.EnqueueAsync("", new() { Id = "one", Kind = "Send" });
        Assert.That(await RunAsync("pause", "mail"), Is.EqualTo(new CommandRun(0, "OK\n", "")));
        await RunAsync("limit", "mail", "4");
        await RunAsync("limit", "mail", "--rate", "100/1m");
        Assert.That((await RunAsync("status")).Output, Is.EqualTo("mail\t151\t0\t0\t0\t0\t0\tpaused\t4\t100/1m\n"));

        await RunAsync("cancel", "mail", "one");
        Assert.That((await RunAsync("purge", "mail", "--state", "waiting")).Output, Is.EqualTo("150\n"));
        await RunAsync("resume", "mail");
        await RunAsync("limit", "mail", "none", "--rate", "none");
        Assert.That(
            (await RunAsync("status", "mail", "-o", "json")).Output,
            Does.Contain(
                """{"queue":"mail","waiting":0,"running":0,"parked":0,"done":0,"dead":0,"cancelled":1,"without_worker":0,"paused":false,"limit":null,"rate":null}"""
            )
        );
        Assert.That(
            (await RunAsync("purge", "mail", "--state", "cancelled", "-o", "json")).Output,
            Does.Contain("\"removed\":1")
        );
        Assert.That(await mail.ListAsync().CountAsync(), Is.Zero);
        Assert.That((await RunAsync("pause", "mial")).Error, Does.Contain("has no jobs"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_filter_chooses_the_same_jobs_for_a_list_a_cancel_and_a_retry()
    {
        JobQueue mail = new(node.Store, "mail");
        foreach (string id in (string[])["a1", "a3", "b1", "a2"])
        {
            await mail.EnqueueAsync(
                "",
                new()
                {
                    Id = id,
                    Kind = "Send",
                    OrderKey = id == "a3" ? "bob" : "ann",
                }
            );
        }

        async Task<IEnumerable<string>> IdsAsync(params string[] filter) =>
            (await RunAsync(["list", "mail", .. filter]))
                .Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => line.Split('\t')[1]);
        Assert.That(await IdsAsync(), Is.EqualTo(["a2", "b1", "a3", "a1"]));
        Assert.That(await IdsAsync("--prefix", "a", "--job-key", "ann"), Is.EqualTo(["a2", "a1"]));
        Assert.That((await RunAsync("cancel", "mail", "--prefix", "a", "--job-key", "ann")).Output, Is.EqualTo("2\n"));
        Assert.That(await IdsAsync("--state", "waiting"), Is.EqualTo(["b1", "a3"]));
        Assert.That(
            (await RunAsync("retry", "mail", "--state", "cancelled", "--prefix", "a1", "-o", "json")).Output,
            Does.Contain("\"changed\":true,\"count\":1")
        );
        Assert.That(await IdsAsync("--state", "cancelled"), Is.EqualTo(["a2"]));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_timeline_shows_steps_a_child_a_signal_and_an_undo_that_has_failed()
    {
        JobQueue shop = new(node.Store, "shop");
        await shop.EnqueueAsync(
            "",
            new()
            {
                Id = "o",
                Kind = "Order",
                MaxAttempts = 1,
            }
        );
        bool refunds = false;
        async Task OrderAsync(WorkflowContext job)
        {
            await job.StepAsync(
                "pay",
                _ => Task.CompletedTask,
                undo: _ => Volatile.Read(ref refunds) ? Task.CompletedTask : throw new IOException("no bank")
            );
            await job.CallChildAsync("pack", "", new() { Kind = "Pack" });
            throw new JobFailedException((await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(3))).Answer);
        }

        await using RunningWorker worker = new(shop, async (job, _) =>
        {
            if (job.Info.Kind == "Pack")
            {
                job.SetResult(42);
                return;
            }

            await job.RunWorkflowAsync(OrderAsync);
        });
        await RunningWorker.UntilAsync(shop, "o", job => job.WaitDescription == "signal 'approve#1'");
        Assert.That(
            (await RunAsync("show", "shop", "o")).Output,
            Does.Contain("waits for\tsignal 'approve#1'\n")
                .And.Match(
                    @"\nstep\t\S+Z pay: done, [\d.]+ s\nchild\t\S+Z pack: done, [\d.]+ s, queue shop\nsignal\t\S+Z approve#1: waiting, due \S+Z\n$"
                )
        );
        Assert.That(
            (await RunAsync("show", "shop", "o/:pack")).Output,
            Does.Contain("kind\tPack\nparent\to\n").And.EndWith("result\t42\n")
        );
        Assert.That((await RunAsync("status", "--workers")).Output, Does.Match(@"^shop\tw1\t\S+:\d+\t.*\tall\n$"));

        Assert.That(
            await RunAsync("signal", "shop", "o", "approve", """{"Answer":"no"}""", "--signal-id", "first"),
            Is.EqualTo(new CommandRun(0, "OK\n", ""))
        );
        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Dead);
        CommandRun repeated = await RunAsync("signal", "shop", "o", "approve", "{}", "--signal-id", "first");
        Assert.That(repeated, Is.EqualTo(new CommandRun(0, "OK\n", "")));
        CommandRun late = await RunAsync("signal", "shop", "o", "approve", "{}");
        Assert.That((late.Code, late.Error.Contains("LOOM1096")), Is.EqualTo((4, true)), late.Error);
        Assert.That(
            (await RunAsync("show", "shop", "o")).Output,
            Does.Contain("undo\tFAILED; a retry repeats only the undo\n")
                .And.Match("pay: done, .*undo failed .*no bank")
        );

        Volatile.Write(ref refunds, true);
        await RunAsync("retry", "shop", "o");
        await RunningWorker.UntilAsync(shop, "o", job => job.IsUndone);
        Assert.That((await RunAsync("show", "shop", "o")).Output, Does.Contain("undo\tdone; a retry begins anew\n"));
        using JsonDocument shown = JsonDocument.Parse((await RunAsync("show", "shop", "o", "-o", "json")).Output);
        Assert.That(shown.RootElement.GetProperty("steps")[0].GetProperty("undo").GetString(), Is.EqualTo("done"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_parked_job_says_so_and_is_ended_by_force_without_a_worker()
    {
        JobQueue shop = new(node.Store, "shop");
        await shop.EnqueueAsync("", new() { Id = "o", Kind = "Order" });
        static async Task OrderAsync(WorkflowContext job)
        {
            await job.StepAsync("pay", _ => Task.CompletedTask, undo: _ => Task.CompletedTask);
            throw new FormatException("a bug");
        }

        await using (new RunningWorker(shop, (job, _) => job.RunWorkflowAsync(OrderAsync)))
        {
            await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Parked);
        }

        Assert.That((await RunAsync("show", "shop", "o")).Output, Does.Contain("a fixed version").And.Contain("a bug"));
        Assert.That(
            (await RunAsync("export", "shop", "o")).Output.TrimEnd(),
            Is.EqualTo(await shop.ExportJournalAsync("o"))
        );
        Assert.That((await RunAsync("list", "shop", "--state", "parked")).Output, Does.StartWith("shop\to\tparked"));
        Assert.That((await RunAsync("status", "shop")).Output, Does.StartWith("shop\t0\t0\t1\t0\t0\t0\tno worker"));
        Assert.That(await RunAsync("terminate", "shop", "o", "--no-undo"), Is.EqualTo(new CommandRun(0, "OK\n", "")));
        JobInfo ended = (await shop.GetAsync("o"))!.Info;
        Assert.That((ended.State, ended.IsUndone), Is.EqualTo((JobState.Cancelled, false)));
        Assert.That((await RunAsync("terminate", "shop", "o")).Code, Is.EqualTo(4));
    }

    [Test]
    public async Task Schedules_are_listed_with_their_next_time_and_paused_one_by_one()
    {
        JobQueue reports = new(node.Store, "reports");
        JobSchedule yearly = await reports.ScheduleAsync("year", "@yearly", "", new() { Kind = "Sum" });
        Assert.That(
            await RunAsync("pause", "reports", "--schedule", "year"),
            Is.EqualTo(new CommandRun(0, "OK\n", ""))
        );
        Assert.That((await RunAsync("schedules")).Output, Is.EqualTo("reports\tyear\t@yearly\tUTC\tpaused\n"));
        Assert.That((await reports.GetStatusAsync()).IsPaused, Is.False);

        await RunAsync("resume", "reports", "--schedule", "year");
        Assert.That(
            (await RunAsync("schedules")).Output,
            Is.EqualTo($"reports\tyear\t@yearly\tUTC\t{yearly.NextRunAt.Year}-01-01T00:00:00Z\n")
        );
    }

    [TestCase("show q none", 3, "has no job none")]
    [TestCase("cancel q none", 3, "has no job none")]
    [TestCase("terminate q none", 3, "has no job none")]
    [TestCase("remove q open", 4, "is waiting, and nothing was changed")]
    [TestCase("show a/b open", 2, "is not a queue's name")]
    [TestCase("show q ", 2, "not a job's id")]
    [TestCase("limit q 0", 2, "is not a limit")]
    [TestCase("limit q", 2, "is not a limit")]
    [TestCase("limit q 4 --rate 100", 2, "is not a rate")]
    [TestCase("limit q --rate 1/1000h", 2, "is not a rate")]
    [TestCase("cancel q", 2, "either an id or a filter")]
    [TestCase("cancel q open --kind Send", 2, "either an id or a filter")]
    [TestCase("cancel q --prefix ", 2, "--prefix is empty")]
    [TestCase("retry q --kind Send", 2, "needs --state")]
    [TestCase("signal q none approve 1", 3, "has no job none")]
    [TestCase("signal q open approve yes", 2, "is no JSON")]
    [TestCase("signal q open a/:b 1", 2, "not a signal's kind")]
    [TestCase("pause q --schedule none", 3, "has no schedule")]
    [TestCase("purge q", 2, "--state")]
    [TestCase("purge q --state running", 2, "nothing was changed")]
    [TestCase("pause a/b", 2, "is not a queue's name")]
    [TestCase("list --state sleeping", 2, "sleeping")]
    public async Task What_cannot_be_done_is_said_with_its_exit_code(string arguments, int code, string text)
    {
        JobQueue queue = new(node.Store, "q");
        await queue.EnqueueAsync("", new() { Id = "open", Kind = "Send" });
        CommandRun run = await RunAsync(arguments.Split(' '));
        Assert.That((run.Code, run.Output), Is.EqualTo((code, "")));
        Assert.That(run.Error, Does.Contain(text));
        Assert.That(await queue.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Waiting = 1 }));
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.OfAsync(["jobs", .. arguments, "--endpoints", node.Endpoint]);

    [JobKind("approve")]
    private sealed record Approval(string Answer);
}
