using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using static Loom.Store.Tests.Jobs.JobTesting;

namespace Loom.Store.Tests.Jobs;

/// <summary>Hosts of two versions of an application: their handlers, middleware and schedules.</summary>
internal sealed partial class JobKindTests
{
    private ConcurrentQueue<string> calls = [];

    [SetUp]
    public void Clear() => calls = [];

    [Test]
    public async Task A_job_reaches_the_handler_of_its_kind_and_waits_for_a_host_that_has_one()
    {
        await using LoomTestStore test = new();
        using IHost old = await StartAsync(test, loom => loom.AddJobHandler<Creator>());
        LoomJobs anyKind = new(test.Store, "default");
        await old.Services.GetRequiredService<LoomJobs>().EnqueueAsync(new CreateVm("a"));
        string id = (await anyKind.EnqueueAsync(new DeleteVm("b"))).Id;
        await test.RunJobsAsync();
        Assert.That(calls, Is.EqualTo((string[])["create a"]));
        Assert.That(
            await anyKind.InfoAsync(id),
            Has.Property("Attempts").Zero.And.Property("Kind").EqualTo("vm.delete")
        );

        using IHost next = await StartAsync(test, loom => loom.AddJobHandler<Both>());
        await test.RunJobsAsync();
        Assert.That(calls, Is.EquivalentTo((string[])["create a", "delete b"]));
        await Task.WhenAll(old.StopAsync(), next.StopAsync());
    }

    [Test]
    public async Task An_injected_queue_refuses_a_kind_that_its_host_does_not_know()
    {
        await using LoomTestStore test = new();
        using IHost host = await StartAsync(test, loom => loom.AddJobHandler<Creator>("vms"));
        LoomJobs vms = host.Services.GetRequiredKeyedService<LoomJobs>("vms");

        Assert.That(
            () => vms.EnqueueAsync(new DeleteVm("a")),
            Throws.ArgumentException.With.Message.Contain("no handler in the queue vms for the kind 'vm.delete'")
        );
        Assert.That(() => vms.EnqueueManyAsync([new DeleteVm("a")]), Throws.ArgumentException);
        Assert.That(Keys(test.Store), Is.Empty);

        // A host that only produces knows no kinds.
        await host.Services.GetRequiredKeyedService<LoomJobs>("other").EnqueueAsync(new DeleteVm("a"));
        await host.StopAsync();
    }

    [Test]
    public async Task An_injected_queue_refuses_a_kind_that_its_host_handles_in_another_queue()
    {
        await using LoomTestStore test = new();
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobHandler<Creator>("vms").AddJobHandler<Both>("all")
        );

        Assert.That(
            () => host.Services.GetRequiredService<LoomJobs>().EnqueueAsync(new CreateVm("a")),
            Throws.ArgumentException.With.Message.Contain("[FromKeyedServices(\"vms\")]")
        );
        Assert.That(Keys(test.Store), Is.Empty);

