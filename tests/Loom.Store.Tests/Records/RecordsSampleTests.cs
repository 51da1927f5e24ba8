using System.ComponentModel.DataAnnotations.Schema;
using System.Text.Json.Serialization;
using Loom.Jobs;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Records;

/// <summary>The samples of the pages on records, compiled and run. Each page must hold the very lines between the marks.</summary>
internal sealed partial class RecordsSampleTests
{
    [Test]
    public async Task The_samples_run()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(1));
        CancellationToken ct = limit.Token;

        // sample: values
        await store.PutAsync("stock/apple", new Item("apple", 10), ct);
        Item? apple = store.Get<Item>("stock/apple"); // this replica, now; null if the key is missing

        await store.UpdateAsync<Item>("stock/apple", old => old! with { Count = old.Count - 1 }, ct);
        long visits = await store.IncrementAsync("visits", 1, ct);
        long id = await store.NextIdAsync("ids/order", ct);
        await store.PutAsync("session/7", "ann", TimeSpan.FromMinutes(20), ct);
        // end

        Orders orders = new(store);

        // sample: map
        Revision at = await orders.InsertAsync(id, new Order("ann", 12.50m), ct);
        await orders.UpdateAsync(id, old => old! with { Invoice = "2026-001" }, ct);
        LoomRecord<long, Order>? billed = await orders.ByInvoice.EqualTo("2026-001").FirstOrDefaultAsync(ct);
        IReadOnlyDictionary<long, Order> some = await orders.GetManyAsync([id, 7, 8], ct);
        // end
        Assert.That(some.Keys, Is.EqualTo(new[] { id }));

        // sample: commit
        JobQueue shipping = new(store, "shipping");
        long next = await store.NextIdAsync("ids/order", ct);
        await store.CommitAsync(
            async t =>
            {
                Item? stock = await t.GetAsync<Item>("stock/apple");
                long open = await t.Query(orders.ByCustomer.EqualTo("ann")).CountAsync(ct);
                if (stock is not { Count: >= 2 } || open >= 5)
                {
                    throw new InvalidOperationException("The order cannot be taken.");
                }

                t.Put("stock/apple", stock with { Count = stock.Count - 2 });
                t.Put(orders, next, new Order("ann", 3m));
                shipping.Enqueue(t, "2 apples", new JobOptions { Kind = "ship", Id = $"order-{next}" });
            },
            ct
        );
        // end

        // sample: query
        LoomPage<long, Order> page = await orders.GreaterThanOrEqualTo(1).ToPageAsync(limit: 1, cursor: null, ct);
        LoomPage<long, Order> second = await orders.GreaterThanOrEqualTo(1).ToPageAsync(limit: 1, page.NextCursor, ct);

        LoomQuery<long, Order> ofAnn = orders.ByCustomer.EqualTo("ann").AtRevision(await store.ReadBarrierAsync(ct));
        long count = await ofAnn.CountAsync(ct); // all three at the same revision
        decimal sum = await ofAnn.SumAsync(order => order.Total, ct);
        decimal? largest = await ofAnn.MaxAsync(order => order.Total, ct);
        // end

        // sample: watch
        await foreach (LoomChange<long, Order> change in orders.WatchAsync(from: at, ct))
        {
            Console.WriteLine($"{change.Kind} {change.Key}: {change.Previous?.Value} -> {change.Value}");
            break; // or cancel the token
        }
        // end

        // sample: fence
        await using LockHandle hold = await new LoomLock(store, "billing").AcquireAsync(ct);
        await hold.Fenced.IncrementAsync("invoices", 1, ct);
        await orders.WithFence(hold.Fenced).UpdateAsync(next, old => old! with { Invoice = "2026-002" }, ct);
        // end

        // sample: serializers
        LoomMap<Guid, Item> native = new(store, "items", LoomSerializer.Json(AppJson.Default.Item));
        LoomMap<(string Shop, int Shelf), Item> packed = new(store, "shelves", LoomSerializer.MessagePack<Item>());
        // end

        await new LoomMap<string, Item>(store, "pantry").PutAsync("eggs", new Item("eggs", 2), ct);

        // sample: version
        LoomMap<string, Item> pantry = new(store, "pantry");
        ILoomSerializer<Item> first = LoomSerializer.Json<Item>();
        pantry.SetVersion(2, (version, bytes) => FromDozens(first.Deserialize(bytes)));
        pantry.KeepWritingVersion(1, first, item => item with { Count = item.Count / 12 }); // only in stage 1

        static Item FromDozens(Item old) => old with { Count = 12 * old.Count }; // version 1 counted dozens
        // end

        Assert.That(pantry.Get("eggs")!.Count, Is.EqualTo(24));
        Assert.That((apple!.Count, store.Get<Item>("stock/apple")!.Count, visits), Is.EqualTo((10, 7, 1)));
        Assert.That(await shipping.GetAsync($"order-{next}", ct), Is.Not.Null);
        Assert.That((billed!.Key, second.Items[0].Key), Is.EqualTo((id, next)));
        Assert.That((count, sum, largest), Is.EqualTo((2, 15.50m, 12.50m)));
    }

    [Test]
    public async Task The_entity_is_stored_as_the_page_says()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Basket basket = new("ann");
        basket.Add(new("apple", 2));
        await store.PutAsync("basket", basket);
        string page = await File.ReadAllTextAsync(Path.Combine(TestRun.Repository, "docs/embed/records.md"));
        Assert.That(page, Does.Contain($"`{store.Get<string>("basket")}`"));
    }

    [Test]
    public async Task A_coupon_is_redeemed_once()
    {
        await using LoomStore store = Loom.TestSupport.ImmediateNode.OpenStore();
        await store.PutAsync("coupon/7", 100);

        Assert.That(await Task.WhenAll(RedeemAsync(), RedeemAsync()), Is.EquivalentTo([true, false]));
        Assert.That(await store.GetAsync<int>("gift/ann"), Is.EqualTo(100));

        async Task<bool> RedeemAsync()
        {
            // sample: result
            bool isRedeemed = await store.CommitAsync(async t =>
            {
                if (await t.GetAsync<int?>("coupon/7") is not { } amount)
                {
                    return false;
                }

                t.Delete("coupon/7");
                t.Put("gift/ann", amount, TimeSpan.FromDays(30));
                return true;
            });
            // end
            return isRedeemed;
        }
    }

    // sample: types
    public sealed record Item(string Name, int Count);

    public sealed record Order(string Customer, decimal Total, string? Invoice = null);

    // end

    // sample: entity
    public sealed class Basket
    {
        private readonly List<Item> _items = [];
        private readonly List<object> _events = [];

        public Basket(string owner) => Owner = owner.ToUpperInvariant();

        private Basket() { }

        public string? Owner { get; private set; }

        public IReadOnlyCollection<Item> Items => _items;

        [NotMapped]
        public IReadOnlyCollection<object> Events => _events;

        public void Add(Item item)
        {
            _items.Add(item);
            _events.Add(item);
        }
    }

    // end

    // sample: declare
    public sealed class Orders : LoomMap<long, Order>
    {
        public Orders(ILoomStore store)
            : base(store, "orders")
        {
            ByCustomer = AddIndex("customer", order => order.Customer);
            ByInvoice = AddIndex("invoice", order => order.Invoice, unique: true);
        }

        public LoomIndex<string, long, Order> ByCustomer { get; }

        public LoomIndex<string, long, Order> ByInvoice { get; }
    }

    // end

    // sample: context
    [JsonSerializable(typeof(Item))]
    internal sealed partial class AppJson : JsonSerializerContext;
    // end
}
