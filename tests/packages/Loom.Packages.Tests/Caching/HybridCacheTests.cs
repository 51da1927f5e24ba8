using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using NUnit.Framework;

namespace Loom.Packages.Tests.Caching;

/// <summary>Goal: what one server's HybridCache changes reaches the memory of all. Method: Microsoft's HybridCache on three servers.</summary>
internal sealed class HybridCacheTests
{
    // Longer than any test: nothing here ends by time.
    private static readonly HybridCacheEntryOptions Day = new()
    {
        Expiration = TimeSpan.FromDays(1),
        LocalCacheExpiration = TimeSpan.FromDays(1),
    };
    private static readonly HybridCacheEntryOptions Look = new()
    {
        LocalCacheExpiration = TimeSpan.FromDays(1),
        Flags = HybridCacheEntryFlags.DisableUnderlyingData,
    };

    [Test]
    public async Task Removal_by_tag_by_key_and_a_new_value_reach_every_server()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(3, (loom, _) =>
            loom.AddDistributedCache().Services.AddHybridCache()
        );
        await AllFollowAsync(fleet, 3);
        HybridCache first = fleet.Get<HybridCache>(0);
        foreach (string key in (string[])["apple", "bread", "salt", "milk"])
        {
            await first.SetAsync(key, "old", Day, [key == "apple" ? "fruit" : "other"]);
            for (int server = 0; server < 3; server++)
            {
                Assert.That(await LookAsync(fleet, server, key), Is.EqualTo("old"));
            }
        }

        ILoomReplica store = fleet.Get<ILoomReplica>(0);
        Revision before = await store.ReadBarrierAsync();
        await first.RemoveByTagAsync("fruit");
        await first.RemoveAsync("bread");
        await first.SetAsync("salt", "new", Day);

        for (int server = 0; server < 3; server++)
        {
            await Wait.UntilAsync(async () => await LookAsync(fleet, server, "apple") is null);
            await Wait.UntilAsync(async () => await LookAsync(fleet, server, "bread") is null);
            await Wait.UntilAsync(async () => await LookAsync(fleet, server, "salt") == "new");
            Assert.That(await LookAsync(fleet, server, "milk"), Is.EqualTo("old"));
        }