        await host.Services.GetRequiredKeyedService<LoomJobs>("all").EnqueueAsync(new CreateVm("a"));
        await host.StopAsync();
    }

    [TestCase("vms", "no handler in the queue vms for the kind 'vm.delete'")]
    [TestCase("default", "handles the kind 'vm.delete' in the queue cleanup")]
    public async Task A_host_does_not_start_with_a_schedule_whose_kind_it_would_refuse(string queue, string why)
    {
        await using LoomTestStore test = new();
        Assert.That(
            () =>
                StartAsync(test, loom =>
                    loom.AddJobSchedule(queue, "s", "@daily", new DeleteVm("a"))
                        .AddJobHandler<Creator>("vms")
                        .AddJobHandler<Both>("cleanup")
                ),
            Throws
                .ArgumentException.With.Message.Contain(why)
                .And.Message.Contain("add the schedule s on those servers")
        );
        Assert.That(Keys(test.Store), Is.Empty);
    }

    [Test]
    public async Task A_handler_calls_a_child_of_an_unknown_kind_only_if_it_names_the_queue()
    {
        await using LoomTestStore test = new();
        using IHost host = await StartAsync(test, loom => loom.AddJobHandler<Planner>());
        LoomJobs jobs = host.Services.GetRequiredService<LoomJobs>();
        await jobs.EnqueueAsync(new CreateVm("checked"), new() { Key = "a", MaxAttempts = 1 });
        await jobs.EnqueueAsync(new CreateVm("any"), new() { Key = "b" });
        await test.RunJobsAsync();

        Assert.That(
            (await jobs.InfoAsync("a")).Error,
            Does.Contain("for the kind 'vm.delete'").And.Contain("name the queue in CallAsync")
        );
        Assert.That(await jobs.IdsAsync(JobState.Waiting), Is.EqualTo((string[])["b", "b/:delete"]));
        await host.StopAsync();
    }

    [Test]
    public async Task A_schedule_writes_its_payload_with_the_JSON_options_of_its_store()
    {
        await using LoomTestStore test = new(new LoomOptions { JsonOptions = Json.Default.Options });
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobSchedule("q", "host", "@daily", new CreateVm("a"))
                .Services.Configure<LoomOptions>(options => options.JsonOptions = Json.Default.Options)
        );
        LoomJobs jobs = new(test.Store, "q");
        await jobs.ScheduleAsync("call", "@daily", new CreateVm("a"));
        await Wait.UntilAsync(async () => (await jobs.ListSchedulesAsync()).Count == 2, "both are stored");
        Assert.That(
            (await jobs.ListSchedulesAsync()).Select(one => (one.Options.Kind, S(one.Payload))),
            Has.All.EqualTo(("vm.create", """{"NAME":"a"}"""))
        );
        await host.StopAsync();
    }

    [Test]
    public async Task A_payload_is_not_read_as_another_kind()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await queue.Jobs.EnqueueAsync(new CreateVm("a"));
        JobClaim job = await worker.NextAsync();
        Assert.That(
            job.GetPayload<DeleteVm>,
            Throws.InstanceOf<LoomException>().With.Message.Contain("is of the kind 'vm.create'")
        );
    }

    [Test]
    public void Two_handlers_for_one_kind_are_refused() =>
        Assert.That(
            () => new ServiceCollection().AddLoom().AddJobHandler<Creator>().AddJobHandler<Both>(),
            Throws.InvalidOperationException.With.Message.Contain("the kind 'vm.create' already")
        );

    [Test]
    public async Task Middleware_runs_around_the_handler_and_hears_of_a_death()
    {
        await using LoomTestStore test = new();
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobHandler<Creator>().AddJobMiddleware<Outer>().AddJobMiddleware<Failing>()
        );
        await host
            .Services.GetRequiredService<LoomJobs>()
            .EnqueueAsync(new CreateVm("a"), new() { Key = "j", MaxAttempts = 1 });
        await test.RunJobsAsync();
        Assert.That(calls, Is.EqualTo((string[])["before", "create a", "after", "dead j"]));
        await host.StopAsync();
    }

    [Test]
    public async Task An_old_server_that_restarts_does_not_put_its_schedule_back()
    {
        await using RunningQueue queue = new();
        using RecordedLog log = new(LogLevel.Warning);
        await RestartAsync("@daily", 0, expected: "@daily");
        await RestartAsync("@hourly", 0, expected: "@hourly");
        await RestartAsync("@daily", 0, expected: "@hourly");
        await RestartAsync("@daily", 1, expected: "@daily");
        await queue.Jobs.UnscheduleAsync("s");
        await RestartAsync("@daily", 1, expected: null);
        Assert.That(log.Lines, Has.Exactly(2).Items.And.All.Contain("raise JobScheduleOptions.Version"));

        async Task RestartAsync(string cron, int version, string? expected)
        {
            using IHost host = await StartAsync(queue.Test, loom =>
                loom.AddJobSchedule("q", "s", cron, new CreateVm("a"), new() { Version = version })
                    .Services.AddSingleton<ILoggerFactory>(log)
            );
            await Task.WhenAll(
                host.Services.GetServices<IHostedService>()
                    .OfType<Loom.Store.Hosting.JobScheduleService>()
                    .Select(one => one.Declared)
            );
            Assert.That((await queue.Jobs.ListSchedulesAsync()).SingleOrDefault()?.Cron, Is.EqualTo(expected));
            await host.StopAsync();
        }
    }

    private async Task<IHost> StartAsync(LoomTestStore test, Action<LoomBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        add(builder.Services.AddLoom());
        builder.Services.AddSingleton(calls).UseLoomTestStore(test);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static Task Note(ConcurrentQueue<string> calls, string call)
    {
        calls.Enqueue(call);
        return Task.CompletedTask;
    }

    [JobKind("vm.create")]
    private sealed record CreateVm(string Name);

    [JobKind("vm.delete")]
    private sealed record DeleteVm(string Name);

    private class Creator(ConcurrentQueue<string> calls) : IJobHandler<CreateVm>
    {
        protected ConcurrentQueue<string> Calls => calls;

        public Task RunAsync(CreateVm payload, JobClaim job, CancellationToken cancellationToken) =>
            Note(calls, $"create {payload.Name}");
    }

    private sealed class Both(ConcurrentQueue<string> calls) : Creator(calls), IJobHandler<DeleteVm>
    {
        public Task RunAsync(DeleteVm payload, JobClaim job, CancellationToken cancellationToken) =>
            Note(Calls, $"delete {payload.Name}");
    }

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseUpper)]
    [JsonSerializable(typeof(CreateVm))]
    private sealed partial class Json : JsonSerializerContext;

    private sealed class Planner : IJobHandler<CreateVm>
    {
        public Task RunAsync(CreateVm payload, JobClaim job, CancellationToken cancellationToken) =>
            job.CallAsync("delete", new DeleteVm(payload.Name), queue: payload.Name == "any" ? job.Info.Queue : null);
    }

    private sealed class Outer(ConcurrentQueue<string> calls) : IJobMiddleware
    {
        public async Task RunAsync(JobClaim job, Func<Task> handler, CancellationToken cancellationToken)
        {
            calls.Enqueue("before");
            try
            {
                await handler();
            }
            finally
            {
                calls.Enqueue("after");
            }
        }

        public Task OnDeadAsync(JobInfo job, CancellationToken cancellationToken) => Note(calls, $"dead {job.Id}");
    }

    private sealed class Failing : IJobMiddleware
    {
        public async Task RunAsync(JobClaim job, Func<Task> handler, CancellationToken cancellationToken)
        {
            await handler();
            throw new IOException();
        }
    }
}
