using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;

namespace Loom.Client.Tests;

/// <summary>Goal: a copy beside production attracts no client or observer (H5), and repeats no work (H6).</summary>
[Category(Tier.Slow)]
internal sealed class RestoredCopyTests
{
    private const string ProductionToken = "loom-cluster";

    [Test]
    public async Task A_new_client_or_observer_takes_production_and_waits_while_that_is_down()
    {
        using ClusterLayout original = new(["a"]);
        using ClusterLayout drill = new(["a"]);
        await using TestServer production = await new TestServer(original.SettingsOf("a")).StartAsync();
        await RestoreAsync(production.Store, drill, ProductionToken);
        await using TestServer copy = await new TestServer(drill.SettingsOf("a")).StartAsync();
        int port = FreePorts.Take();
        string[] endpoints = [copy.Endpoint, $"127.0.0.1:{port}"];

        await using LoomStore stray = await ObserveAsync(drill, ProductionToken, drill);
        await Wait.UntilAsync(() => stray.Status.Problem?.Contains("restored copy", StringComparison.Ordinal) == true);
        using Events log = new();
        await using LoomClient early = copy.Connect(options =>
        {
            options.Endpoints = endpoints;
            options.LoggerFactory = log;
        });
        Task put = early.PutAsync("early", "1");
        await Wait.UntilAsync(() => put.IsCompleted || log.Count("list only its endpoints") > 0);

        CommandRun refused = await CommandRun.OfAsync(
            "put",
            "lost",
            "1",
            "--endpoints",
            $"{endpoints[1]},{endpoints[0]}",
            "--timeout",
            "60s"
        );
        Assert.That(refused.Error, Does.Contain("is in a restored copy").And.Not.Contain("loom serve"));
        CommandRun doctor = await CommandRun.OfAsync("doctor", "--endpoints", string.Join(',', endpoints));
        Assert.That(doctor.Output, Does.Contain("a restored copy of"));
        Assert.That(doctor.Code, Is.EqualTo(9), "production is down");

        using Relay back = new(production.Endpoint, port);
        await put;
        await using LoomClient late = copy.Connect(options => options.Endpoints = endpoints);
        await late.PutAsync("late", "1");
        await using LoomStore observer = await ObserveAsync(original, ProductionToken, drill, original);
        await observer.PutAsync("observer", "1");
        await CommandRun.OfAsync("put", "command", "1", "--endpoints", string.Join(',', endpoints), "--timeout", "60s");

        Assert.That(production.Store.Status.KeyCount, Is.EqualTo(4));
        Assert.That(copy.Store.Status.KeyCount, Is.Zero);
    }

    [Test]
    public async Task No_store_runs_a_job_a_schedule_or_a_subscription_until_the_command_resumes_them()
    {
        using ClusterLayout drill = new(["a"]);
        await using TestServer copy = await RestartedCopyWithWorkAsync(drill);
        await using LoomClient client = copy.Connect();
        await using LoomStore observer = await ObserveAsync(drill, "drill", drill);
        using Events log = new();
        await using Work onMember = new(copy.Store, "member", log);
        await using Work onClient = new(client, "client", log);
        await using Work onObserver = new(observer, "observer", log);
        Work[] all = [onMember, onClient, onObserver];

        await Wait.UntilAsync(() => log.Count("loom resume") >= 6 || all.Any(work => work.HasRun));
        await client.Jobs("client").EnqueueAsync(new Order("new"));
        Assert.That((await RunAsync(copy, "jobs", "status")).Output, Does.Contain("paused after restore"));
        Assert.That((await RunAsync(copy, "doctor")).Output, Does.Contain("paused-after-restore"));
        await RunAsync(copy, "alarm", "disarm");
        Assert.That(copy.Store.Status.IsPausedAfterRestore);
        Assert.That((await client.Jobs("client").GetStatusAsync()).IsPaused);
        Assert.That(all.Any(work => work.HasRun), Is.False);
        Assert.That((await client.Jobs("member").ListSchedulesAsync())[0].LastJobId, Is.Null);

        Assert.That((await RunAsync(copy, "resume")).Code, Is.Zero);

        await Wait.UntilAsync(() => all.All(work => work.Jobs >= 2 && work.Target.Rows.Length == 1));
        Assert.That((await client.Jobs("by-hand").GetStatusAsync()).IsPaused);
        Assert.That((await client.Jobs("client").GetStatusAsync()).IsPaused, Is.False);
        Assert.That(await observer.Maintenance.ResumeAfterRestoreAsync(), Is.False);
    }

