using System.Text.RegularExpressions;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>Goal: a host whose settings name no cluster makes none, and the advice of each refusal works (H7).</summary>
internal sealed class MissingSettingTests
{
    [TestCase("Production", "Loom:Seeds=", "set SingleMember to true")]
    [TestCase("Staging", "Loom:InitialCluster=", "set SingleMember to true")]
    [TestCase("Production", "Loom:SingleMember=true Loom:Seeds=http://127.0.0.1:1", "remove SingleMember")]
    public async Task A_host_does_not_start(string environment, string settings, string advice)
    {
        using ClusterLayout layout = new(["a"]);
        using IHost host = Build(
            environment,
            [$"Loom:DataDirectory={layout.DirectoryOf("a")}", .. settings.Split(' ')]
        );

        await Assert.ThatAsync(
            () => host.StartAsync(),
            Throws.TypeOf<OptionsValidationException>().With.Message.Contains(advice)
        );
        Assert.That(layout.DirectoryOf("a"), Does.Not.Exist);
    }

    [TestCase("Development", "Loom:Seeds=")]
    [TestCase("Production", "Loom:SingleMember=true")]
    public async Task A_host_is_a_cluster_of_one(string environment, string setting)
    {
        using ClusterLayout layout = new(["a"]);
        using IHost host = Build(environment, [$"Loom:DataDirectory={layout.DirectoryOf("a")}", setting]);

        await host.StartAsync();
        await host.Services.GetRequiredService<ILoomStore>().PutAsync("k", "v");
        await host.StopAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_server_that_is_not_listed_becomes_an_observer_by_the_advice()
    {
        using ClusterLayout layout = new(["a"]);
        using IHost member = Build("Production", layout.SettingsOf("a"));
        await member.StartAsync();
        using IHost refused = Build("Production", layout.SettingsOf("extra"));
        string advice = (await Assert.ThrowsAsync<OptionsValidationException>(() => refused.StartAsync()))!.Message;
        string seeds = Regex.Match(advice, @"leave its InitialCluster empty, and set Seeds to (\S+)\.").Groups[1].Value;

        using IHost extra = Build(
            "Production",
            [.. layout.SettingsOf("extra"), "Loom:InitialCluster=", $"Loom:Seeds={seeds}"]
        );
        await extra.StartAsync();
        await extra.Services.GetRequiredService<ILoomStore>().PutAsync("k", "v");

        await Wait.UntilAsync(() => member.Services.GetRequiredService<ILoomReplica>().Status.KeyCount == 1);
        await extra.StopAsync();
        await member.StopAsync();
    }

    private static IHost Build(string environment, string[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Configuration.AddCommandLine(["Loom:RequestTimeout=60s", .. settings]);
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        return builder.Build();
    }
}
