using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using Loom.Store.Tests;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>Hosts of two versions of an application: their handlers, middleware and schedules.</summary>
[OnEachStore]
internal sealed partial class JobKindTests
{
    private ConcurrentQueue<string> calls = [];

    [SetUp]
    public void Clear() => calls = [];

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_reaches_the_handler_of_its_kind_and_waits_for_a_host_that_has_one()
    {
        await using SuiteStore test = new();
        using IHost old = await StartAsync(test, loom => loom.AddJobHandler<Creator>());
        JobQueue anyKind = new(test.Store, "default");
        await old.Services.GetRequiredService<JobQueue>().EnqueueAsync(new CreateVm("a"));
        string id = await anyKind.EnqueueAsync(new DeleteVm("b"));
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
    [Needs(Need.Memory)]
    public async Task One_line_gives_queues_to_a_host_that_only_enqueues([Values] bool hasTheLine)
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, loom =>
        {
            if (hasTheLine)
            {
                loom.AddJobs();
            }
        });

        Assert.That(host.Services.GetService<JobQueue>()?.Name, Is.EqualTo(hasTheLine ? "default" : null));
        Assert.That(host.Services.GetKeyedService<JobQueue>("vms")?.Name, Is.EqualTo(hasTheLine ? "vms" : null));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_injected_queue_refuses_a_kind_that_its_host_does_not_know()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, loom => loom.AddJobHandler<Creator>("vms"));
        JobQueue vms = host.Services.GetRequiredKeyedService<JobQueue>("vms");

        Assert.That(
            () => vms.EnqueueAsync(new DeleteVm("a")),
            Throws
                .ArgumentException.With.Message.Contain("no handler")
                .And.Message.Contains("queue vms")
                .And.Message.Contains("'vm.delete'")
        );
        Assert.That(() => vms.EnqueueManyAsync([new DeleteVm("a")]), Throws.ArgumentException);
        Assert.That(Keys(test.Store.Local()), Is.Empty);

        // A host that only produces knows no kinds.
        await host.Services.GetRequiredKeyedService<JobQueue>("other").EnqueueAsync(new DeleteVm("a"));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_injected_queue_refuses_a_kind_that_its_host_handles_in_another_queue()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobHandler<Creator>("vms").AddJobHandler<Both>("all")
        );

        Assert.That(
            () => host.Services.GetRequiredService<JobQueue>().EnqueueAsync(new CreateVm("a")),
            Throws.ArgumentException.With.Message.Contain("[FromKeyedServices(\"vms\")]")
        );
        Assert.That(Keys(test.Store.Local()), Is.Empty);

        await host.Services.GetRequiredKeyedService<JobQueue>("all").EnqueueAsync(new CreateVm("a"));
        await host.StopAsync();
    }

    [TestCase("vms", "no handler in the queue vms for the kind 'vm.delete'")]
    [TestCase("default", "handles the kind 'vm.delete' in the queue cleanup")]
    [Needs(Need.Memory)]
    public async Task A_host_does_not_start_with_a_schedule_whose_kind_it_would_refuse(string queue, string why)
    {
        await using SuiteStore test = new();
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
        Assert.That(Keys(test.Store.Local()), Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_handler_calls_a_child_of_an_unknown_kind_only_if_it_names_the_queue()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, loom => loom.AddJobHandler<Planner>());
        JobQueue jobs = host.Services.GetRequiredService<JobQueue>();
        await jobs.EnqueueAsync(new CreateVm("checked"), new() { Id = "a", MaxAttempts = 1 });
        await jobs.EnqueueAsync(new CreateVm("any"), new() { Id = "b" });
        await test.RunJobsAsync();

        Assert.That(
            (await jobs.InfoAsync("a")).Error,
            Does.Contain("for the kind 'vm.delete'").And.Contain("name the queue in CallChildAsync")
        );
        Assert.That(await jobs.IdsAsync(JobState.Waiting), Is.EqualTo((string[])["b", "b/:delete"]));
        Assert.That(await jobs.IdsAsync(JobState.Parked), Is.EqualTo((string[])["a"]));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_schedule_writes_its_payload_with_the_JSON_options_of_its_store()
    {
        await using SuiteStore test = new(new LoomOptions { JsonOptions = Json.Default.Options });
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobSchedule("q", "host", "@daily", new CreateVm("a"))
                .Services.Configure<LoomOptions>(options => options.JsonOptions = Json.Default.Options)
        );
        JobQueue jobs = new(test.Store, "q");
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
        JobContext job = await worker.NextAsync();
        Assert.That(
            job.GetPayload<DeleteVm>,
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contain("'vm.create'")
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Two_handlers_for_one_kind_are_refused() =>
        Assert.That(
            () => new ServiceCollection().AddLoom().AddJobHandler<Creator>().AddJobHandler<Both>(),
            Throws.InvalidOperationException.With.Message.Contain("the kind 'vm.create' already")
        );

    [Test]
    [Needs(Need.Memory)]
    public async Task Middleware_runs_around_the_handler_and_hears_of_a_death()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, loom =>
            loom.AddJobHandler<Creator>().AddJobMiddleware<Outer>().AddJobMiddleware<Failing>()
        );
        await host
            .Services.GetRequiredService<JobQueue>()
            .EnqueueAsync(new CreateVm("a"), new() { Id = "j", MaxAttempts = 1 });
        await test.RunJobsAsync();
        Assert.That(calls, Is.EqualTo((string[])["before", "create a", "after", "dead j"]));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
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
                host.Services.GetServices<IHostedService>().OfType<JobScheduleService>().Select(one => one.Declared)
            );
            Assert.That((await queue.Jobs.ListSchedulesAsync()).SingleOrDefault()?.Cron, Is.EqualTo(expected));
            await host.StopAsync();
        }
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_schedule_goes_on_after_a_rollback_of_its_payload([Values] bool hasMoved)
    {
        await using SuiteStore test = new();
        using RecordedLog log = new(LogLevel.Warning);
        JobQueue jobs = new(test.Store, "q");
        using IHost old = await DeployAsync<CreateVm, Creator>(new("old"));
        using (IHost newer = await DeployNewerAsync())
        {
            // Under a test's clock, a worker shows that it lives only from its first claim on.
            await jobs.TriggerScheduleAsync("s");
            await test.RunJobsAsync();
            await test.RunJobsAsync(TimeSpan.FromHours(1));
            await newer.StopAsync();
        }

        // This job of the newer version must not hold the schedule up.
        await jobs.TriggerScheduleAsync("s");
        await test.RunJobsAsync(TimeSpan.FromHours(2));
        Assert.That(calls, Is.EqualTo(["new", "new", "create old", "create old"]));
        Assert.That(log.Lines, Has.One.Contains("enqueues the payload of its own definition"));

        using IHost again = await DeployNewerAsync();
        await test.RunJobsAsync();
        await test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(calls.Skip(4), Is.EqualTo(["new", "new"]));
        await Task.WhenAll(old.StopAsync(), again.StopAsync());

        Task<IHost> DeployNewerAsync() =>
            hasMoved
                ? DeployAsync<DeleteVm, Newer<DeleteVm>>(new("a"))
                : DeployAsync<SizedVm, Newer<SizedVm>>(new("a", Cores: 4));

        async Task<IHost> DeployAsync<TJob, THandler>(TJob payload)
            where THandler : class
        {
            IHost host = await StartAsync(test, loom =>
                loom.AddJobHandler<THandler>("q", worker => worker.SilenceTimeout = TimeSpan.FromDays(1))
                    .AddJobSchedule("q", "s", "@hourly", payload, new() { SkipIfRunning = true })
                    .Services.AddSingleton<ILoggerFactory>(log)
            );
            await host.Services.GetServices<IHostedService>().OfType<JobScheduleService>().Single().Declared;
            return host;
        }
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_whose_payload_has_the_wrong_type_is_parked_with_a_warning(
        [Values] bool isWorkflow,
        [Values("7", "[1]", """{"Name":7}""", """{"Name":"a","Cores":4}""")] string json
    )
    {
        await using SuiteStore test = new();
        using RecordedLog log = new(LogLevel.Warning);
        using IHost host = await StartAsync(test, loom =>
            (
                isWorkflow ? loom.AddJobHandler<Planner>() : loom.AddJobHandler<Creator>()
            ).Services.AddSingleton<ILoggerFactory>(log)
        );
        JobQueue jobs = new(test.Store, "default");
        await jobs.EnqueueAsync(System.Text.Encoding.UTF8.GetBytes(json), new() { Id = "odd", Kind = "vm.create" });

        await test.RunJobsAsync();

        Assert.That((await jobs.InfoAsync("odd")).State, Is.EqualTo(JobState.Parked));
        Assert.That(log.Lines, Has.One.Contains("parks the job odd").And.One.Contains("cannot be read whole"));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task The_jobs_of_a_moved_class_are_logged_with_the_attribute_that_runs_them()
    {
        await using SuiteStore test = new();
        using RecordedLog log = new(LogLevel.Warning);
        JobQueue jobs = new(test.Store, "default");
        await jobs.EnqueueAsync(new CreateVm("a"));
        using IHost moved = await StartAsync(test, loom =>
            loom.AddJobHandler<Newer<MovedVm>>().Services.AddSingleton<ILoggerFactory>(log)
        );

        await test.RunJobsAsync(TimeSpan.FromMinutes(30));
        Assert.That(
            log.Lines,
            Has.One.Contains("give it [JobKind(\"vm.create\")]").And.One.Contains("1 jobs in default")
        );
        Assert.That(calls, Is.Empty);

        // The class now has that attribute. The host that still lacks it no longer warns.
        using IHost advised = await StartAsync(test, loom => loom.AddJobHandler<Newer<CreateVm>>());
        await test.RunJobsAsync(TimeSpan.FromHours(2));
        Assert.That(calls, Is.EqualTo((string[])["new"]));
        Assert.That(log.Lines, Has.One.Contains("JobKind"));
        await Task.WhenAll(moved.StopAsync(), advised.StopAsync());
    }

    private async Task<IHost> StartAsync(SuiteStore test, Action<LoomBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        add(builder.Services.AddLoom());
        builder.Services.AddSingleton(calls).UseSuiteStore(test);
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

    private sealed record MovedVm(string Name);

    [JobKind("vm.delete")]
    private sealed record DeleteVm(string Name);

    [JobKind("vm.create")]
    private sealed record SizedVm(string Name, int Cores);

    private sealed class Newer<TJob>(ConcurrentQueue<string> calls) : IJobHandler<TJob>
    {
        public Task RunAsync(TJob payload, JobContext job, CancellationToken cancellationToken) => Note(calls, "new");
    }

    private class Creator(ConcurrentQueue<string> calls) : IJobHandler<CreateVm>
    {
        protected ConcurrentQueue<string> Calls => calls;

        public Task RunAsync(CreateVm payload, JobContext job, CancellationToken cancellationToken) =>
            Note(calls, $"create {payload.Name}");
    }

    private sealed class Both(ConcurrentQueue<string> calls) : Creator(calls), IJobHandler<DeleteVm>
    {
        public Task RunAsync(DeleteVm payload, JobContext job, CancellationToken cancellationToken) =>
            Note(Calls, $"delete {payload.Name}");
    }

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseUpper)]
    [JsonSerializable(typeof(CreateVm))]
    private sealed partial class Json : JsonSerializerContext;

    private sealed class Planner : IWorkflow<CreateVm>
    {
        public Task RunAsync(CreateVm payload, WorkflowContext job) =>
            job.CallChildAsync("delete", new DeleteVm(payload.Name), queue: payload.Name == "any" ? "default" : null);
    }

    private sealed class Outer(ConcurrentQueue<string> calls) : IJobMiddleware
    {
        public async Task RunAsync(JobContext job, Func<Task> handler, CancellationToken cancellationToken)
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
        public async Task RunAsync(JobContext job, Func<Task> handler, CancellationToken cancellationToken)
        {
            await handler();
            throw new IOException();
        }
    }
}
