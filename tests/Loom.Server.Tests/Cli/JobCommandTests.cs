using System.Text.Json;
using Loom.Store;
using Loom.TestNodes;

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
    public async Task An_operator_finds_a_dead_job_reads_its_error_and_retries_it()
    {
        LoomJobs mail = new(node.Store, "mail");
        await mail.EnqueueAsync("to ann"u8.ToArray(), new() { Key = "7", MaxAttempts = 1 });
        await new LoomJobs(node.Store, "reports").EnqueueAsync(default, new() { Key = "daily", Priority = 2 });
        await using JobWorker worker = mail.OpenWorker(new() { Name = "w1" });
        await using (JobClaim job = await worker.ClaimAsync())
        {
            await job.HeartbeatAsync(new byte[] { 0xff });
            await job.FailAsync("no route\n   at Send()");
        }

        const string Dead = "mail\t7\tdead\t1/1\t0\t\tw1\tno route\n";
        Assert.That(
            await RunAsync("list"),
            Is.EqualTo(new CommandRun(0, Dead + "reports\tdaily\twaiting\t0/10\t2\t\t\t\n", ""))
        );
        Assert.That((await RunAsync("list", "--state", "dead")).Output, Is.EqualTo(Dead));
        Assert.That((await RunAsync("list", "mail")).Output, Is.EqualTo(Dead));
        Assert.That(
            await RunAsync("list", "--limit", "1"),
            Has.Property("Output").EqualTo(Dead).And.Property("Error").Contains("more than 1")
        );
        Assert.That(
            (await RunAsync("show", "mail", "7")).Output,
            Does.EndWith("payload\tto ann\nprogress\t\\xff\nerror\tno route\nerror\t   at Send()\n")
        );
        using JsonDocument shown = JsonDocument.Parse((await RunAsync("show", "mail", "7", "-o", "json")).Output);
        Assert.That(shown.RootElement.GetProperty("progress_base64").GetString(), Is.EqualTo("/w=="));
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
    [TestCase("list --state sleeping", 2, "sleeping")]
    public async Task What_cannot_be_done_is_said_with_its_exit_code(string arguments, int code, string text)
    {
        await new LoomJobs(node.Store, "q").EnqueueAsync(default, new() { Key = "open" });
        CommandRun run = await RunAsync(arguments.Split(' '));
        Assert.That((run.Code, run.Output), Is.EqualTo((code, "")));
        Assert.That(run.Error, Does.Contain(text));
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.OfAsync(["jobs", .. arguments, "--endpoints", node.Endpoint]);
}
