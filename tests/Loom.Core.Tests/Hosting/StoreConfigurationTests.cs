using System.Text;
using Loom.Raft;
using Loom.Store.Access;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Core.Tests.Hosting;

internal sealed class StoreConfigurationTests
{
    private static readonly byte[] Binary = [0xFF, 0xFE, 0x00];

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Keys_are_read_and_every_change_is_taken_over_deletions_too()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await PutAsync(store, "config/Logging/Level", "Warning");
        await PutAsync(store, "config/Empty", "");
        await PutAsync(store, "elsewhere", "x");
        IConfigurationRoot configuration = new ConfigurationBuilder().AddLoom(store, "config/").Build();
        Assert.That(
            (
                configuration["Logging:Level"],
                configuration["logging:level"],
                configuration["Empty"],
                configuration["elsewhere"]
            ),
            Is.EqualTo(("Warning", "Warning", "", (string?)null))
        );
        int reloads = 0;
        using IDisposable watching = Microsoft.Extensions.Primitives.ChangeToken.OnChange(
            configuration.GetReloadToken,
            () => reloads++
        );

        // A transaction arrives whole.
        await store.CommitAsync(t =>
        {
            t.Delete(KeyRange.Single(B("config/Logging/Level")));
            t.Put(B("config/Logging/Sinks/0"), B("file"));
            t.Put(B("config/Logging/Sinks/1"), B("console"));
        });
        await Wait.UntilAsync(() => configuration["Logging:Sinks:1"] == "console" && Volatile.Read(ref reloads) > 0);
        Assert.That((configuration["Logging:Level"], reloads), Is.EqualTo(((string?)null, 1)));
        Assert.That(
            configuration.GetSection("Logging:Sinks").GetChildren().Select(child => child.Value),
            Is.EqualTo(new[] { "file", "console" })
        );
        await store.DeleteAsync(KeyRange.Prefix("config/"));
        await Wait.UntilAsync(() => !configuration.AsEnumerable().Any());
        (configuration as IDisposable)?.Dispose();
    }

    /// <summary>Its own replica: what it knows, also while nobody leads.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task No_quorum_is_needed_and_compactions_do_not_matter()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        Revision at = await PutAsync(store, "config/a", "1");
        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "none");
        IConfigurationRoot configuration = new ConfigurationBuilder().AddLoom(store, "config/").Build();
        Assert.That(configuration["a"], Is.EqualTo("1"));
        node.Fault = null;
        for (int i = 2; i < 50; i++)
        {
            await store.Maintenance.CompactAsync(at = await PutAsync(store, "config/a", $"{i}"));
        }

        await Wait.UntilAsync(() => configuration["a"] == "49");
        configuration.Reload();
        Assert.That(configuration["a"], Is.EqualTo("49"));
        await store.DisposeAsync();
        Assert.That(configuration["a"], Is.EqualTo("49"), "what was read stays");
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_store_that_serves_nothing_is_an_error_or_if_wanted_an_empty_beginning()
    {
        LoomStore closed = ImmediateNode.OpenStore();
        await closed.DisposeAsync();
        Assert.That(
            () => new ConfigurationBuilder().AddLoom(closed, "config/").Build(),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Stopped)
        );
        List<LoomErrorCode> faults = [];
        AwaitedReplica awaited = new();
        LoomStore later = new(awaited);
        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddLoom(later, "config/", options =>
            {
                options.Optional = true;
                options.OnError = fault => faults.Add(fault.Code);
            })
            .Build();
        Assert.That(configuration.AsEnumerable(), Is.Empty);
        await using LoomStore store = ImmediateNode.OpenStore();
        await PutAsync(store, "config/a", "1");
        Assert.That(awaited.TryComplete(store.Replica), Is.True);
        await Wait.UntilAsync(() => configuration["a"] == "1");
        Assert.That(faults, Is.Not.Empty.And.All.EqualTo(LoomErrorCode.Stopped));
        await PutAsync(store, "config/a", "2");
        await Wait.UntilAsync(() => configuration["a"] == "2");
        (configuration as IDisposable)?.Dispose();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_value_that_is_no_text_is_named_at_the_load_and_keeps_its_last_value_later()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(B("config/Photo"), Binary);
        LoomException thrown = Assert.Throws<LoomException>(() =>
            new ConfigurationBuilder().AddLoom(store, "config/").Build()
        )!;
        Assert.That(thrown.Code, Is.EqualTo(LoomErrorCode.InvalidConfiguration));
        Assert.That(
            thrown.Message,
            Does.StartWith("LOOM1072: ").And.Contain("config/Photo (3 bytes, revision 2)").And.Contain("UTF-8")
        );
        await store.DeleteAsync(KeyRange.Single(B("config/Photo")));

        await PutAsync(store, "config/a", "1");
        List<string> faults = [];
        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddLoom(store, "config/", options => options.OnError = fault =>
                {
                    faults.Add(fault.Message);
                    throw new InvalidOperationException("nobody's");
                })
            .Build();
        await store.CommitAsync(t =>
        {
            t.Put(B("config/a"), Binary);
            t.Put(B("config/b"), B("2"));
        });
        await Wait.UntilAsync(() => configuration["b"] == "2");
        Assert.That(configuration["a"], Is.EqualTo("1"));
        Assert.That(faults.Single(), Does.Contain("the value of config/a"));
        await store.PutAsync((byte[])[.. B("config/"), .. Binary], B("x"));
        await PutAsync(store, "config/a", "3");
        await Wait.UntilAsync(() => configuration["a"] == "3");
        Assert.That(faults, Has.Count.EqualTo(2).And.Some.Contains("fffe00"));
        (configuration as IDisposable)?.Dispose();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_listener_that_throws_ends_nothing()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await PutAsync(store, "config/a", "1");
        List<string> faults = [];
        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddLoom(store, "config/", options => options.OnError = fault => faults.Add(fault.Message))
            .Build();
        using IDisposable watching = Microsoft.Extensions.Primitives.ChangeToken.OnChange(
            configuration.GetReloadToken,
            () => throw new FormatException("no number")
        );
        await PutAsync(store, "config/a", "2");
        await Wait.UntilAsync(() => configuration["a"] == "2");
        await PutAsync(store, "config/a", "3");
        await Wait.UntilAsync(() => configuration["a"] == "3");
        Assert.That(faults, Is.Not.Empty.And.All.Match("^LOOM1072: .*FormatException: no number"));
        (configuration as IDisposable)?.Dispose();
    }

    /// <summary>Configuration knows no case: the last key in order counts, and when it goes the one before.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task Keys_that_differ_in_case_are_one_and_the_separator_may_be_another()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await PutAsync(store, "c.A.x", "upper");
        await PutAsync(store, "c.a.x", "lower");
        await PutAsync(store, "c.", "of the prefix itself");
        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddLoom(store, "c.", options => options.Separator = '.')
            .Build();
        Assert.That(configuration["A:X"], Is.EqualTo("lower"));
        await store.DeleteAsync(KeyRange.Single(B("c.a.x")));
        await Wait.UntilAsync(() => configuration["a:x"] == "upper");
        Assert.That(configuration.AsEnumerable().Select(pair => pair.Key), Is.EquivalentTo(new[] { "A", "A:x" }));
        (configuration as IDisposable)?.Dispose();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_hosts_configuration_has_the_keys_when_its_services_start_and_follows_them()
    {
        string directory = Path.Combine(Path.GetTempPath(), "loom-host-" + Guid.NewGuid().ToString("N"));
        try
        {
            await using (LoomStore before = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory }))
            {
                await PutAsync(before, "config/Rates/Max", "7");
            }

            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );
            List<string> faults = [];
            builder
                .Services.AddLoom(options => options.DataDirectory = directory)
                .AddConfiguration(builder.Configuration, "config/", options =>
                    options.OnError = fault => faults.Add(fault.Message)
                );
            builder
                .Services.AddHostedService<Starting>()
                .AddSingleton<IConfiguration>(builder.Configuration)
                .AddSingleton(new Seen());
            using IHost host = builder.Build();
            Assert.That(builder.Configuration["Rates:Max"], Is.Null, "the store is not open yet");
            await host.StartAsync();
            Assert.That(host.Services.GetRequiredService<Seen>().Max, Is.EqualTo("7"));
            await PutAsync(host.Services.GetRequiredService<ILoomStore>(), "config/Rates/Max", "8");
            await Wait.UntilAsync(() => builder.Configuration["Rates:Max"] == "8");
            await host.StopAsync();

            // What would be told is told by the thread that follows, a moment later.
            await Task.Delay(300);
            Assert.That(faults, Is.Empty, "a clean stop is no fault");
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>
    /// Goal: an orchestrator that starts servers one by one gets to the second one. Method: a host of the first of two
    /// members; the cluster forms when its start is over.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_host_starts_before_its_cluster_has_formed_and_is_ready_when_its_keys_are_there()
    {
        using ClusterLayout layout = new(["a", "b"]);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder
            .Services.AddLoom(options => layout.Configure(options, "a"))
            .AddConfiguration(builder.Configuration, "config/");
        using IHost host = builder.Build();
        await host.StartAsync().WaitAsync(TimeSpan.FromSeconds(60));
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        HealthReport before = await health.CheckHealthAsync();
        Assert.That(
            (before.Entries["loom-live"].Status, before.Entries["loom-ready"].Status),
            Is.EqualTo((HealthStatus.Healthy, HealthStatus.Unhealthy))
        );
        Assert.That(before.Entries["loom-ready"].Description, Does.Contain("waiting to hear b"));

        LoomOptions second = new();
        layout.Configure(second, "b");
        await using LoomStore other = await LoomStore.OpenAsync(second);

        // Otherwise the timeout of the put would have to cover the formation and the first election too.
        await Wait.UntilAsync(() => !other.Status.Raft.Leader.IsNone);
        await PutAsync(other, "config/Rates/Max", "7");
        await Wait.UntilAsync(() => builder.Configuration["Rates:Max"] == "7");
        await Wait.UntilAsync(() =>
            health.CheckHealthAsync().GetAwaiter().GetResult().Entries["loom-ready"].Status == HealthStatus.Healthy
        );
        await host.StopAsync();
    }

    private static byte[] B(string text) => Encoding.UTF8.GetBytes(text);

    private static async Task<Revision> PutAsync(ILoomStore store, string key, string value) =>
        await store.PutAsync(B(key), B(value));

    private sealed class Seen
    {
        public string? Max { get; set; }
    }

    private sealed class Starting(IConfiguration configuration, Seen seen) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            seen.Max = configuration["Rates:Max"];
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
