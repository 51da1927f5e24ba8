using System.Collections.Concurrent;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static System.TimeSpan;

namespace Loom.Jobs.Tests;

/// <summary>Workers whose process stands still, with the default options.</summary>
[Needs(Need.OwnStore)]
internal sealed class JobPauseTests
{
    [Test]
    public async Task A_worker_keeps_its_job_and_its_order_through_15_s_at_any_phase(
        [Values(0, 700, 1999, 2000)] int phase
    )
    {
        await using LoomTestStore test = new();
        JobQueue jobs = test.Store.Jobs("q");
        LoomTestProcess process = test.StartProcess();
        await using ManualWorker worker = process.Store.Jobs("q").OpenManualWorker();
        await jobs.EnqueuePlainAsync(new() { Id = "first", OrderKey = "k" });
        await jobs.EnqueuePlainAsync(new() { Id = "second", OrderKey = "k" });
        JobContext job = await worker.NextAsync();
        ConcurrentQueue<string> elsewhere = [];
        await using RunningWorker other = new(jobs, async (next, _) => elsewhere.Enqueue(next.Id), new());
        await test.AdvanceAsync(FromMilliseconds(phase));

        for (int round = 0; round < 2; round++)
        {
            process.Pause();
            await test.RunJobsAsync(FromSeconds(15));
            await process.ResumeAsync();
        }

        Assert.That((job.Held.Token.IsCancellationRequested, elsewhere.Count), Is.EqualTo((false, 0)));
        await job.CompleteAsync();
        await test.RunJobsAsync();
        Assert.That(elsewhere, Is.EqualTo((string[])["second"]));
    }

    [Test]
    public async Task A_paused_worker_writes_claims_and_notices_nothing_while_another_takes_over()
    {
        await using LoomTestStore test = new();
        JobQueue jobs = test.Store.Jobs("q");
        LoomTestProcess process = test.StartProcess();
        ConcurrentQueue<(CancellationToken Token, Task Write)> runs = [];
        await using RunningWorker paused = new(process.Store.Jobs("q"), HandleAsync, new());
        await jobs.EnqueuePlainAsync(new() { Id = "held" });
        await test.RunJobsAsync();

        // RunJobsAsync does not wait for a paused process, so the handler may still be before its write.
        await Wait.UntilAsync(() => !runs.IsEmpty);
        await jobs.EnqueuePlainAsync(new() { Id = "new" });
        await using RunningWorker other = new(jobs, (_, _) => Task.CompletedTask, new());

        await test.RunJobsAsync(FromSeconds(19));
        Assert.That((await jobs.InfoAsync("held")).State, Is.EqualTo(JobState.Running));
        await test.RunJobsAsync(FromSeconds(1));

        (CancellationToken token, Task write) = runs.Single();
        Assert.That(await jobs.IdsAsync(JobState.Done), Is.EquivalentTo((string[])["held", "new"]));
        Assert.That((token.IsCancellationRequested, write.IsCompleted), Is.EqualTo((false, false)));
        await process.ResumeAsync();
        await Assert.ThrowsAsync<FenceLostException>(() => write);

        Task HandleAsync(JobContext job, CancellationToken token)
        {
            process.Pause();
            Task write = job.Fenced.PutAsync("late", "value", CancellationToken.None);
            runs.Enqueue((token, write));
            return write;
        }
    }

    [Test]
    public async Task A_write_that_waits_in_a_pause_is_not_applied_after_a_kill()
    {
        await using LoomTestStore test = new();
        LoomTestProcess process = test.StartProcess();
        process.Pause();
        Task write = process.Store.PutAsync("key", "value");

        process.Kill();

        await Assert.CatchAsync<LoomException>(() => write);
        Assert.That(await test.Store.GetAsync<string>("key"), Is.Null);
    }

    [Test]
    public async Task A_host_stands_at_a_breakpoint_and_can_be_stopped_there([Values] bool resumes)
    {
        await using LoomTestStore test = new();
        LoomTestProcess process = test.StartProcess();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLoom().AddJobHandler<Breakpoint>("q");
        builder.Services.AddSingleton(process).UseLoomTestStore(process);
        using IHost host = builder.Build();
        await host.StartAsync();
        JobQueue jobs = test.Store.Jobs("q");
        string id = await jobs.EnqueueAsync(new Tick());

        await test.RunJobsAsync(FromSeconds(15));
        Assert.That((await jobs.InfoAsync(id)).State, Is.EqualTo(JobState.Running));
        if (resumes)
        {
            await process.ResumeAsync();
            await test.RunJobsAsync();
        }

        await host.StopAsync().WaitAsync(Wait.Timeout);
        JobInfo job = await jobs.InfoAsync(id);
        Assert.That((job.State, job.Takeovers), Is.EqualTo((JobState.Done, 0)));
    }

    [Test]
    public async Task The_sample_of_a_pause_charges_once()
    {
        int charges = 0;
        using CancellationTokenSource stop = new();

        // sample: pause
        await using LoomTestStore test = new();
        LoomTestProcess server = test.StartProcess();
        Task worker = server.Store.Jobs("payments").RunWorkerAsync(ChargeAsync, stop.Token);
        await test.Store.Jobs("payments").EnqueueAsync("order 7", new JobOptions { Kind = "charge" });

        await test.RunJobsAsync(TimeSpan.FromSeconds(15)); // the server stands still for this long
        await server.ResumeAsync();
        await test.RunJobsAsync();
        Assert.That(charges, Is.EqualTo(1));

        async Task ChargeAsync(JobContext job, CancellationToken ct)
        {
            charges++;
            server.Pause(); // like a breakpoint after the call of the bank
            await server.WaitWhilePausedAsync(CancellationToken.None);
        }
        // end

        Assert.That(await test.Store.Jobs("payments").IdsAsync(JobState.Done), Has.Length.EqualTo(1));
        await stop.CancelAsync();
        await worker;
    }

    private sealed class Breakpoint(LoomTestProcess process) : IJobHandler<Tick>
    {
        public Task RunAsync(Tick payload, JobContext job, CancellationToken cancellationToken)
        {
            process.Pause();
            return process.WaitWhilePausedAsync(CancellationToken.None);
        }
    }
}
