using Loom.Core.Tests.Records;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>The samples of docs/embed/jobs.md, compiled and run.</summary>
[OnEachStore]
internal sealed class JobSampleTests
{
    [Test]
    [Needs(Need.Memory)]
    public async Task A_host_takes_over_an_export_at_its_second_page_and_runs_the_nightly_one()
    {
        await using SuiteStore test = new();
        ILoomStore store = test.Store;
        CancellationToken ct = CancellationToken.None;

        JobQueue exports = store.Jobs("exports");

        await store.CommitAsync(
            t =>
            {
                t.Put("requests/7", "ann");
                t.Enqueue(exports, new Export("ann", Pages: 3), new JobOptions { Id = "request-7" });
            },
            ct
        );

        SuiteProcess victim = test.StartProcess();
        await using ManualWorker doomed = new JobQueue(victim.Store, "exports").OpenManualWorker();
        await (await doomed.NextAsync()).HeartbeatAsync(1);
        victim.Kill();
        await test.AdvanceAsync(TimeSpan.FromMinutes(149));

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration["Loom:DataDirectory"] = "unused";
        LoomBuilder loom = builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        loom.AddJobHandler<Exporter>("exports");
        // sample: schedule
        loom.AddJobSchedule("exports", "nightly", "30 2 * * *", new Export("all", Pages: 1));
        // end
        builder.Services.UseSuiteStore(test);
        using IHost host = builder.Build();
        await host.StartAsync(ct);
        await exports.UntilAsync("request-7", JobState.Done);
        await Wait.UntilAsync(async () => (await exports.ListSchedulesAsync(ct)).Count == 1, "the schedule is stored");
        await test.AdvanceAsync(TimeSpan.FromMinutes(1), ct);
        await exports.UntilAsync("nightly@2000-01-01T02:30:00Z", JobState.Done);
        await host.StopAsync(ct);

        Assert.That(
            Keys(store.Local()).Where(key => key.StartsWith("pages/request", StringComparison.Ordinal)),
            Is.EqualTo((string[])["pages/request-7/2", "pages/request-7/3"])
        );
        Assert.That(
            (store.Local().Get<int>("exported/ann"), store.Local().Get<int>("exported/all")),
            Is.EqualTo((1, 1))
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_host_runs_a_schedule_by_the_clock_of_a_test()
    {
        await using SuiteStore test = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddLoom().AddJobHandler<Builder>().Services.UseSuiteStore(test);
        using IHost host = builder.Build();
        await host.StartAsync();
        JobQueue jobs = host.Services.GetRequiredService<JobQueue>();

        // sample: clock
        await jobs.ScheduleAsync("hourly", "@hourly", new CreateNetwork("c8"));
        await test.RunJobsAsync(TimeSpan.FromHours(3)); // three jobs have run, each at its time
        // end

        Assert.That(await jobs.IdsAsync(JobState.Done), Does.Contain("hourly@2000-01-01T03:00:00Z"));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_host_with_a_schedule_starts_without_a_quorum_and_stores_it_later()
    {
        await using LoomTestCluster cluster = new();
        cluster.Cut("east");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        LoomBuilder loom = builder.Services.AddLoom().AddJobSchedule("q", "s", "@daily", new Mail("ann"));
        Assert.That(() => loom.AddJobSchedule("q", "s", "often", new Mail("ann")), Throws.ArgumentException);
        builder.Services.UseLoomTestStore(cluster.StartProcess("east"));
        using IHost host = builder.Build();
        await host.StartAsync();
        await Task.Delay(50);
        cluster.Heal();
        JobQueue jobs = new(cluster["west"], "q");
        await Wait.UntilAsync(async () => (await jobs.ListSchedulesAsync()).Count == 1, "the schedule is stored");
        await host.StopAsync();
    }

    [Test]
    public async Task A_completion_is_built_again_when_a_record_that_it_read_has_changed()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueueAsync(new Mail("ann"));
        JobContext job = await worker.NextAsync();
        int builds = 0;
        await job.CompleteAsync(async t =>
        {
            await t.UpdateAsync<int>("count", n => n + 1);
            if (++builds == 1)
            {
                Shop.Outside(async () => await test.Store.PutAsync("count", 10));
            }
        });
        Assert.That((builds, test.Store.Local().Get<int>("count")), Is.EqualTo((2, 11)));
        Assert.That((await jobs.InfoAsync(job.Id)).State, Is.EqualTo(JobState.Done));
    }

    private sealed record Mail(string To);

    private sealed record CreateNetwork(string Cluster);

    private sealed class Builder : IJobHandler<CreateNetwork>
    {
        public Task RunAsync(CreateNetwork payload, JobContext job, CancellationToken cancellationToken) =>
            Task.CompletedTask;
    }

    // sample: handler
    [JobKind("export")] // optional: without it, the kind is the type's full name
    public sealed record Export(string User, int Pages);

    public sealed class Exporter : IJobHandler<Export>
    {
        public async Task RunAsync(Export payload, JobContext job, CancellationToken cancellationToken)
        {
            for (int page = job.GetProgress<int>() + 1; page <= payload.Pages; page++)
            {
                await job.HeartbeatAsync(page, t => t.Put($"pages/{job.Id}/{page}", "text"), cancellationToken);
            }

            await job.CompleteAsync(
                async t => await t.UpdateAsync<int>($"exported/{payload.User}", n => n + 1),
                cancellationToken
            );
        }
    }
    // end
}
