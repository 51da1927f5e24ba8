using Loom.Core.Model;
using Loom.Store.Tests.Hosting;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes;

/// <summary>When the check of a shape may keep a host from running, although that host may be a voter (rule X8).</summary>
[OnEachStore]
internal sealed class ShapeHostTests
{
    [Test]
    [Needs(Need.Memory)]
    public async Task An_unreadable_shape_stops_no_host_because_its_repair_needs_a_quorum()
    {
        await using SuiteStore test = new();
        byte[] broken = [1];
        await test.Store.TransactAsync(StoredShape.Replace(new("m"), old: default, broken));
        using IHost host = await StartAsync<Account>(services => services.UseSuiteStore(test.StartProcess()));
        LoomMap<int, Account> map = host.Services.GetRequiredService<LoomMap<int, Account>>();
        await Assert.ThatAsync(
            () => map.PutAsync(1, new()),
            Throws.InstanceOf<LoomException>().With.Message.Contains("drop-shape")
        );

        await test.Store.TransactAsync(StoredShape.Replace(new("m"), broken, next: default));
        await map.PutAsync(1, new());
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_renamed_property_stops_the_start_of_a_host()
    {
        await using LoomTestStore test = new();
        await test.Store.Map<int, Account>("m").PutAsync(1, new());

        await Assert.ThatAsync(
            () => StartAsync<Renamed>(services => services.UseLoomTestStore(test)),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch)
        );

        using IHost host = await StartAsync<RenamedFixed>(services => services.UseLoomTestStore(test));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_host_that_can_only_read_starts_with_a_warning()
    {
        await using SuiteStore test = new();
        await test.Store.Map<int, Of<Stage>>("m").PutAsync(1, new(Stage.Paid));
        using WarningLines warnings = new();
        using IHost host = await StartAsync<Of<string>>(
            services => services.UseSuiteStore(test.StartProcess()),
            warnings
        );
        await Wait.UntilAsync(() => warnings.Text.Contains("each put will fail", StringComparison.Ordinal));
        await host.StopAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_host_starts_without_a_quorum_and_stops_once_the_cluster_refuses_its_class()
    {
        await using LoomTestCluster cluster = new();
        await cluster[cluster.Leader!].Map<int, Account>("m").PutAsync(1, new());
        string follower = cluster.Datacenters.First(name => name != cluster.Leader);
        cluster.Cut(follower);
        using IHost host = await StartAsync<Renamed>(services =>
            services.UseLoomTestStore(cluster.StartProcess(follower))
        );
        CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        Assert.That(stopping.IsCancellationRequested, Is.False);

        cluster.Heal();
        await Wait.UntilAsync(() => stopping.IsCancellationRequested);
        await Assert.ThatAsync(
            () => host.StopAsync(),
            Throws.InstanceOf<LoomException>().With.Message.Contains("LOOM1101")
        );
    }

    private static async Task<IHost> StartAsync<T>(Action<IServiceCollection> useStore, ILoggerFactory? logs = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddSingleton(logs ?? NullLoggerFactory.Instance);
        builder.Services.AddLoom().AddMap<int, T>("m");
        useStore(builder.Services);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
