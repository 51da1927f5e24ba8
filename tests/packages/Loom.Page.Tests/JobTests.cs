using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Loom.Page.Tests.Support;
using Loom.Store;
using Microsoft.Playwright;
using NUnit.Framework;
using static Loom.Page.Tests.Support.Fleet;

namespace Loom.Page.Tests;

/// <summary>Goal: an operator finds a job, understands it, and acts on it. What applications wrote stays text, and is cut.</summary>
[TestFixture]
internal sealed class JobTests : BrowserTest
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    public async Task An_operator_finds_a_dead_job_retries_it_pauses_its_queue_and_cancels_it()
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        LoomJobs mail = new(fleet["east1"], "mail");
        await mail.EnqueueAsync(
            Bytes("<b>ann</b>" + new string('x', 300_000)),
            new() { Key = "a/b?c#\u202e", Kind = "Send" }
        );
        await mail.EnqueueAsync(default, new() { Key = "parked", Delay = TimeSpan.FromDays(1) });
        await mail.SetLimitAsync(3);
        await using (JobWorker worker = mail.OpenWorker(new() { TimeToLive = TimeSpan.FromHours(1) }))
        {
            await using JobClaim job = await worker.ClaimAsync();
            await job.HeartbeatAsync(Bytes("""{"sent":2}"""));
            await job.FailAsync("<i>no route</i>\n   at Send()", retry: false);
        }

        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs");
        await Expect(Rows("Queues")).ToContainTextAsync("mailactive, at most 3 at once011 dead00");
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
    public async Task An_operator_pages_filters_by_kind_and_tells_scheduled_jobs_from_retrying_ones()
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        LoomJobs mail = new(fleet["east1"], "mail");
        await mail.EnqueueAsync(default, new() { Key = "failed", Kind = "Send" });
        await using (JobWorker worker = mail.OpenWorker(new() { TimeToLive = Day, RetryPolicy = (_, _) => Day }))
        {
            await (await worker.ClaimAsync()).FailAsync("no");
        }

        await mail.EnqueueAsync(default, new() { Key = "later", Delay = Day });
        await mail.EnqueueManyAsync(
            Enumerable.Range(0, 101).Select(i => (ReadOnlyMemory<byte>.Empty, (JobOptions?)new() { Key = $"{i:D3}" }))
        );
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=waiting");
        await Expect(Rows("Jobs", "a worker")).ToHaveCountAsync(100);
        await Link("Next page").ClickAsync();
        await Expect(Rows("Jobs"))
            .ToHaveTextAsync([new Regex("^100"), new("^failed.*its next attempt"), new("^later.*its time")]);
        await Expect(Link("Next page")).ToHaveCountAsync(0);

        await Link("scheduled").ClickAsync();
        await Expect(Rows("Jobs")).ToHaveTextAsync([new Regex("^later")]);
        await Link("retrying").ClickAsync();
        await Expect(Rows("Jobs")).ToHaveTextAsync([new Regex("^failed")]);
        await Link("waiting").ClickAsync();
        await Expect(Rows("Jobs")).ToHaveCountAsync(100);
        await Tab.GetByLabel("Only this kind").FillAsync("Send");
        await Button("Filter").ClickAsync();
        await Expect(Rows("Jobs")).ToHaveTextAsync([new Regex("^failed")]);

        using Calls calls = new(fleet.Url("east1"));
        string foreign = $$"""{"queue":"mail","state":"waiting","after":"{{Calls.Base64("a")}}"}""";
        Assert.That(await calls.StatusAsync("jobs", foreign), Is.EqualTo(HttpStatusCode.BadRequest));
    }

    [TestCase("Retry all dead jobs", 2)]
    [TestCase("Delete all dead jobs", 0)]
    public async Task An_operator_acts_on_all_dead_jobs(string button, int waiting)
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        LoomJobs mail = new(fleet["east1"], "mail");
        await using JobWorker worker = mail.OpenWorker(new() { TimeToLive = Day });
        for (int i = 0; i < 2; i++)
        {
            await mail.EnqueueAsync(default);
            await (await worker.ClaimAsync()).FailAsync("no", retry: false);
        }

        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?state=dead");
        await Expect(Rows("Jobs")).ToHaveCountAsync(2);
        await ActAsync(button, async () => await mail.GetStatusAsync() == new JobQueueStatus { Waiting = waiting });
    }

    [Test]
    public async Task An_operator_runs_a_schedule_now_unless_it_skips_for_its_last_job()
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        LoomJobs mail = new(fleet["east1"], "mail");
        JobSchedule before = await mail.ScheduleAsync("year", "@yearly", Bytes("all"), new() { SkipIfRunning = true });
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs");
        await ActAsync("Run now", async () => (await mail.GetStatusAsync()).Waiting == 1);

        JobSchedule after = (await mail.ListSchedulesAsync()).Single();
        Assert.That(after with { LastJob = null }, Is.EqualTo(before));
        Assert.That((await mail.GetAsync(after.LastJob!))!.Payload.ToArray(), Is.EqualTo(Bytes("all")));
        await Button("Run now").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("skips while its last job waits or runs");
    }

    [Test]
    public async Task A_graph_is_drawn_from_left_to_right_and_a_huge_one_is_cut()
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet["east1"]);
        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-7");
        await Expect(View).ToContainTextAsync("1 of 6 steps done");
        ILocator Box(string name) => Group("Picture of the graph").Locator("g", new() { HasText = name });
        async Task<float> LeftAsync(string name) => (await Box(name).BoundingBoxAsync())!.X;
        float[] lefts =
        [
            await LeftAsync("network"),
            await LeftAsync("vm-1"),
            await LeftAsync("dns"),
            await LeftAsync("on-failure"),
        ];
        Assert.That(lefts, Is.Ordered.And.Unique);
        Assert.That(await LeftAsync("vm-2"), Is.EqualTo(lefts[1]).Within(1));
        await Box("network").ClickAsync();
        await Expect(Group("Result")).ToHaveTextAsync("10.0.0.0/24");

        JobGraph huge = new();
        for (int i = 0; i < 150; i++)
        {
            huge.Add($"{i:D3}", default);
        }

        await new LoomJobs(fleet["east1"], "bulk").EnqueueAsync(huge, new() { Key = "huge" });
        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=bulk&id=huge");
        await Expect(View).ToContainTextAsync("0 of 150 steps done");
        await Expect(Rows("Steps")).ToHaveCountAsync(100);
        await Expect(View.Locator("svg")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_dead_job_is_listed_behind_more_ended_jobs_than_a_search_reads()
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        LoomJobs mail = new(fleet["east1"], "mail");
        byte[] done = Bytes("""{"state":"Done"}""");
        await Task.WhenAll(
            Enumerable
                .Range(0, 20_100)
                .Chunk(100)
                .Select(some =>
                    fleet["east1"]
                        .TransactAsync(
                            new Transaction(
                                [],
                                [.. some.Select(i => new PutOperation(Bytes($"loom/jobs/mail/ended/{i}"), done))],
                                []
                            )
                        )
                        .AsTask()
                )
        );
        await mail.EnqueueAsync(default, new() { Key = "z" });
        await using JobWorker worker = mail.OpenWorker(new() { TimeToLive = TimeSpan.FromHours(1) });
        await using JobClaim job = await worker.ClaimAsync();
        await job.FailAsync("no", retry: false);

        using Calls calls = new(fleet.Url("east1"));
        JsonNode list = await calls.AskAsync("jobs", """{"queue":"mail","state":"dead"}""");
        Assert.That(list["rows"]!.AsArray().Select(row => (string?)row!["id"]), Is.EqualTo((string[])["z"]));

        // The next page goes on with the search, and does not find the job again.
        list = await calls.AskAsync("jobs", $$"""{"queue":"mail","state":"dead","after":"{{list["next"]}}"}""");
        Assert.That((list["rows"]!.AsArray().Count, list["next"]), Is.EqualTo((0, (JsonNode?)null)));
    }

    [TestCase("""{"action":"retry","queue":"mail","id":"now","apply":true}""", HttpStatusCode.Conflict)]
    [TestCase("""{"action":"cancel","queue":"mail","id":"none","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase("""{"action":"cancel","queue":"mail","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"pause","queue":"a/b","apply":true}""", HttpStatusCode.BadRequest)]
    [TestCase("""{"action":"trigger","queue":"mail","id":"none","apply":true}""", HttpStatusCode.NotFound)]
    [TestCase("""{"action":"purge","queue":"mail","apply":true}""", HttpStatusCode.BadRequest)]
    public async Task What_cannot_be_done_is_refused(string body, HttpStatusCode status)
    {
        await using Fleet fleet = await new Fleet().StartAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet["east1"]);
        using Calls calls = new(fleet.Url("east1"));
        Assert.That(await calls.StatusAsync("steer", body), Is.EqualTo(status));
    }

    /// <summary>The dry run changes nothing, and Apply does.</summary>
    private async Task ActAsync(string button, Func<Task<bool>> isDone)
    {
        await Button(button).ClickAsync();
        await Expect(Button("Apply")).ToBeVisibleAsync();
        Assert.That(await isDone(), Is.False, button);
        await Button("Apply").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("Done.");
        Assert.That(await isDone(), Is.True, button);
        await Button("Close").ClickAsync();
    }
}
