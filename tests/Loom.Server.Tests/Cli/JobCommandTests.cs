using System.Text.Json;
using Loom.Store;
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
        LoomJobs mail = new(node.Store, "mail");
        await mail.EnqueueAsync(
            "to ann"u8.ToArray(),
            new()
            {
                Key = "7",
                Kind = "Send",
                MaxAttempts = 1,
            }
        );
        await new LoomJobs(node.Store, "reports").EnqueueAsync(default, new() { Key = "daily", Priority = 2 });
        await using JobWorker worker = mail.OpenWorker(new() { Name = "w1" });
        await using (JobClaim job = await worker.ClaimAsync())
        {
            await job.HeartbeatAsync(new byte[] { 0xff });
            await job.FailAsync("no route\n   at Send()");
        }

        const string Dead = "mail\t7\tdead\t1/1\t0\t\tw1\tno route\tSend\n";
        Assert.That(
            await RunAsync("list"),
            Is.EqualTo(new CommandRun(0, Dead + "reports\tdaily\twaiting\t0/30\t2\t\t\t\t\n", ""))
        );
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
        await using JobClaim again = await worker.ClaimAsync();
        Assert.That((await RunAsync("cancel", "mail", "7")).Code, Is.Zero);
        Assert.That(async () => await again.CompleteAsync(), Throws.TypeOf<FenceLostException>());
        Assert.That((await RunAsync("remove", "mail", "7")).Code, Is.Zero);
        Assert.That(await mail.GetAsync("7"), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_queue_is_counted_paused_limited_and_purged()
    {
        // More than one entry of a purge holds, and parked ones among them.
        LoomJobs mail = new(node.Store, "mail");
        await mail.EnqueueManyAsync(
            Enumerable
                .Range(0, 150)
                .Select(i => (ReadOnlyMemory<byte>.Empty, (JobOptions?)new() { Delay = TimeSpan.FromDays(i % 2) }))
        );
        await mail.EnqueueAsync(TwoSteps(), new() { Key = "graph" });
        Assert.That(await RunAsync("pause", "mail"), Is.EqualTo(new CommandRun(0, "OK\n", "")));
        await RunAsync("limit", "mail", "4");
        Assert.That((await RunAsync("status")).Output, Is.EqualTo("mail\t153\t0\t0\t0\t0\tpaused\t4\n"));

        await RunAsync("cancel", "mail", "graph");
        Assert.That((await RunAsync("purge", "mail", "--state", "waiting")).Output, Is.EqualTo("150\n"));
        await RunAsync("resume", "mail");
        await RunAsync("limit", "mail", "none");
        Assert.That(
            (await RunAsync("status", "mail", "-o", "json")).Output,
            Does.Contain(
                """{"queue":"mail","waiting":0,"running":0,"done":0,"dead":0,"cancelled":3,"paused":false,"limit":null}"""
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
    public async Task A_graph_is_shown_with_its_steps_and_a_step_with_its_result()
    {
        LoomJobs mail = new(node.Store, "mail");
        await mail.EnqueueAsync(TwoSteps(), new() { Key = "g" });
        await using JobWorker worker = mail.OpenWorker(new() { TimeToLive = TimeSpan.FromHours(1) });
        await using JobClaim first = await worker.ClaimAsync();
        first.SetResult("42"u8.ToArray());
        await first.CompleteAsync();

        Assert.That(
            (await RunAsync("show", "mail", "g")).Output,
            Does.EndWith("step\tg/:a done 1/30\nstep\tg/:b waiting 0/30 after a\n")
        );
        Assert.That(
            (await RunAsync("show", "mail", "g/:a")).Output,
            Does.Contain("kind\tRender\ngraph\tg\n").And.EndWith("result\t42\n")
        );
        using JsonDocument shown = JsonDocument.Parse((await RunAsync("show", "mail", "g", "-o", "json")).Output);
        Assert.That(shown.RootElement.GetProperty("steps")[1].GetProperty("after")[0].GetString(), Is.EqualTo("a"));
    }

    [Test]
    public async Task Schedules_are_listed_with_their_next_time()
    {
        JobSchedule yearly = await new LoomJobs(node.Store, "reports").ScheduleAsync("year", "@yearly");
        Assert.That(
            (await RunAsync("schedules")).Output,
            Is.EqualTo($"reports\tyear\t@yearly\tUTC\t{yearly.Next.Year}-01-01T00:00:00Z\n")
        );
    }

    [TestCase("show q none", 3, "has no job none")]
    [TestCase("cancel q none", 3, "has no job none")]
    [TestCase("remove q open", 4, "is waiting, and nothing was changed")]
    [TestCase("show a/b open", 2, "is not a queue's name")]
    [TestCase("show q ", 2, "not a job's id")]
    [TestCase("limit q 0", 2, "is not a limit")]
    [TestCase("purge q", 2, "--state")]
    [TestCase("purge q --state running", 2, "nothing was changed")]
    [TestCase("pause a/b", 2, "is not a queue's name")]
    [TestCase("list --state sleeping", 2, "sleeping")]
    public async Task What_cannot_be_done_is_said_with_its_exit_code(string arguments, int code, string text)
    {
        await new LoomJobs(node.Store, "q").EnqueueAsync(default, new() { Key = "open" });
        CommandRun run = await RunAsync(arguments.Split(' '));
        Assert.That((run.Code, run.Output), Is.EqualTo((code, "")));
        Assert.That(run.Error, Does.Contain(text));
    }

    private static JobGraph TwoSteps()
    {
        JobGraph graph = new();
        graph.Add("b", default, [graph.Add("a", default, options: new() { Kind = "Render" })]);
        return graph;
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.OfAsync(["jobs", .. arguments, "--endpoints", node.Endpoint]);
}
