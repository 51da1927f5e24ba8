using System.Net;
using Loom.Client.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.AspNetCore.Tests.Health;

/// <summary>Goal: /readyz, the health check loom-ready and the hello of a client agree on whether a member is ready.</summary>
[TestFixture]
internal sealed class ReadinessTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task No_probe_is_ready_while_the_host_awaits_its_configuration()
    {
        await using WebMember member = await StartReadyAsync();
        LoomStore store = (LoomStore)member.App.Services.GetRequiredService<ILoomReplica>();

        store.Awaited = "The configuration from the store is awaited";
        Assert.That(await AskAllAsync(member), Is.EqualTo((false, false, false)));

        store.Awaited = null;
        await Wait.UntilAsync(() => AskAllAsync(member), ready => ready == (true, true, true));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task No_probe_is_ready_once_the_host_begins_to_stop()
    {
        await using WebMember member = await StartReadyAsync();

        member.App.Lifetime.StopApplication();

        Assert.That(await AskAllAsync(member), Is.EqualTo((false, false, false)));
    }

    private static async Task<WebMember> StartReadyAsync()
    {
        WebMember member = new();
        member.AddLoom().AddClientEndpoint();
        member.App.MapLoom();
        await member.App.StartAsync();
        await Wait.UntilAsync(() => AskAllAsync(member), ready => ready == (true, true, true));
        return member;
    }

    private static async Task<(bool Probe, bool Check, bool Hello)> AskAllAsync(WebMember member)
    {
        HealthReport health = await member.App.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        HelloResponse hello = await new Data.DataClient(member.Channel(member.Client)).HelloAsync(new HelloRequest());
        return (
            (await member.AskAsync(member.Client + "/readyz")).Status == HttpStatusCode.OK,
            health.Entries["loom-ready"].Status == HealthStatus.Healthy,
            hello.Ready
        );
    }
}
