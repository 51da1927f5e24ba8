using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Core.Tests;

/// <summary>Runs the samples of the guide on configuration.</summary>
internal sealed class ConfigurationSampleTests
{
    private static readonly SampleConsole Console = new();

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Configuration_follows_the_store()
    {
        await using LoomStore store = ImmediateNode.OpenStore();

        // sample: configuration
        await store.PutAsync("config/Mail/BatchSize", "50");
        IConfigurationRoot configuration = new ConfigurationBuilder().AddLoom(store, "config/").Build();
        Console.WriteLine($"batch size: {configuration["Mail:BatchSize"]}");

        TaskCompletionSource reloaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
        configuration.GetReloadToken().RegisterChangeCallback(_ => reloaded.SetResult(), null);
        await store.PutAsync("config/Mail/BatchSize", "200"); // any server could make this write
        await reloaded.Task;
        Console.WriteLine($"batch size: {configuration["Mail:BatchSize"]}");
        // end
        Console.AssertPageShows("docs/embed/configuration.md", "configuration");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_host_loads_its_configuration()
    {
        await using LoomTestStore test = new();
        await test.Store.PutAsync("config/Mail/BatchSize", "50");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        const string directory = "/var/lib/loom";

        // sample: configuration-host
        builder
            .Services.AddLoom(options => options.DataDirectory = directory)
            .AddConfiguration(builder.Configuration, "config/", options =>
                options.OnError = fault => Console.WriteLine(fault.Message)
            );
        // end

        builder.Services.UseLoomTestStore(test);
        using IHost host = builder.Build();
        await host.StartAsync();
        Assert.That(builder.Configuration["Mail:BatchSize"], Is.EqualTo("50"));
        await host.StopAsync();
    }
}