        Assert.That(
            (await store.ReadBarrierAsync()).Number - before.Number,
            Is.EqualTo(3),
            "the other servers write nothing"
        );
        await fleet.Get<HybridCache>(2).RemoveByTagAsync("*");
        await Wait.UntilAsync(async () => await LookAsync(fleet, 0, "milk") is null);
    }

    [Test]
    public async Task Removal_by_tag_reaches_a_server_whose_clock_is_behind()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(2, (loom, server) =>
        {
            loom.Services.AddSingleton<TimeProvider>(new ShiftedClock(TimeSpan.FromSeconds(-2 * server)))
                .AddHybridCache();
            loom.AddDistributedCache();
        });
        await AllFollowAsync(fleet, 2);
        await fleet.Get<HybridCache>(0).SetAsync("apple", "old", Day, ["fruit"]);
        Assert.That(await LookAsync(fleet, 1, "apple"), Is.EqualTo("old"));

        await fleet.Get<HybridCache>(0).RemoveByTagAsync("fruit");

        await Wait.UntilAsync(async () => await LookAsync(fleet, 1, "apple") is null);
    }

    [Test]
    public async Task A_keyed_HybridCache_is_told_and_one_on_another_cache_keeps_its_entries()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(2, (loom, _) =>
        {
            loom.AddDistributedCache().Services.AddKeyedHybridCache("near");
            loom.Services.AddKeyedSingleton<IDistributedCache, OtherCache>("other");
            loom.Services.AddHybridCache(options => options.DistributedCacheServiceKey = "other");
        });
        await AllFollowAsync(fleet, 2);
        HybridCache near = fleet[1].Services.GetRequiredKeyedService<HybridCache>("near");
        await near.SetAsync("apple", "old", Day);
        await fleet.Get<HybridCache>(1).SetAsync("apple", "elsewhere", Day);

        await fleet.Get<IDistributedCache>(0).RemoveAsync("apple");

        await Wait.UntilAsync(async () =>
            await near.GetOrCreateAsync("apple", _ => ValueTask.FromResult("made"), Look) is null
        );
        Assert.That(await LookAsync(fleet, 1, "apple"), Is.EqualTo("elsewhere"));
    }

    [Test]
    public async Task What_a_server_remembered_while_it_could_not_watch_is_dropped()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(
            1,
            (loom, _) => loom.AddDistributedCache().Services.AddHybridCache(),
            // The store is not open yet, so the entry stays in memory only.
            server => server.Services.GetRequiredService<HybridCache>().SetAsync("apple", "old", Day).AsTask().Wait()
        );

        await Wait.UntilAsync(async () => await LookAsync(fleet, 0, "apple") is null);
    }

    [Test]
    public async Task A_transaction_can_use_the_cache_which_keeps_no_uncommitted_value()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(1, (loom, _) =>
            loom.AddDistributedCache().Services.AddHybridCache()
        );
        await AllFollowAsync(fleet, 1);
        ILoomReplica store = fleet.Get<ILoomReplica>();
        HybridCache cache = fleet.Get<HybridCache>(0);
        await store.PutAsync("rate", "5");

        await store.CommitAsync(async t => t.Put("copy", await CachedAsync("rate")));
        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async t =>
                {
                    t.Put("price", "never committed");
                    await CachedAsync("price");
                    throw new FormatException();
                }),
            Throws.TypeOf<FormatException>()
        );

        Assert.That(await store.GetAsync<string>("copy"), Is.EqualTo("5"));
        await Wait.UntilAsync(async () => await fleet.Get<IDistributedCache>(0).GetAsync("rate") is not null);
        await Wait.UntilAsync(async () => await LookAsync(fleet, 0, "price") is null);

        ValueTask<string?> CachedAsync(string key) =>
            cache.GetOrCreateAsync(key, ct => store.GetAsync<string>(key, ct), Day);
    }

    [Test]
    public async Task Servers_use_the_same_lease_for_the_same_end()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(2, (loom, _) =>
            loom.AddDistributedCache()
        );
        DistributedCacheEntryOptions options = new() { AbsoluteExpiration = DateTimeOffset.UtcNow.AddHours(3) };

        await fleet.Get<IDistributedCache>(0).SetStringAsync("a", "1", options);
        await fleet.Get<IDistributedCache>(1).SetStringAsync("b", "2", options);

        Assert.That((await fleet.Get<ILoomReplica>().Leases.ListAsync()).Ids, Has.Count.EqualTo(1));
        Assert.That(await fleet.Get<IDistributedCache>(0).GetStringAsync("b"), Is.EqualTo("2"));
    }

    /// <summary>A server that starts before its cluster has formed begins to watch a little later.</summary>
    private static Task AllFollowAsync(InProcessCluster<WebApplication> fleet, int count) =>
        Wait.UntilAsync(() =>
            Enumerable.Range(0, count).All(server => fleet.Get<ILoomReplica>(server).Status.WatchCount == 1)
        );

    private static async Task<string?> LookAsync(InProcessCluster<WebApplication> fleet, int server, string key) =>
        await fleet
            .Get<HybridCache>(server)
            .GetOrCreateAsync<string>(
                key,
                _ => throw new InvalidOperationException("only looks"),
                Look,
                [key == "apple" ? "fruit" : "other"]
            );

    /// <summary>HybridCache ignores a distributed cache whose type is exactly the one in memory.</summary>
    private sealed class OtherCache() : MemoryDistributedCache(Options.Create(new MemoryDistributedCacheOptions()));

    private sealed class ShiftedClock(TimeSpan shift) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + shift;
    }
}
