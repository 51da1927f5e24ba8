using System.Collections.Concurrent;
using System.Net;
using Loom.Client.Protos;
using Loom.Core.Diagnostics;
using Loom.Store.Replica;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>
/// Goal: an application listens while its member loads many records (rule N8). The test holds the load up in its first
/// line of the log.
/// </summary>
[TestFixture]
internal sealed class LoadingStartTests
{
    private const int KeysInWrite = 100;

    [Test]
    [Category(Tier.Slow)]
    public async Task An_application_serves_its_pages_and_its_services_wait_until_the_store_has_loaded()
    {
        await using WebMember member = new("Loom:RequestTimeout=2s");
        using HeldLoad load = await PrepareAsync(member);
        member.Builder.Services.AddHostedService<Reader>();
        member.App.MapLoom();
        member.App.MapGet("/about", () => "no store");
        member.App.MapGet("/key", (ILoomReplica store) => ReadAsync(store));
        await member.App.StartAsync().WaitAsync(WebMember.Timeout);

        Assert.That(await member.AskAsync(member.Web + "/about"), Is.EqualTo((HttpStatusCode.OK, "no store")));
        Assert.That((await member.AskAsync(member.Client + "/livez")).Status, Is.EqualTo(HttpStatusCode.OK));
        foreach (string path in (string[])["/readyz", "/lb/read", "/lb/write", "/metrics", "/loom"])
        {
            (HttpStatusCode status, string text) = await member.AskAsync(member.Client + path);
            Assert.That(status, Is.EqualTo(HttpStatusCode.ServiceUnavailable), path);
            Assert.That(text, Does.Contain("It has loaded 0 of 100,000 records"), path);
        }

        Assert.That(
            (await member.AskAsync(member.Client + "/v3/kv/range", """{"key":"MA=="}""")).Status,
            Is.EqualTo(HttpStatusCode.ServiceUnavailable)
        );
        Client.Protos.Health.HealthClient health = new(member.Channel(member.Client));
        Assert.That(
            (await health.CheckAsync(new HealthCheckRequest())).Status,
            Is.EqualTo(HealthCheckResponse.Types.ServingStatus.NotServing)
        );

        // The service has called before this request, so it waits for longer than the timeout.
        Reader reader = member.App.Services.GetServices<IHostedService>().OfType<Reader>().Single();
        Assert.That((await member.AskAsync(member.Web + "/key")).Text, Does.Contain("LOOM1026").And.Contain("100,000"));
        Assert.That(reader.ExecuteTask!.IsCompleted, Is.False);

        load.Release();
        await reader.ExecuteTask.WaitAsync(WebMember.Timeout);
        Assert.That(reader.Result, Is.EqualTo("found"));
        await Wait.UntilAsync(async () =>
            (await member.AskAsync(member.Client + "/readyz")).Status == HttpStatusCode.OK
        );
        Assert.That((await member.AskAsync(member.Web + "/key")).Text, Is.EqualTo("found"));
        Assert.That(load.Events, Does.Contain(StoreEvents.Loaded));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_stop_ends_the_load_without_an_error_and_the_data_stays()
    {
        await using WebMember member = new();
        using HeldLoad load = await PrepareAsync(member);
        member.Builder.Services.AddHostedService<Reader>();
        await member.App.StartAsync().WaitAsync(WebMember.Timeout);

        member.App.Lifetime.StopApplication();
        load.Release();
        await member.App.WaitForShutdownAsync().WaitAsync(WebMember.Timeout);
        Assert.That(load.Events, Does.Not.Contain(StoreEvents.Loaded));
        Assert.That(load.Warnings, Is.Empty);

        await using LoomStore again = await LoomStore.OpenAsync(OptionsOf(member));
        Assert.That(again.Status.KeyCount, Is.EqualTo(LoadMonitor.ManyRecords));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Services_that_start_concurrently_do_not_keep_the_port_closed()
    {
        await using WebMember member = new();
        using HeldLoad load = await PrepareAsync(member);
        member.Builder.Services.Configure<HostOptions>(host => host.ServicesStartConcurrently = true);
        member.Builder.Services.AddHostedService<Seeder>();
        member.App.MapLoom();
        Task starting = member.App.StartAsync();

        await Wait.UntilAsync(() => member.App.Urls.Contains(member.Client));
        Assert.That((await member.AskAsync(member.Client + "/livez")).Status, Is.EqualTo(HttpStatusCode.OK));
        Assert.That(starting.IsCompleted, Is.False);
        load.Release();
        await starting.WaitAsync(WebMember.Timeout);
        Assert.That(member.Store.Get("seed"u8.ToArray()), Is.Not.Null);
    }

    /// <summary>The optional source follows the advice of the warning that the required one logs.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_host_waits_for_the_load_only_if_it_requires_its_configuration([Values] bool isOptional)
    {
        await using WebMember member = new();
        using HeldLoad load = await PrepareAsync(member, loom =>
            loom.AddConfiguration(member.Builder.Configuration, "config/", source => source.Optional = isOptional)
        );
        Task starting = member.App.StartAsync();
        await Wait.UntilAsync(() => starting.IsCompleted || !load.Warnings.IsEmpty);
        Assert.That(starting.IsCompleted, Is.EqualTo(isOptional));

        load.Release();
        await starting.WaitAsync(WebMember.Timeout);
        if (isOptional)
        {
            await member.Store.ReadBarrierAsync();
        }

        Assert.That(member.App.Configuration["vat"], Is.EqualTo("19"));
    }

    private static LoomOptions OptionsOf(WebMember member) =>
        new() { DataDirectory = Path.Combine(member.Folder, "data") };

    private static async Task<HeldLoad> PrepareAsync(WebMember member, Action<LoomBuilder>? more = null)
    {
        await using (LoomStore store = await LoomStore.OpenAsync(OptionsOf(member)))
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, (int)LoadMonitor.ManyRecords)
                    .Select(key => (Operation)new PutOperation(System.Text.Encoding.UTF8.GetBytes($"{key}"), default))
                    .Chunk(KeysInWrite)
                    .Select(puts => store.TransactAsync(new([], puts, [])))
            );
            if (more is not null)
            {
                await store.PutAsync("config/vat"u8.ToArray(), "19"u8.ToArray());
            }
        }

