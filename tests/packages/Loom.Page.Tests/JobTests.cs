using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Loom.Jobs;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;
using static Loom.Page.Tests.Support.DashboardCalls;

namespace Loom.Page.Tests;

/// <summary>Goal: an operator finds a job, understands it, and acts on it. What applications wrote stays text, and is cut.</summary>
[TestFixture]
internal sealed class JobTests : BrowserTest
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    public async Task An_operator_finds_a_dead_job_retries_it_pauses_its_queue_and_cancels_it()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await mail.EnqueueAsync(
            Bytes("<b>ann</b>" + new string('x', 300_000)),
            new() { Id = "a/b?c#\u202e", Kind = "Send" }
        );
        await mail.EnqueueAsync(
            "",
            new()
            {
                Id = "parked",
                Kind = "Send",
                Delay = Day,
            }
        );
        await mail.SetConcurrencyLimitAsync(3);
        await RunUntilAsync(
            mail,
            status => status.Dead == 1,
            async (job, token) =>
            {
                await job.HeartbeatAsync(Bytes("""{"sent":2}"""), token);
                await job.FailAsync("<i>no route</i>\n   at Send()", retry: false, token);
            }
        );
        await mail.SetRateLimitAsync(new(100, TimeSpan.FromMinutes(1)));

        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs");
        await Expect(Rows("Queues"))
            .ToContainTextAsync("mailno worker, at most 3 at once, at most 100 in 60 s0101 dead00");
        await Link("1 dead in mail").ClickAsync();
        await Link(@"a/b?c#\xe2\x80\xae").ClickAsync();
        await Expect(Group("Last error")).ToHaveTextAsync("<i>no route</i> at Send()");
        await Expect(Rows("Failed attempts")).ToHaveTextAsync(new Regex("^1.*east1@east<i>no route</i>$"));
        await Expect(Group("Payload")).ToContainTextAsync("<b>ann</b>xxx");
        await Expect(Group("Progress")).ToContainTextAsync("\"sent\": 2");
        await Expect(View).ToContainTextAsync("Only the first 64 KiB of 293 KiB");

        async Task<JobState> StateAsync() => (await mail.GetAsync("a/b?c#\u202e"))!.Info.State;
        await ActAsync("Retry", async () => await StateAsync() == JobState.Waiting);
        await ActAsync("Cancel job", async () => await StateAsync() == JobState.Cancelled);
        await Link("Jobs of mail").ClickAsync();
        await ActAsync("Pause queue", async () => (await mail.GetStatusAsync()).IsPaused);
        await Expect(Rows("Queues")).ToContainTextAsync("paused");
        await ActAsync("Resume queue", async () => !(await mail.GetStatusAsync()).IsPaused);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_operator_pages_from_the_newest_job_filters_and_sees_what_each_waits_for()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await mail.EnqueueAsync(
            "",
            new()
            {
                Id = "failed",
                Kind = "Send",
                OrderKey = "ann",
            }
        );
        await using (new RunningWorker(mail, (_, _) => throw new IOException("no route")))
        {
            await RunningWorker.UntilAsync(mail, "failed", job => job.Error is not null);
        }

        await mail.EnqueueAsync(
            "",
            new()
            {
                Id = "later",
                Kind = "Sum",
                Delay = Day,
            }
        );
        await mail.EnqueueAsync("", new() { Id = "first", Kind = "Sum" });
        await EnqueueAsync(mail, 100);
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting");
        await Expect(Rows("Jobs", "a worker")).ToHaveCountAsync(100);
        await Expect(Link("103 waiting in mail")).ToBeVisibleAsync();
        await Expect(View).ToContainTextAsync("103 jobs, the newest first.");
        await Link("Next page").ClickAsync();
        await Expect(Rows("Jobs"))
            .ToHaveTextAsync([new Regex("^first"), new("^later.*its time"), new("^failed.*its next attempt")]);
        await Expect(Link("Next page")).ToHaveCountAsync(0);

        foreach (
            (string label, string text) in ((string, string)[])
                [("Id begins with", "fa"), ("Kind", "Send"), ("Key", "ann"), ("Error contains", "ROUTE")]
        )
        {
            await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting");
            await Expect(Rows("Jobs")).ToHaveCountAsync(100);
            await Tab.GetByLabel(label, new() { Exact = true }).FillAsync(text);
            await Button("Filter").ClickAsync();
            await Expect(Rows("Jobs")).ToHaveTextAsync([new Regex("^failed")]);
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_operator_cancels_chosen_rows_that_have_moved_and_then_all_that_match()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await EnqueueAsync(mail, 12);
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting");
        ILocator Box(string id) => Tab.GetByLabel($"Choose {id}", new() { Exact = true });
        await Box("2").CheckAsync();
        await Box("3").CheckAsync();
        await mail.EnqueueAsync("", new() { Id = "new", Kind = "Send" });
        await Expect(Box("new")).Not.ToBeCheckedAsync();
        await Expect(Rows("Jobs").Filter(new() { Has = Tab.Locator(":checked") }).Locator("a"))
            .ToHaveTextAsync([new Regex("^[23]$"), new("^[23]$")]);

        async Task<bool> AreCancelledAsync(string ids) =>
            string.Join(' ', await mail.ListAsync(JobState.Cancelled).Select(job => job.Id).Order().ToListAsync())
            == ids;
        await ActAsync("Cancel chosen", () => AreCancelledAsync("2 3"), "2 of 2: The job is cancelled");
        await mail.EnqueueAsync("", new() { Id = "1 of another kind", Kind = "Send" });
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting&prefix=1&jobKind=Sum");
        await ActAsync("Cancel all that match", () => AreCancelledAsync("1 10 11 2 3"), "(now 3)");
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=cancelled");
        await Box("10").CheckAsync();
        await ActAsync("Retry chosen", () => AreCancelledAsync("1 11 2 3"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_next_page_continues_after_the_last_row_although_jobs_have_come_since()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await mail.EnqueueManyAsync(Enumerable.Range(100, 102), i => new() { Id = $"{i}", Kind = "Send" });
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting");
        await Tab.GetByText("Next page").ClickAsync();
        await mail.EnqueueAsync("", new() { Id = "new", Kind = "Send" });

        await Expect(Tab.GetByText("103 jobs, the newest first.")).ToBeVisibleAsync();
        await Expect(Rows("Jobs").Locator("a")).ToHaveTextAsync(["200", "201"]);
    }

    [TestCase("Retry all dead jobs", 2)]
    [TestCase("Delete all dead jobs", 0)]
    [Category(Tier.Full)]
    public async Task An_operator_acts_on_all_dead_jobs(string button, int waiting)
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await EnqueueAsync(mail, 2);
        await RunUntilAsync(mail, status => status.Dead == 2, (job, token) => job.FailAsync("no", false, token));
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=dead");
        await Expect(Rows("Jobs")).ToHaveCountAsync(2);
        await ActAsync(button, async () => await mail.GetStatusAsync() == new JobQueueStatus { Waiting = waiting });
    }

    [Test]
    public async Task Workers_of_one_name_are_listed_each_with_its_kinds_and_jobs()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        RunningWorker Start(string kind) =>
            new(
                mail,
                (_, token) => Task.Delay(Timeout.Infinite, token),
                new()
                {
                    Kinds = [kind],
                    SilenceTimeout = Day,
                    DrainTimeout = default,
                }
            );
        await using RunningWorker sends = Start("Send"),
            sums = Start("Sum");
        await mail.EnqueueAsync("", new() { Kind = "Send" });
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs");
        await Expect(Rows("Workers", $":{Environment.ProcessId}east")).ToHaveCountAsync(2);
        await Expect(Rows("Workers", "Send1")).ToContainTextAsync("east1@east");
        await Expect(Rows("Workers", "Sum0")).ToContainTextAsync("east1@east");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_operator_pauses_a_schedule_and_runs_it_now_unless_it_skips_for_its_last_job()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        JobSchedule before = await mail.ScheduleAsync(
            "year",
            "@yearly",
            Bytes("all"),
            new() { Kind = "Sum", SkipIfRunning = true }
        );
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs");
        await ActAsync("Pause schedule", async () => (await mail.ListSchedulesAsync())[0].IsPaused);
        await Expect(Rows("Schedules")).ToContainTextAsync("paused");
        await ActAsync("Resume schedule", async () => !(await mail.ListSchedulesAsync())[0].IsPaused);
        await ActAsync("Run now", async () => (await mail.GetStatusAsync()).Waiting == 1);

        JobSchedule after = (await mail.ListSchedulesAsync()).Single();
        Assert.That(after with { LastJobId = null }, Is.EqualTo(before));
        Assert.That((await mail.GetAsync(after.LastJobId!))!.Payload.ToArray(), Is.EqualTo(Bytes("all")));
        await Button("Run now").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("skips while its last job waits or runs");
    }

    [Test]
    public async Task A_timeline_has_steps_children_waits_and_undos_and_a_retry_says_what_it_will_do()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-7");
        await Expect(View).ToContainTextAsync("The undo has failed.");
        await Expect(Rows("Timeline"))
            .ToHaveTextAsync([
                new Regex(@"^networkstepdone\d{4}-.*\d m?s1–$"),
                new("^vm-.childdone"),
                new("^vm-.childdone"),
                new("^dnsstepfailed.*The zone is full.$"),
                new("^vm-.undodone"),
                new("^vm-.undodone"),
                new("^networkundofailed.*The network is in use.$"),
            ]);

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-8");
        await Expect(View).ToContainTextAsync("Waits forsignal 'approve/ops#1'");
        await Expect(Rows("Timeline").Last).ToContainTextAsync("approve/ops#1signalwaiting until");
        await Link("vm-1").ClickAsync();
        await Expect(Group("Result")).ToHaveTextAsync("10.0.0.7");
        await Expect(Link("cluster-8")).ToBeVisibleAsync();

        using Calls calls = new(fleet.Url("east1"));
        async Task<string?> EffectAsync(string id) =>
            (string?)
                (await calls.AskAsync("steer", $$"""{"action":"retry","queue":"provision","id":"{{id}}"}"""))["effect"];
        Assert.That(await EffectAsync("cluster-7"), Does.StartWith("Only the undo is repeated."));
        Assert.That(await EffectAsync("cluster-8"), Does.Contain("due at once"));
    }

    [Test]
    public async Task An_operator_restarts_an_undone_job_and_confirms_one_with_an_unknown_outcome()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue bank = new(fleet.Store("east1"), "bank");
        await bank.EnqueueManyAsync(["order", "wire"], id => new()
            {
                Id = id,
                Kind = id,
                MaxAttempts = 1,
            });
        bool isWiring = false;
        await using (new RunningWorker(bank, HandleAsync, new() { DrainTimeout = TimeSpan.Zero }))
        {
            await RunningWorker.UntilAsync(bank, "order", job => job.IsUndone);
            await Wait.UntilAsync(() => Volatile.Read(ref isWiring), "the wire runs");
        }

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=bank&id=order");
        await Expect(View).ToContainTextAsync("The undo of its step 'charge' has run.");
        await Expect(Button("Retry")).ToHaveCountAsync(0);
        await Button("Restart").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("may happen twice: 'mail'.");
        await Button("Apply").ClickAsync();
        await RunningWorker.UntilAsync(bank, "order", job => job.State == JobState.Waiting);

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=bank&id=wire");
        await Tab.ReloadAsync();
        await Expect(View).ToContainTextAsync("The outcome is unknown.");
        await Button("Confirm as done").ClickAsync();
        await Button("Dry run").ClickAsync();
        await Button("Apply").ClickAsync();
        await RunningWorker.UntilAsync(bank, "wire", job => job.State == JobState.Waiting);

        Task HandleAsync(JobContext claim, CancellationToken token)
        {
            if (claim.Id == "wire")
            {
                Volatile.Write(ref isWiring, true);
                return Task.Delay(Timeout.Infinite, token);
            }

            return claim.RunWorkflowAsync(async job =>
            {
                await job.StepAsync("mail", _ => Task.CompletedTask);
                await job.StepAsync("charge", _ => Task.CompletedTask, undo: _ => Task.CompletedTask);
                throw new JobFailedException("sold out");
            });
        }
    }

    [Test]
    public async Task An_operator_sends_a_signal_and_skips_an_undo()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        JobQueue provision = new(fleet.Store("east1"), "provision");

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-8");
        await Button("Send signal").ClickAsync();
        await Expect(Tab.GetByLabel("Kind", new() { Exact = true })).ToHaveValueAsync("approve");
        await Expect(Tab.GetByLabel("Key, if the wait has one")).ToHaveValueAsync("ops");
        await Tab.GetByLabel("Value, as JSON").FillAsync("""{"By":"ann"}""");
        await Button("Dry run").ClickAsync();
        await Expect(Tab.Locator("dialog"))
            .ToContainTextAsync("The job awaits the signal 'approve' with the key 'ops'");
        await Button("Apply").ClickAsync();
        await RunningWorker.UntilAsync(provision, "cluster-8", job => job.State == JobState.Done);
        await Button("Close").ClickAsync();

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-7");
        await Button("Skip undo").ClickAsync();
        await Button("Apply").ClickAsync();
        await RunningWorker.UntilAsync(provision, "cluster-7", job => job is { IsUndone: true, EndsAs: null });
    }

    [TestCase("run", true)]
    [TestCase("skip", false)]
    [Category(Tier.Full)]
    public async Task An_operator_ends_a_job_by_force(string undo, bool isUndone)
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        JobQueue provision = new(fleet.Store("east1"), "provision");

        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-8");
        await Button("End by force").ClickAsync();
        await Tab.Locator("dialog select").SelectOptionAsync(undo);
        await Button("Dry run").ClickAsync();
        await Button("Apply").ClickAsync();

        await RunningWorker.UntilAsync(provision, "cluster-8", job => job.State == JobState.Cancelled);
        Assert.That((await provision.GetAsync("cluster-8"))!.Info.IsUndone, Is.EqualTo(isUndone));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_long_timeline_is_cut_and_keeps_the_step_that_has_failed()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue bulk = new(fleet.Store("east1"), "bulk");
        await EnqueueAsync(bulk, 1);
        await RunUntilAsync(
            bulk,
            status => status.Dead == 1,
            (claim, _) =>
                claim.RunWorkflowAsync(async job =>
                {
                    await Task.WhenAll(
                        Enumerable.Range(0, 249).Select(i => job.StepAsync($"{i}", _ => Task.CompletedTask))
                    );
                    await job.StepAsync("last", _ => Task.FromException(new JobFailedException("no")));
                })
        );
        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=bulk&id=0");
        await Expect(View).ToContainTextAsync("200 of 250 steps");
        await Expect(Rows("Timeline")).ToHaveCountAsync(200);
        await Expect(Rows("Timeline").Last).ToContainTextAsync("laststepfailed");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_search_stops_among_many_jobs_and_says_so_and_a_state_or_a_prefix_reaches_further()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        JobQueue mail = new(fleet.Store("east1"), "mail");
        await mail.EnqueueAsync("", new() { Id = "old", Kind = "Send" });
        await mail.EnqueueAsync("", new() { Id = "z", Kind = "Send" });
        await mail.CancelAsync("z");
        await EnqueueAsync(mail, 20_100);

        using Calls calls = new(fleet.Url("east1"));
        async Task<(string, bool)> SearchAsync(string filter)
        {
            JsonNode list = await calls.AskAsync("jobs", $$"""{"queue":"mail","jobKind":"Send",{{filter}}}""");
            return (string.Join(' ', list["rows"]!.AsArray().Select(row => (string?)row!["id"])), (bool)list["isCut"]!);
        }

        Assert.That(await SearchAsync("\"state\":\"waiting\""), Is.EqualTo(("", true)));
        Assert.That(await SearchAsync("\"state\":\"waiting\",\"prefix\":\"o\""), Is.EqualTo(("old", false)));
        Assert.That(await SearchAsync("\"state\":\"cancelled\""), Is.EqualTo(("z", false)));
    }

    [TestCase("""{"action":"cancel","queue":"mail","id":"later\nnone","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase(
        """{"action":"signal","queue":"mail","id":"later","signalKind":"a","signalId":"1","value":"yes","apply":true}""",
        HttpStatusCode.BadRequest
    )]
    [TestCase(
        """{"action":"signal","queue":"mail","id":"later","signalKind":"a","signalKey":":b","signalId":"1","value":"1","apply":true}""",
        HttpStatusCode.BadRequest
    )]
    [TestCase("""{"action":"skip-undo","queue":"mail","id":"later","apply":true}""", HttpStatusCode.Conflict)]
    [TestCase("""{"action":"terminate","queue":"mail","id":"later","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"cancel-all","queue":"mail","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"delete-all","queue":"mail","state":"waiting","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"pause-schedule","queue":"mail","id":"none","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase("""{"action":"retry","queue":"mail","id":"now","apply":true}""", HttpStatusCode.Conflict)]
    [TestCase("""{"action":"cancel","queue":"mail","id":"none","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase("""{"action":"cancel","queue":"mail","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"pause","queue":"a/b","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"trigger","queue":"mail","id":"none","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase("""{"action":"purge","queue":"mail","apply":true}""", HttpStatusCode.BadRequest)]
    [Category(Tier.Full)]
    public async Task What_cannot_be_done_is_refused(string body, HttpStatusCode status)
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        using Calls calls = new(fleet.Url("east1"));
        Assert.That(await calls.StatusAsync("steer", body), Is.EqualTo(status));
        Assert.That(
            await new JobQueue(fleet.Store("east1"), "mail").GetStatusAsync(),
            Is.EqualTo(new JobQueueStatus { Waiting = 1, Running = 1 })
        );
    }

    private static async Task EnqueueAsync(JobQueue queue, int count)
    {
        foreach (int[] some in Enumerable.Range(0, count).Chunk(1000))
        {
            await queue.EnqueueManyAsync(some, i => new() { Id = $"{i}", Kind = "Sum" });
        }
    }

    private static async Task RunUntilAsync(
        JobQueue queue,
        Func<JobQueueStatus, bool> isReached,
        Func<JobContext, CancellationToken, Task> handler
    )
    {
        await using RunningWorker worker = new(queue, handler, new() { SilenceTimeout = Day });
        await Wait.UntilAsync(() => queue.GetStatusAsync(), isReached, status => $"{status}");
    }

    /// <summary>The dry run changes nothing, and Apply does.</summary>
    private async Task ActAsync(string button, Func<Task<bool>> isDone, string effect = "")
    {
        await Button(button).ClickAsync();
        await Expect(Button("Apply")).ToBeVisibleAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync(effect);
        Assert.That(await isDone(), Is.False, button);
        await Button("Apply").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("Done.");
        Assert.That(await isDone(), Is.True, button);
        await Button("Close").ClickAsync();
    }
}
