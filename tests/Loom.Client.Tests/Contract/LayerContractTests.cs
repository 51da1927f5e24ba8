using System.Threading.Channels;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: what is built on the store works on each kind of store, also where each write is repeated.</summary>
/// <remarks>An attribute here hides those of the base class, so they are repeated.</remarks>
[OnEachStore(QuickOnClient = true, WithLosses = true)]
internal sealed class LayerContractTests : ContractFixture
{
    [Test]
    public async Task Concurrent_updates_of_a_record_lose_nothing()
    {
        await Store.PutAsync(Prefix + "order", new Order("ann", 0), TimeSpan.FromHours(1));

        await Task.WhenAll(
            Enumerable
                .Range(0, 5)
                .Select(async _ =>
                {
                    await Store.UpdateAsync<Order>(Prefix + "order", old => old! with { Total = old.Total + 1 });
                    await Store.IncrementAsync(Prefix + "visits", 2);
                })
        );

        Assert.That(await Store.GetAsync<Order>(Prefix + "order"), Is.EqualTo(new Order("ann", 5)));
        Assert.That(await Store.GetAsync<long>(Prefix + "visits"), Is.EqualTo(10));
        Assert.That((await Store.GetAsync(Key("order")))!.Lease, Is.Not.EqualTo(LeaseId.None));
        long first = await Store.NextIdAsync(Prefix + "ids");
        Assert.That(await Store.NextIdAsync(Prefix + "ids"), Is.GreaterThan(first));
    }

    [Test]
    public async Task A_subscription_copies_follows_and_continues_after_a_stop()
    {
        LoomMap<int, int> map = Store.Map<int, int>(Prefix + "m");
        Mirror<int> target = new();
        await map.PutAsync(1, 1);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
            await map.PutAsync(2, 2);
            await target.EqualsAsync(map);
        }

