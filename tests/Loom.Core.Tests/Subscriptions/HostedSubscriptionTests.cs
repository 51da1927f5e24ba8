using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Core.Tests.Subscriptions;

[OnEachStore]
internal sealed class HostedSubscriptionTests
{
    [Test]
    public async Task Each_batch_has_a_scope_of_its_own_and_another_host_continues_after_a_stop()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = store.Map<int, int>("m");
        Mirror<int> target = new();
        using IHost first = await StartAsync(map, target, loom => loom.AddSubscription<Scoped>());
        await target.EqualsAsync(map);
        using IHost second = await StartAsync(map, target, loom => loom.AddSubscription<Scoped>());
        for (int i = 0; i < 4; i++)
        {
            await (i == 2 ? first.StopAsync() : Task.CompletedTask);
            await map.PutAsync(i, i);
            await target.EqualsAsync(map);
        }

        await second.StopAsync();
        Assert.That((target.Copies.Length, target.Changes.Length), Is.EqualTo((1, 4)));
    }

    [Test]
    public async Task Two_classes_with_one_name_stop_the_host()
    {
        ILoomStore store = SuiteStore.Open();

        using IHost host = await StartAsync(store.Map<int, int>("m"), new(), loom =>
            loom.AddSubscription<Scoped>().AddSubscription<Mirror<int>.Subscription>()
        );

        IEnumerable<Task> services = host
            .Services.GetServices<IHostedService>()
            .OfType<BackgroundService>()
            .Select(one => one.ExecuteTask!);

        // Another service may end first, and without an error.
        await Wait.UntilAsync(() => services.Any(service => service.IsFaulted));
        Task ended = services.First(service => service.IsFaulted);
        await Assert.ThatAsync(
            () => ended,
            Throws.InvalidOperationException.With.Message.Contains("a name of its own")
        );
        await host.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Without_a_host_it_ends_when_its_store_is_closed()
    {
        LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, int> map = store.Map<int, int>("m");
        Mirror<int> target = new();
        Task running = new Mirror<int>.Subscription(map, target).RunAsync(
            Mirror<int>.Options(),
            CancellationToken.None
        );
        await target.EqualsAsync(map);

        await store.DisposeAsync();

        await Assert.ThatAsync(
            () => running.WaitAsync(Wait.Timeout),
            Throws.InstanceOf<LoomException>().Or.InstanceOf<ObjectDisposedException>()
        );
    }

    private static async Task<IHost> StartAsync(LoomMap<int, int> map, Mirror<int> target, Action<LoomBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(map).AddSingleton(target).AddScoped<UnitOfWork>();
        add(new LoomBuilder(builder.Services));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class UnitOfWork
    {
        public int Batches { get; set; }
    }

    private sealed class Scoped(LoomMap<int, int> map, Mirror<int> target, UnitOfWork work)
        : Mirror<int>.Subscription(map, target)
    {
        // A second batch in one scope is dropped, so the target never equals the map.
        public override Task HandleAsync(SubscriptionBatch<int, int> batch, CancellationToken cancellationToken) =>
            base.HandleAsync(++work.Batches == 1 ? batch : batch with { Changes = [] }, cancellationToken);
    }
}
