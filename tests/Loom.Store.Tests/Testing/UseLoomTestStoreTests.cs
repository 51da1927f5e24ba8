using Loom.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Store.Tests.Testing;

/// <summary>Goal: an application that calls AddLoom runs unchanged on a store in memory.</summary>
internal sealed class UseLoomTestStoreTests
{
    private static readonly string Unused = Path.Combine(Path.GetTempPath(), $"loom-unused-{Guid.NewGuid():N}");

    [Test]
    public async Task A_host_has_the_clock_before_it_starts_and_leaves_the_data_when_it_stops()
    {
        await using LoomTestStore test = new();
        using IHost host = Application(services => services.UseLoomTestStore(test));
        ILoomReplica store = host.Services.GetRequiredService<ILoomReplica>();
        TimeProvider early = store.Time;

        await host.StartAsync();
        await store.WriteAsync("a", "1");
        Assert.That(early, Is.SameAs(store.Time));
        Assert.That(early.GetUtcNow(), Is.EqualTo(test.Time.GetUtcNow()));
        await host.StopAsync();

        Assert.That(test.Store.Read("a"), Is.EqualTo("1"));
        Assert.That(test.Store.Claims("boss"), Is.Zero);
        Assert.That(Directory.Exists(Unused), Is.False);
    }

    [Test]
    public async Task The_leader_service_of_a_datacenter_that_is_cut_off_moves_to_another_host()
    {
        await using LoomTestCluster cluster = new();
        using IHost east = Application(services => services.UseLoomTestStore(cluster.StartProcess("east")));
        using IHost west = Application(services => services.UseLoomTestStore(cluster.StartProcess("west")));
        await east.StartAsync();
        await LeadsAsync(east);
        await west.StartAsync();
        Assert.That(await HealthAsync(east), Is.EqualTo(HealthStatus.Healthy));

        cluster.Cut("east");
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(15));

        await LeadsAsync(west);
        Assert.That(await HealthAsync(east), Is.EqualTo(HealthStatus.Unhealthy));
        Assert.That(await HealthAsync(west), Is.EqualTo(HealthStatus.Healthy));
        await Task.WhenAll(east.StopAsync(), west.StopAsync());
    }

    [Test]
    public async Task A_keyed_store_gets_its_own_test_store()
    {
        await using LoomTestStore plain = new();
        await using LoomTestStore orders = new(start: DateTimeOffset.UnixEpoch);
        using IHost host = Application(services =>
        {
            services.AddKeyedLoom("orders", options => options.DataDirectory = Unused);
            services.UseLoomTestStore(plain).UseLoomTestStore(orders, "orders");
        });
        ILoomReplica keyed = host.Services.GetRequiredKeyedService<ILoomReplica>("orders");
        Assert.That(keyed.Time.GetUtcNow(), Is.EqualTo(DateTimeOffset.UnixEpoch));

        await host.StartAsync();
        await keyed.WriteAsync("a", "1");
        await host.StopAsync();

        Assert.That((orders.Store.Read("a"), plain.Store.Read("a")), Is.EqualTo(("1", (string?)null)));
    }

    [Test]
    public async Task Before_AddLoom_and_for_an_unknown_name_it_says_what_to_do()
    {
        await using LoomTestStore test = new();
        ServiceCollection services = new();
        Assert.That(
            () => services.UseLoomTestStore(test),
            Throws.InvalidOperationException.With.Message.Contains("after AddLoom")
        );
        services.AddLoom();
        Assert.That(
            () => services.UseLoomTestStore(test, "orders"),
            Throws.InvalidOperationException.With.Message.Contains("'orders'")
        );
    }

    private static IHost Application(Action<IServiceCollection> forTest)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        builder.Services.AddLoom(options => options.DataDirectory = Unused).AddLeaderService<Boss>("boss");
        forTest(builder.Services);
        return builder.Build();
    }

    private static Task LeadsAsync(IHost host) =>
        host.Services.GetRequiredService<TaskCompletionSource>().Task.WaitAsync(Texts.Timeout);

    private static async Task<HealthStatus> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private sealed class Boss(TaskCompletionSource leads) : ILeaderService
    {
        public Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            leads.TrySetResult();
            return Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }
}