        HeldLoad load = new();
        member.Builder.Logging.AddProvider(load).AddFilter("Loom.Store", LogLevel.Information);
        LoomBuilder loom = member.AddLoom();
        loom.AddClientEndpoint().AddEtcdApi();
        more?.Invoke(loom);
        return load;
    }

    private static async Task<string> ReadAsync(ILoomReplica store)
    {
        try
        {
            return await store.GetAsync("0"u8.ToArray(), ReadConsistency.Local) is null ? "missing" : "found";
        }
        catch (LoomException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Passes no token, so only the store can end its wait.</summary>
    private sealed class Reader(ILoomReplica store) : BackgroundService
    {
        public string? Result { get; private set; }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken) => Result = await ReadAsync(store);
    }

    private sealed class Seeder(ILoomStore store) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => store.PutAsync("seed", "1", cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class HeldLoad : ILoggerProvider, ILogger
    {
        private readonly TaskCompletionSource released = new();

        public ConcurrentQueue<EventId> Events { get; } = [];

        public ConcurrentQueue<string> Warnings { get; } = [];

        public void Release() => released.TrySetResult();

        public void Dispose() => Release();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            Events.Enqueue(eventId);
            if (logLevel >= LogLevel.Warning)
            {
                Warnings.Enqueue(formatter(state, exception));
            }

            // Later lines come from a timer, on the thread pool.
            if (eventId == StoreEvents.Loading && !Thread.CurrentThread.IsThreadPoolThread)
            {
                released.Task.Wait();
            }
        }
    }
}
