using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>Goal: two stores in one host share nothing: not data, settings, faults, health or services.</summary>
internal sealed class KeyedStoresTests
{
    private static readonly byte[] Key = "config/rate"u8.ToArray();

    [Test]
    public async Task Each_store_has_its_own_data_health_configuration_and_leader_services()
    {
        string directory = Directory.CreateTempSubdirectory("loom-keyed-").FullName;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration.AddInMemoryCollection(
            new Dictionary<string, string?>
            {
                ["Loom:DataDirectory"] = Path.Combine(directory, "main"),
                ["Sessions:DataDirectory"] = Path.Combine(directory, "sessions"),
            }
        );

        // sample: keyed
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        builder.Services.AddKeyedLoom("sessions", builder.Configuration.GetSection("Sessions"));
        // end

        // A second call adds no second store.
        builder
            .Services.AddKeyedLoom("sessions")
            .AddConfiguration(builder.Configuration, "config/")
            .AddLeaderService<Writer>("writer");
        using (IHost host = builder.Build())
        {
            await host.StartAsync();
            ILoomReplica main = host.Services.GetRequiredService<ILoomReplica>();
            ILoomReplica sessions = host.Services.GetRequiredKeyedService<ILoomReplica>("sessions");

            Assert.That(() => builder.Configuration["rate"], Is.EqualTo("7").After(60_000, 10));
            Assert.That(sessions.Get(Key), Is.Not.Null);
            Assert.That(main.Status.KeyCount, Is.Zero);
            HealthReport ready = await host
                .Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains("ready"));
            Assert.That(ready.Entries.Keys, Is.EquivalentTo(new[] { "loom-ready", "loom-ready-sessions" }));
            Assert.That(ready.Entries["loom-ready"].Data["revision"], Is.EqualTo(1));
            Assert.That(ready.Entries["loom-ready-sessions"].Data["revision"], Is.GreaterThan(1));

            await host.StopAsync();
            Assert.That(() => main.Get(Key), Throws.InstanceOf<ObjectDisposedException>());
            Assert.That(() => sessions.Get(Key), Throws.InstanceOf<ObjectDisposedException>());
        }

        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public void A_fault_names_its_store_and_leaves_the_others_alone()
    {
        IConfiguration settings = new ConfigurationBuilder()
            .AddInMemoryCollection(
                new Dictionary<string, string?> { ["Bad:MaxRequestBytes"] = "1", ["Bad:Nmae"] = "a" }
            )
            .Build();
        ServiceCollection services = new();
        services.AddKeyedLoom("bad", settings.GetSection("Bad"));
        services.AddKeyedLoom("good");
        using ServiceProvider provider = services.BuildServiceProvider();
        IOptionsMonitor<LoomOptions> options = provider.GetRequiredService<IOptionsMonitor<LoomOptions>>();

        Assert.That(
            () => options.Get("bad"),
            Throws
                .InstanceOf<OptionsValidationException>()
                .With.Message.Contains("In the store 'bad': ")
                .And.Message.Contains("Bad:Nmae")
        );
        Assert.That(options.Get("good").DataDirectory, Does.EndWith("loom-data-good"));
        Assert.That(provider.GetService<ILoomReplica>(), Is.Null, "no store without a name was added");
    }

    private sealed class Writer : ILeaderService
    {
        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            await lead.Fenced.PutAsync(Key, "7"u8.ToArray(), cancellationToken: cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }
}