    private static async Task<TestServer> RestartedCopyWithWorkAsync(ClusterLayout drill)
    {
        await using LoomStore production = await LoomStore.OpenAsync(
            new() { DataDirectory = drill.DirectoryOf("production") }
        );
        foreach (string name in (string[])["member", "client", "observer"])
        {
            await production.Jobs(name).EnqueueAsync(new Order("old"));
            await production.Jobs(name).ScheduleAsync("tick", "* * * * * *", new Order("tick"));
            await production.Map<int, int>(name).PutAsync(1, 1);
        }

        await production.Jobs("by-hand").PauseAsync();
        await RestoreAsync(production, drill, "drill");
        string[] settings = [.. drill.SettingsOf("a"), "Loom:ClusterToken=drill"];
        await using (TestServer first = await new TestServer(settings).StartAsync())
        {
            Assert.That(
                (await first.Store.Maintenance.ComputeHashAsync()).Hash,
                Is.EqualTo((await production.Maintenance.ComputeHashAsync()).Hash)
            );
        }

        return await new TestServer(settings).StartAsync();
    }

    private static async Task RestoreAsync(ILoomReplica production, ClusterLayout drill, string token)
    {
        string file = Path.Combine(drill.Root, "backup");
        await using Stream backup = await production.Maintenance.OpenBackupAsync();
        await LoomBackup.SaveAsync(backup, file);
        LoomOptions options = new() { ClusterToken = token };
        drill.Configure(options, "a");
        await LoomBackup.RestoreAsync(file, options, new LoomRestoreOptions { RevisionBump = 0 });
    }

    private static async Task<LoomStore> ObserveAsync(ClusterLayout home, string token, params ClusterLayout[] seeds) =>
        await LoomStore.OpenAsync(
            new LoomOptions
            {
                Seeds = [.. seeds.Select(seed => seed.PeerUrlOf("a"))],
                ClusterToken = token,
                DataDirectory = home.DirectoryOf("observer"),
                RequestTimeout = Wait.Timeout,
            }
        );

    private static Task<CommandRun> RunAsync(TestServer server, params string[] words) =>
        CommandRun.OfAsync([.. words, "--endpoints", server.Endpoint, "--timeout", "60s"]);

    private sealed record Order(string Name);

    /// <summary>A worker of the queue with this name, and a subscription of the map with this name.</summary>
    private sealed class Work : IAsyncDisposable
    {
        private readonly RunningWorker worker;
        private readonly IAsyncDisposable subscription;
        private int jobs;

        public Work(ILoomStore store, string name, Events log)
        {
            worker = new(
                store.Jobs(name),
                (_, _) => Task.FromResult(Interlocked.Increment(ref jobs)),
                new() { LoggerFactory = log }
            );
            SubscriptionOptions options = Mirror<int>.Options();
            options.LoggerFactory = log;
            subscription = Target.Run(store.Map<int, int>(name), options);
        }

        public Mirror<int> Target { get; } = new();

        public int Jobs => Volatile.Read(ref jobs);

        public bool HasRun => Jobs > 0 || Target.Batches.Length > 0;

        public async ValueTask DisposeAsync()
        {
            await worker.DisposeAsync();
            await subscription.DisposeAsync();
        }
    }

    private sealed class Events : ILoggerFactory, ILogger
    {
        private readonly ConcurrentQueue<string> lines = new();

        public int Count(string text) => lines.Count(line => line.Contains(text, StringComparison.Ordinal));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => lines.Enqueue(formatter(state, exception));

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }
    }
}
