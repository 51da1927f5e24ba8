using System.Collections.Concurrent;
using Loom.Client.Calls;
using Loom.Client.Options;
using Loom.Jobs;
using Loom.Platform;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>
/// Goal: no single date decides when something is due or deleted (T6). Method: real processes, whose leader has a wrong
/// date for good. All clients call that member, and their own dates are wrong, too.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class WrongDateTests
{
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private static readonly TimeSpan Near = TimeSpan.FromMinutes(10);

    [TestCase(365)]
    [TestCase(-365, Category = Tier.Full)]
    public async Task Jobs_schedules_and_backups_keep_their_times(int days)
    {
        using ProcessCluster cluster = new(["east@east", "west@west", "south@south"]);
        string backups = Path.Combine(cluster.Root, "backups");
        cluster["south"].Environment = WrongDate.By(FormattableString.Invariant($"{days:+0;-0}d"));
        cluster.Start("east");
        cluster.Start("west");
        cluster.Start("south", "--backup-dir", backups);
        await cluster.WaitUntilReadyAsync();
        await cluster.LoomAsync("member", "transfer-leadership", "south");

        // Each of these calls is the first of its client.
        JobOptions later = new() { Kind = "K", Delay = Month };
        await using LoomClient enqueues = ClientOf(cluster["south"], -days),
            commits = ClientOf(cluster["south"], -days),
            schedules = ClientOf(cluster["south"], days),
            works = ClientOf(cluster["south"], days);
        await new JobQueue(enqueues, "q").EnqueueAsync("a", later with { Id = "enqueued" });
        await commits.CommitAsync(t => t.Enqueue(new JobQueue(commits, "q"), "b", later with { Id = "committed" }));
        JobSchedule schedule = await new JobQueue(schedules, "q").ScheduleAsync(
            "s",
            "* * * * * *",
            "",
            new() { Kind = "K" }
        );
        Assert.That(schedule.NextRunAt, Is.EqualTo(DateTimeOffset.UtcNow).Within(Near));

        JobQueue jobs = new(works, "q");
        await jobs.EnqueueAsync(
            "c",
            new()
            {
                Id = "dead",
                Kind = "K",
                MaxAttempts = 1,
            }
        );
        ConcurrentQueue<string> begun = [];
        using CancellationTokenSource stop = new();
        Task worker = jobs.RunWorkerAsync(
            (job, _) =>
            {
                begun.Enqueue(job.Id);
                return job.Id == "dead" ? throw new InvalidOperationException("It fails.") : Task.CompletedTask;
            },
            stop.Token
        );
        await cluster.UntilAsync(() => Task.FromResult(begun.SkipWhile(id => id != "dead").Count() > 3));
        await stop.CancelAsync();
        await worker;

        Assert.That(begun.Where(id => !id.StartsWith("s@", StringComparison.Ordinal)), Is.EqualTo(["dead"]));
        Assert.That((await jobs.GetAsync("dead"))?.Info.EndedAt, Is.EqualTo(DateTimeOffset.UtcNow).Within(Near));
        Assert.That(
            (await jobs.GetAsync("enqueued"))?.Info.DueAt,
            Is.EqualTo(DateTimeOffset.UtcNow + Month).Within(Near)
        );
        Assert.That(
            (await jobs.GetAsync("committed"))?.Info.DueAt,
            Is.EqualTo(DateTimeOffset.UtcNow + Month).Within(Near)
        );
        Assert.That((await jobs.ListSchedulesAsync())[0].NextRunAt, Is.EqualTo(DateTimeOffset.UtcNow).Within(Near));

        DateTimeOffset? LastBackup(DoctorRun run) =>
            run.Facts?.Members.Single(one => one.Name == "south").Facts?.Root?.Archive?.Until;
        DoctorRun doctor = await cluster.DoctorUntilAsync(run =>
            run.Findings.Contains("clock-offset south") && LastBackup(run) is not null
        );
        Assert.That(LastBackup(doctor), Is.EqualTo(DateTimeOffset.UtcNow).Within(Near));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Between_two_dates_jobs_wait_until_the_clock_is_set()
    {
        using ProcessCluster cluster = new(["east@east", "west@west"]);
        cluster["west"].Environment = WrongDate.By("+365d");
        await cluster.StartAsync();
        await using LoomClient client = ClientOf(cluster["west"], 0);
        JobQueue jobs = new(client, "q");
        await jobs.EnqueueAsync("a", new() { Kind = "K" });
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RunningWorker worker = new(jobs, (_, _) => Task.FromResult(begun.TrySetResult()), new());
        await cluster.DoctorUntilAsync(run => run.Run.Output.Contains("so jobs wait", StringComparison.Ordinal));
        await cluster.UntilAsync(() => Task.FromResult(cluster.Outputs().Contains("[2066]", StringComparison.Ordinal)));
        Assert.That(begun.Task.IsCompleted, Is.False);

        cluster["west"].Kill();
        cluster["west"].Environment = WrongDate.By("+0d");
        cluster.Start("west");
        await begun.Task.WaitAsync(Wait.Timeout);
    }

    private static LoomClient ClientOf(MemberProcess server, int daysAhead)
    {
        ClientSettings settings = new(new LoomClientOptions { Endpoints = [server.ClientUrl], FollowMembers = false })
        {
            Date = new AgreedDate(
                static () => MonotonicClock.Nanoseconds,
                () => AgreedDate.SystemDate() + (daysAhead * TimeSpan.TicksPerDay)
            ),
        };
        return new LoomClient(
            new CallerCalls(new SharedClientState(settings), new Credentials(token: null), isView: false)
        );
    }
}
