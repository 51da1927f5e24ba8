using System.Text.RegularExpressions;
using Loom.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Loom.Client.Tests;

/// <summary>Goal: a host gets its client from its configuration, and docs/embed/client.md is true.</summary>
internal sealed class HostingTests
{
    private static string Page => File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "embed", "client.md"));

    [Test]
    public async Task A_host_has_a_client_with_a_health_check()
    {
        HostApplicationBuilder builder = NewBuilder(
            ("Endpoints", SharedServers.Follower.Endpoint),
            ("RequestTimeout", "2m")
        );

        // on the page
        LoomBuilder loom = builder.Services.AddLoomClient(builder.Configuration.GetSection("Loom"));
        loom.AddDistributedCache(); // all that follows AddLoom works here too
        // end

        loom.AddJobs();
        builder.Services.AddKeyedLoomClient("absent", options => options.Endpoints = [$"127.0.0.1:{FreePorts.Take()}"]);
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<JobQueue>().GetStatusAsync();
        HealthCheckService checks = host.Services.GetRequiredService<HealthCheckService>();
        await Wait.UntilAsync(
            () => checks.CheckHealthAsync(check => check.Name == "loom-ready"),
            report => report is { Status: HealthStatus.Healthy, Entries.Count: 1 }
        );
        await host.Services.GetRequiredKeyedService<ILoomStore>("absent").DisposeAsync();
        Assert.That(
            (await checks.CheckHealthAsync()).Entries["loom-ready-absent"].Status,
            Is.EqualTo(HealthStatus.Unhealthy)
        );
        await host.StopAsync();
    }

    [Test]
    public async Task A_program_without_a_host_makes_its_own_client()
    {
        string[] endpoints = [SharedServers.Follower.Endpoint];
        CancellationToken ct = CancellationToken.None;

        // on the page
        // using Loom;
        await using LoomClient store = new(new LoomClientOptions { Endpoints = endpoints, Datacenter = "east" });
        long visits = await store.IncrementAsync("visits", 1, ct);
        await store.Jobs("mail").EnqueueAsync("ann@example.com", new() { Kind = "welcome" }, ct);
        // end

        Assert.That(visits, Is.EqualTo(1));
    }

    [TestCase("Endpoint", "a:1", "Endpoints")]
    [TestCase("Endpoints", "ftp://a", "is no address")]
    [TestCase("User", "ann", "User and Password go together")]
    [TestCase("RequestTimeout", "1ms", "from 100 ms")]
    [TestCase("Tls:TrustedCaFile", "missing.crt", "missing.crt")]
    public async Task A_wrong_setting_ends_the_start(string key, string value, string message)
    {
        HostApplicationBuilder builder = NewBuilder((key, value));
        builder.Services.AddLoomClient(builder.Configuration.GetSection("Loom"));
        using IHost host = builder.Build();

        await Assert.ThatAsync(() => host.StartAsync(), Throws.Exception.With.Message.Contains(message));
    }

    [Test]
    public async Task The_probes_of_a_replica_name_the_health_check_of_a_client()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddLoomClient();
        await using WebApplication app = builder.Build();

        Assert.That(
            () => app.MapLoomProbes(),
            Throws.InvalidOperationException.With.Message.Contains("MapHealthChecks")
        );
    }

    [Test]
    public async Task A_client_at_a_peer_port_says_so()
    {
        string peer = SharedServers.Follower.Store.Cluster.Members[0].PeerUrls[0];
        await using LoomClient client = new(
            new() { Endpoints = [peer], RequestTimeout = TimeSpan.FromMilliseconds(500) }
        );

        await Wait.UntilAsync(
            async () => (await Assert.CatchAsync<LoomException>(async () => await client.ReadBarrierAsync()))!.Message,
            message => message.Contains("name the client port instead", StringComparison.Ordinal)
        );
    }

    [Test]
    public async Task An_observer_at_a_client_port_says_so()
    {
        await using LoomStore observer = await LoomStore.OpenAsync(
            new() { Seeds = [$"http://{SharedServers.Follower.Endpoint}"] }
        );

        await Wait.UntilAsync(() =>
            observer.Status.Raft.Problem?.Contains("Name the peer port", StringComparison.Ordinal) == true
        );
    }

    [Test]
    public void A_replica_and_a_client_cannot_have_one_name()
    {
        Assert.That(() => new ServiceCollection().AddLoomClient().Services.AddLoom(), Throws.InvalidOperationException);
        Assert.That(() => new ServiceCollection().AddLoom().Services.AddLoomClient(), Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_test_store_takes_the_place_of_a_client()
    {
        await using LoomTestStore memory = new();
        HostApplicationBuilder builder = NewBuilder();
        builder.Services.AddLoomClient().Services.UseLoomTestStore(memory);
        using IHost host = builder.Build();
        await host.StartAsync();

        await host.Services.GetRequiredService<ILoomStore>().PutAsync("a", "1");

        Assert.That(memory.Store.Get<string>("a"), Is.EqualTo("1"));
        await host.StopAsync();
    }

    [Test]
    public void The_page_has_each_option_and_only_samples_that_run_here()
    {
        string source = File.ReadAllText(
            Path.Combine(TestRun.Repository, "tests", "Loom.Client.Tests", "HostingTests.cs")
        );

        Assert.That(
            Code(Page, "```csharp\n(.*?)```"),
            Is.Not.Empty.And.EquivalentTo(Code(source, "// on the page\n(.*?)// end\n"))
        );
        Assert.That(
            Code(Page, @"\n\| `(\w+)` \|"),
            Is.EquivalentTo(typeof(LoomClientOptions).GetProperties().Select(option => option.Name))
        );
    }

    private static IEnumerable<string> Code(string text, string marks) =>
        Regex
            .Matches(text, marks, RegexOptions.Singleline)
            .Select(match => string.Concat(match.Groups[1].Value.Where(one => !char.IsWhiteSpace(one))));

    private static HostApplicationBuilder NewBuilder(params (string Key, string? Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration.AddInMemoryCollection(settings.ToDictionary(one => "Loom:" + one.Key, one => one.Value));
        return builder;
    }
}
