using System.Text.Json;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom jobs</c> against a node whose store an application uses.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class JobCommandTests
{
    private TestNode node = null!;

    [SetUp]
    public async Task StartAsync() => node = await TestNode.StartAsync();

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [Test]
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
    public async Task The_advice_for_a_refused_retry_works_and_a_restart_first_shows_what_it_repeats(
        [Values] bool restarts
    )
    {
        JobQueue shop = new(node.Store, "shop");
        await shop.EnqueueAsync("", new() { Id = "o", Kind = "Order" });
        int charges = 0;
        bool ships = false;
        await using RunningWorker worker = new(shop, (job, _) => job.RunWorkflowAsync(OrderAsync));
        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Dead);
        Volatile.Write(ref ships, true);

        CommandRun all = await RunAsync("retry", "shop", "--state", "dead");
        Assert.That((all.Output, all.Error.Contains("loom jobs show shop o")), Is.EqualTo(("0\n", true)), all.Error);
        CommandRun refused = await RunAsync("retry", "shop", "o");
        Assert.That(refused.Code, Is.EqualTo(4));
        Assert.That(
            refused.Error,
            Does.Contain("the step 'alarm'")
                .And.Contain("loom jobs retry shop o --after-clean-up")
                .And.Contain("loom jobs restart shop o")
        );
        CommandRun shown = await RunAsync("restart", "shop", "o");
        Assert.That(
            shown.Error,
            Does.Contain("nothing was changed").And.Contain("twice: 'charge', 'alarm'.").And.Contain("--yes")
        );

        CommandRun advised = await (
            restarts ? RunAsync("restart", "shop", "o", "--yes") : RunAsync("retry", "shop", "o", "--after-clean-up")
        );

        Assert.That(advised.Code, Is.Zero, advised.Error);
        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Done);
        Assert.That(charges, Is.EqualTo(restarts ? 2 : 1));

        async Task OrderAsync(WorkflowContext job)
        {
            await job.StepAsync("charge", _ => Task.FromResult(Interlocked.Increment(ref charges)));
            try
            {
                await job.StepAsync("ship", _ =>
                    Volatile.Read(ref ships) ? Task.CompletedTask : throw new JobFailedException("no van")
                );
            }
            catch (StepFailedException)
            {
                await job.CleanUpAsync("tell", () => job.StepAsync("alarm", _ => Task.CompletedTask));
                throw;
            }
        }
    }

    [Test]
    public async Task A_job_with_an_unknown_outcome_is_confirmed_and_the_report_of_another_is_cleared()
    {
        JobQueue wires = new(node.Store, "wires");
        await wires.EnqueueManyAsync(["paid", "unwanted"], id => new()
            {
                Id = id,
                Kind = "Wire",
                MaxAttempts = 1,
            });
        int runs = 0;
        await using (new RunningWorker(wires, WireAsync, new() { DrainTimeout = TimeSpan.Zero }))
        {
            await Wait.UntilAsync(() => Volatile.Read(ref runs) == 2, "both jobs run");
        }

        Assert.That(
            (await RunAsync("show", "wires", "paid")).Output,
            Does.Contain("a person: confirm, retry or cancel it")
        );
        Assert.That((await RunAsync("confirm", "wires", "paid", "--result", "no json")).Error, Does.Contain("no JSON"));
        Assert.That((await RunAsync("confirm", "wires", "paid", "--result", "7")).Code, Is.Zero);
        await RunAsync("cancel", "wires", "unwanted");
        await using RunningWorker worker = new(wires, WireAsync);

        Assert.That(((await wires.WaitForCompletionAsync("paid"))!.GetResult<int>(), runs), Is.EqualTo((7, 2)));
        Assert.That(
            (await RunAsync("list", "wires", "--half-done")).Output,
            Does.StartWith("wires\tunwanted\tcancelled")
        );
        Assert.That((await RunAsync("skip-undo", "wires", "unwanted")).Code, Is.Zero);
        Assert.That((await RunAsync("list", "wires", "--half-done")).Output, Is.Empty);

        Task WireAsync(JobContext job, CancellationToken token)
        {
            Interlocked.Increment(ref runs);
            return Task.Delay(Timeout.Infinite, token);
        }
    }

    [Test]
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
            throw new JobFailedException((await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(3), "ann")).Answer);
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
        await RunningWorker.UntilAsync(shop, "o", job => job.WaitDescription == "signal 'approve/ann#1'");
        Assert.That(
            (await RunAsync("show", "shop", "o")).Output,
            Does.Contain("waits for\tsignal 'approve/ann#1'\n")
                .And.Match(
                    @"\nstep\t\S+Z pay: done, [\d.]+ s\nchild\t\S+Z pack: done, [\d.]+ s, queue shop\nsignal\t\S+Z approve/ann#1: waiting, due \S+Z\n$"
                )
        );
        Assert.That(
            (await RunAsync("show", "shop", "o/:pack")).Output,
            Does.Contain("kind\tPack\nparent\to\n").And.EndWith("result\t42\n")
        );
        Assert.That((await RunAsync("status", "--workers")).Output, Does.Match(@"^shop\tw1\t\S+:\d+\t.*\tall\n$"));

        Assert.That(
            await RunAsync(
                "signal",
                "shop",
                "o",
                "approve",
                """{"Answer":"no"}""",
                "--signal-key",
                "ann",
                "--deduplication-id",
                "first"
            ),
            Is.EqualTo(new CommandRun(0, "OK\n", ""))
        );
        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Dead);
        CommandRun repeated = await RunAsync(
            "signal",
            "shop",
            "o",
            "approve",
            "{}",
            "--signal-key",
            "ann",
            "--deduplication-id",
            "first"
        );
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
        Assert.That(
            (await RunAsync("show", "shop", "o")).Output,
            Does.Contain("undo\tdone\nretry\trefused. The undo of its step 'pay' has run.\n")
        );
        using JsonDocument shown = JsonDocument.Parse((await RunAsync("show", "shop", "o", "-o", "json")).Output);
        Assert.That(shown.RootElement.GetProperty("steps")[0].GetProperty("undo").GetString(), Is.EqualTo("done"));
    }

    [Test]
    public async Task An_unreadable_signal_is_dropped_as_the_error_of_its_job_says()
    {
        JobQueue shop = new(node.Store, "shop");
        await shop.EnqueueAsync("", new() { Id = "o", Kind = "Order" });
        static Task OrderAsync(WorkflowContext job) => job.WaitForSignalAsync<Release>(TimeSpan.FromDays(1));
        await using RunningWorker worker = new(shop, (job, _) => job.RunWorkflowAsync(OrderAsync));
        await RunAsync("signal", "shop", "o", "release", """{"by":"ann"}""");
        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Parked);
        string shown = (await RunAsync("show", "shop", "o")).Output;
        Assert.That(shown, Does.Contain("loom jobs drop-signal"));
        string name = shown.Split("the signal named '")[1].Split('\'')[0];

        await RunAsync("signal", "shop", "o", "release", """{"By":"ann"}""");
        Assert.That((await RunAsync("drop-signal", "shop", "o", "other")).Code, Is.EqualTo(4));
        Assert.That(await RunAsync("drop-signal", "shop", "o", name), Is.EqualTo(new CommandRun(0, "OK\n", "")));

        await RunningWorker.UntilAsync(shop, "o", job => job.State == JobState.Done);
    }

    [Test]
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

    [Test]
    public async Task A_trigger_prints_the_id_of_its_job_or_names_the_job_for_which_it_skips()
    {
        JobQueue reports = new(node.Store, "reports");
        await reports.ScheduleAsync("year", "@yearly", "", new() { Kind = "Sum", SkipIfRunning = true });

        CommandRun first = await RunAsync("trigger", "reports", "year");
        CommandRun second = await RunAsync("trigger", "reports", "year");

        JobInfo job = await reports.ListAsync().SingleAsync();
        Assert.That(first, Is.EqualTo(new CommandRun(0, job.Id + "\n", "")));
        Assert.That(second.Code, Is.EqualTo(4));
        Assert.That(second.Error, Does.Contain(job.Id));
    }

    [TestCase("trigger q none", 3, "has no schedule")]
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
    [TestCase("signal q open a 1 --signal-key :b", 2, "not a signal's key")]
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

    [JobKind("release")]
    private sealed record Release(string By);
}