        await map.DeleteAsync(1);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
        }

        Assert.That(target.Changes.Select(change => change.Key), Is.EqualTo([2, 1]));
        Assert.That(target.Copies, Has.Length.EqualTo(1));
        Assert.That(await map.DeleteSubscriptionAsync("mirror"));
    }

    [Test]
    public async Task A_watch_with_bookmarks_says_at_once_that_a_quiet_range_has_not_changed()
    {
        Revision from = await Store.PutAsync(Prefix + "other", 1);
        Revision last = await Store.PutAsync(Prefix + "other", 2);
        WatchQuery quiet = new(KeyRange.Single(Key("quiet"))) { From = from, IncludeBookmarks = true };

        WatchBatch mark = await Store.WatchAsync(quiet).FirstAsync().AsTask().WaitAsync(Wait.Timeout);

        Assert.That(mark.IsProgress && mark.Revision >= last, mark.ToString());
    }

    [Test]
    public async Task The_lease_of_a_time_to_live_ends_with_its_last_key()
    {
        await Store.PutAsync(Prefix + "session", 1, TimeSpan.FromHours(7));
        LeaseId lease = (await Store.GetAsync(Key("session")))!.Lease;

        await Store.DeleteAsync(Prefix + "session");

        Assert.That((await Store.Leases.GetAsync(lease)).Exists, Is.False);
        await Store.PutAsync(Prefix + "session", 2, TimeSpan.FromHours(7));
        await Store.DeleteAsync(Prefix + "session");
    }

    [Test]
    public async Task Callers_of_a_hot_key_each_get_their_own_sum()
    {
        Task<long>[] Add() => [.. Enumerable.Range(0, 30).Select(_ => Store.IncrementAsync(Prefix + "n", 1))];
        Task<long>[] early = Add();
        await Task.WhenAll(early);
        await Store.PutAsync(Prefix + "n", 1000);
        Task<long>[] late = Add();
        Task<long>[] updates =
        [
            .. Enumerable.Range(0, 30).Select(_ => Store.UpdateAsync<long>(Prefix + "u", old => old + 1)),
        ];

        Assert.That(await Task.WhenAll(early), Is.EquivalentTo(Enumerable.Range(1, 30)));
        Assert.That(await Task.WhenAll(late), Is.EquivalentTo(Enumerable.Range(1001, 30)));
        Assert.That(await Task.WhenAll(updates), Is.EqualTo(Enumerable.Range(1, 30)));
        await Store.PutAsync(Prefix + "text", "a");
        await RefusedAsync(LoomErrorCode.UnreadableRecord, async () => await Store.IncrementAsync(Prefix + "text", 1));
        Assert.That(
            async () => await Store.IncrementAsync(Prefix + "n", long.MaxValue),
            Throws.TypeOf<OverflowException>()
        );
    }

    [Test]
    public async Task A_map_keeps_its_indexes_and_is_queried_and_watched()
    {
        LoomMap<long, Order> orders = new(Store, Prefix + "orders");
        orders.AddIndex("customer", order => order.Customer, unique: true);
        Revision first = await orders.PutAsync(1, new Order("ann", 3));
        await orders.PutAsync(2, new Order("bob", 4));

        await RefusedAsync(LoomErrorCode.UniqueViolation, async () => await orders.PutAsync(3, new Order("ann", 5)));
        await orders.UpdateAsync(1, old => old! with { Customer = "cay" });

        Assert.That(await orders.PutIfUnchangedAsync(1, new Order("dan", 0), first), Is.Null);
        Assert.That(await orders.Where(order => order.Customer == "ann").KeysThroughAsync("customer"), Is.Empty);
        Assert.That(await orders.Where(order => order.Customer == "cay").KeysThroughAsync("customer"), Is.EqualTo([1]));
        Assert.That(await orders.SumAsync(order => order.Total), Is.EqualTo(7));
        Assert.That(await orders.GetAsync(2), Is.EqualTo(new Order("bob", 4)));
        Assert.That(
            (await FirstAsync(orders.WatchAsync(first).SelectMany(one => one.Changes), 3)).Select(change =>
                change.Value!.Customer
            ),
            Is.EqualTo(["ann", "bob", "cay"])
        );
    }

    [Test]
    public async Task A_map_is_read_although_it_is_larger_than_one_step_of_a_scan()
    {
        LoomMap<int, byte[]> blobs = new(Store, Prefix + "blobs");
        await Task.WhenAll(Enumerable.Range(0, 13).Select(async i => await blobs.PutAsync(i, new byte[700_000])));

        Assert.That(
            await blobs.Select(blob => blob.Length).ToListAsync(),
            Has.Count.EqualTo(13).And.All.EqualTo(700_000)
        );
    }

    [Test]
    public async Task A_commit_runs_again_when_a_key_that_it_has_read_changes()
    {
        await Store.PutAsync(Prefix + "stock", 1);
        TaskCompletionSource read = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task commit = Store.CommitAsync(async t =>
        {
            // A plain read is a part of the transaction too.
            int stock = await Store.GetAsync<int>(Prefix + "stock");
            read.TrySetResult();
            await changed.Task;
            t.Put(Prefix + "copy", stock);
        });

        await read.Task;
        await Store.PutAsync(Key("stock"), Bytes("2"));
        changed.SetResult();
        await commit;

        Assert.That(await ShowAllAsync(), Is.EqualTo("copy=2 stock=2"));
    }

    [Test]
    public async Task A_lock_has_one_holder_and_a_former_holder_cannot_write()
    {
        LoomLock door = new(Store, Prefix + "door", new LoomLockOptions { TimeToLive = TimeSpan.FromHours(1) });
        await using LockHandle first = await door.AcquireAsync();
        await first.Fenced.PutAsync(Prefix + "by", "first");
        Assert.That(await door.TryAcquireAsync(TimeSpan.Zero), Is.Null);
        Task<LockHandle> waiting = door.AcquireAsync();

        await Store.Leases.RevokeAsync(first.Lease);

        await using LockHandle second = await waiting.WaitAsync(Wait.Timeout);
        await Assert.ThatAsync(
            async () => await first.Fenced.PutAsync(Prefix + "by", "late"),
            Throws.InstanceOf<FenceLostException>()
        );
        await Wait.UntilAsync(() => first.LostToken.IsCancellationRequested);
        Assert.That(second.FencingToken, Is.GreaterThan(first.FencingToken));
        Assert.That(await Store.GetAsync<string>(Prefix + "by"), Is.EqualTo("first"));
    }

    [Test]
    public async Task Jobs_are_enqueued_with_a_write_and_each_is_completed_once()
    {
        JobQueue queue = new(Store, Prefix.TrimEnd('/'));
        await Store.CommitAsync(t =>
        {
            t.Put(Prefix + "sum", 0);
            t.Enqueue(queue, new Order("ann", 1), new JobOptions { Id = "1" });
        });
        Assert.That(await queue.TryEnqueueAsync(new Order("bob", 2), new JobOptions { Id = "2" }), Is.True);
        Assert.That(await queue.TryEnqueueAsync(new Order("bob", 4), new JobOptions { Id = "2" }), Is.False);

        using IHost host = await StartHostAsync(
            (loom, builder) =>
            {
                builder.Services.AddSingleton(Prefix);
                loom.AddJobHandler<Adder>(queue.Name);
            }
        );
        JobDetails?[] ended = await Task.WhenAll(queue.WaitForCompletionAsync("1"), queue.WaitForCompletionAsync("2"))
            .WaitAsync(Wait.Timeout);
        await host.StopAsync();

        Assert.That(ended.Select(job => job!.Info.State), Is.All.EqualTo(JobState.Done));
        Assert.That(await ShowAllAsync(), Is.EqualTo("sum=3"));
    }

    [Test]
    public async Task A_host_has_its_cache_its_configuration_and_its_leader_service()
    {
        await Store.PutAsync(Prefix + "config/Colour", "red");
        Channel<LockHandle> leads = Channel.CreateUnbounded<LockHandle>();
        Func<string?> colour = null!;
        using IHost host = await StartHostAsync(
            (loom, builder) =>
            {
                builder.Services.AddSingleton(leads.Writer);
                loom.AddDistributedCache(Prefix + "cache/")
                    .AddConfiguration(builder.Configuration, Prefix + "config/")
                    .AddLeaderService<Leading>(Prefix + "lead");
                colour = () => builder.Configuration["Colour"];
            }
        );
        IDistributedCache cache = host.Services.GetRequiredService<IDistributedCache>();

        Assert.That(colour(), Is.EqualTo("red"));
        await Store.PutAsync(Prefix + "config/Colour", "blue");
        await Wait.UntilAsync(() => colour() == "blue");

        await cache.SetStringAsync(
            "k",
            "v",
            new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) }
        );
        Assert.That(await cache.GetStringAsync("k"), Is.EqualTo("v"));
        await cache.RemoveAsync("k");
        Assert.That(await cache.GetStringAsync("k"), Is.Null);

        Assert.That((await FirstAsync(leads.Reader.ReadAllAsync(), 1))[0].Name, Is.EqualTo(Prefix + "lead"));
        await host.StopAsync();
    }

    internal sealed record Order(string Customer, int Total);

    internal sealed class Adder(string prefix) : IJobHandler<Order>
    {
        public async Task RunAsync(Order payload, JobContext job, CancellationToken cancellationToken) =>
            await job.CompleteAsync(
                async t => await t.UpdateAsync<int>(prefix + "sum", sum => sum + payload.Total),
                cancellationToken
            );
    }

    internal sealed class Leading(ChannelWriter<LockHandle> leads) : ILeaderService
    {
        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            await leads.WriteAsync(lead, cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }
}
