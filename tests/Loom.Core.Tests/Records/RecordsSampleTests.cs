using System.ComponentModel.DataAnnotations.Schema;
using System.Text.Json.Serialization;
using Loom.Jobs;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>The samples of the pages on records, compiled and run. Each page must hold the very lines between the marks.</summary>
[OnEachStore(QuickOnClient = true)]
internal sealed partial class RecordsSampleTests
{
    private const string RecordsPage = "docs/embed/records.md";

    private const string TransactionsPage = "docs/embed/transactions.md";

    private static readonly SampleConsole Console = new();

    [Test]
    public async Task A_map_is_written_read_and_watched()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: records-first
        // using Loom;
        LoomMap<long, Order> orders = store.Map<long, Order>("orders");

        long id = await store.NextIdAsync("order");
        Revision inserted = await orders.InsertAsync(id, new Order("ann", 12m));
        await orders.UpdateAsync(id, old => old! with { Invoice = "2026-001" });

        Order? order = await orders.GetAsync(id);
        Console.WriteLine($"{id}: {order}");
        // end
        Console.AssertPageShows(RecordsPage, "records-first");

        // sample: records-watch
        await foreach (LoomChangeSet<long, Order> transaction in orders.WatchAsync(from: inserted.Next))
        {
            foreach (LoomChange<long, Order> change in transaction.Changes)
            {
                Console.WriteLine($"{change.Kind} of order {change.Key}");
                Console.WriteLine($"before: {change.Previous?.Value}");
                Console.WriteLine($"after: {change.Value}");
            }

            break; // without this, the loop waits for further transactions
        }
        // end
        Console.AssertPageShows(RecordsPage, "records-watch");

        // sample: records-values
        await store.PutAsync("stock/apple", new Item("apple", 10));
        await store.UpdateAsync<Item>("stock/apple", old => old! with { Count = old.Count - 1 });

        Console.WriteLine(await store.GetAsync<Item>("stock/apple"));
        Console.WriteLine(await store.GetAsync<string>("stock/apple")); // what is stored
        // end
        Console.AssertPageShows(RecordsPage, "records-values");

        // sample: records-counters
        await store.IncrementAsync("visits");
        long visits = await store.IncrementAsync("visits", 5);
        long first = await store.NextIdAsync("customer");
        long second = await store.NextIdAsync("customer");
        Console.WriteLine($"visits: {visits}, ids: {first} and {second}");
        // end
        Console.AssertPageShows(RecordsPage, "records-counters");

        // sample: serializers
        LoomMap<Guid, Item> native = new(store, "items", LoomSerializer.Json(AppJson.Default.Item));
        LoomMap<(string Shop, int Shelf), Item> packed = new(store, "shelves", LoomSerializer.MessagePack<Item>());
        // end
    }

    [Test]
    public async Task An_order_with_a_sold_out_line_reserves_nothing()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("stock/apple", 5);

        // sample: rollback
        bool isReserved = await store.CommitAsync(async t =>
        {
            foreach (string fruit in (string[])["apple", "pear"])
            {
                int left = await t.GetAsync<int>($"stock/{fruit}");
                if (left == 0)
                {
                    t.Rollback(); // the apple stays in stock
                    return false;
                }

                t.Put($"stock/{fruit}", left - 1);
            }

            return true;
        });
        // end
        Assert.That((isReserved, await store.GetAsync<int>("stock/apple")), Is.EqualTo((false, 5)));
    }

    [Test]
    public async Task Only_one_of_two_transfers_gets_the_money()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: transfer
        // using Loom;
        await store.PutAsync("balance/ann", 100);

        bool[] results = await Task.WhenAll(TransferAsync(80), TransferAsync(80));

        Console.WriteLine($"transfers made: {results.Count(isMade => isMade)}");
        Console.WriteLine($"ann: {await store.GetAsync<int>("balance/ann")}");
        Console.WriteLine($"bob: {await store.GetAsync<int>("balance/bob")}");

        Task<bool> TransferAsync(int amount) =>
            store.CommitAsync(async t =>
            {
                int ann = await t.GetAsync<int>("balance/ann");
                int bob = await t.GetAsync<int>("balance/bob"); // 0 if the key is missing
                if (ann < amount)
                {
                    return false;
                }

                t.Put("balance/ann", ann - amount);
                t.Put("balance/bob", bob + amount);
                return true;
            });
        // end
        Console.AssertPageShows(TransactionsPage, "transfer");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_transaction_with_an_id_is_safe_to_repeat()
    {
        await using LoomTestCluster cluster = new();

        // This grants the lease of the markers, so that the cut below hits a commit.
        await DepositAsync(cluster["south"], Guid.NewGuid(), 1);

        Guid retried = Guid.NewGuid();
        cluster.CutDuringNextWrite("south");
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => DepositAsync(cluster["south"], retried, 10));
        Assert.That(await cluster["west"].GetAsync<int>("balance/ann"), Is.EqualTo(11));
        cluster.Heal();
        await DepositAsync(cluster["south"], retried, 10);

        Guid overlapping = Guid.NewGuid();
        string[] callers = ["east", "east", "west", "south"];
        await Task.WhenAll(callers.Select(name => DepositAsync(cluster[name], overlapping, 100)));

        Assert.That(await cluster["west"].GetAsync<int>("balance/ann"), Is.EqualTo(111));

        // sample: idempotent
        static Task DepositAsync(ILoomStore store, Guid requestId, int amount) =>
            store.CommitAsync(async t =>
            {
                string marker = $"deposits/{requestId}";
                if (await t.GetAsync<bool>(marker))
                {
                    return; // an earlier attempt was applied
                }

                int balance = await t.GetAsync<int>("balance/ann");
                t.Put("balance/ann", balance + amount);
                t.Put(marker, true, TimeSpan.FromDays(7));
            });
        // end
    }

    [Test]
    public async Task An_order_and_its_job_are_one_transaction_and_a_stale_edit_is_refused()
    {
        ILoomStore store = SuiteStore.Open();
        Orders orders = new(store);
        await store.PutAsync("stock/apple", new Item("apple", 10));

        // sample: commit
        // using Loom.Jobs;
        JobQueue shipping = new(store, "shipping");
        long id = await store.NextIdAsync("order");
        await store.CommitAsync(async t =>
        {
            Item? stock = await t.GetAsync<Item>("stock/apple");
            int open = await t.Query(orders).CountAsync(order => order.Customer == "ann");
            if (stock is null || stock.Count < 2 || open >= 5)
            {
                throw new InvalidOperationException("The order cannot be taken.");
            }

            t.Put("stock/apple", stock with { Count = stock.Count - 2 });
            t.Insert(orders, id, new Order("ann", 3m));
            t.Enqueue(shipping, "2 apples", new JobOptions { Kind = "ship", Id = $"order-{id}" });
        });
        // end
        Assert.That(store.Local().Get<Item>("stock/apple")!.Count, Is.EqualTo(8));
        Assert.That(await shipping.GetAsync($"order-{id}"), Is.Not.Null);

        // sample: etag
        LoomRecord<long, Order>? shown = await orders.GetRecordAsync(id);
        Revision etag = shown!.Revision; // two users open the same form, and both get this ETag

        Revision? first = await orders.PutIfUnchangedAsync(id, shown.Value with { Total = 4m }, etag);
        Revision? second = await orders.PutIfUnchangedAsync(id, shown.Value with { Total = 5m }, etag);
        Console.WriteLine($"first saved: {first is not null}, second saved: {second is not null}");
        // end
        Console.AssertPageShows(TransactionsPage, "etag");
    }

    [Test]
    public async Task An_old_server_keeps_a_new_property()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: two-versions
        LoomMap<int, OldCustomer> oldServer = store.Map<int, OldCustomer>("customers");
        LoomMap<int, NewCustomer> newServer = store.Map<int, NewCustomer>("customers");

        await oldServer.PutAsync(1, new OldCustomer("Ann"));
        Console.WriteLine($"an old record: {await newServer.GetAsync(1)}");

        await newServer.UpdateAsync(1, customer => customer! with { Language = "fr" });
        await oldServer.UpdateAsync(1, customer => customer! with { Name = "Anne" });
        Console.WriteLine($"after an old update: {await newServer.GetAsync(1)}");

        await oldServer.PutAsync(1, new OldCustomer("Anne"));
        Console.WriteLine($"after an old put: {await newServer.GetAsync(1)}");
        // end
        Console.AssertPageShows("docs/embed/changing-types.md", "two-versions");
    }

    [Test]
    public async Task An_old_server_reads_a_whole_price_and_fails_at_a_fraction()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, OldProduct> oldServer = store.Map<int, OldProduct>("products");
        await oldServer.PutAsync(1, new(3));
        await store.Map<int, NewProduct>("products").PutAsync(2, new(2.5m));
        await store.Map<int, NewProduct>("products").PutAsync(3, new(3m));

        Assert.That(await oldServer.GetAsync(3), Is.EqualTo(new OldProduct(3)));
        await Assert.ThatAsync(
            async () => await oldServer.GetAsync(2),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord)
        );
    }

    [Test]
    public async Task A_new_version_converts_old_records()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: version
        LoomMap<string, Item> oldPantry = new(store, "pantry"); // version 1 counts dozens
        await oldPantry.PutAsync("eggs", new Item("eggs", 2));

        LoomMap<string, Item> pantry = new(store, "pantry"); // version 2 counts pieces
        ILoomSerializer<Item> first = LoomSerializer.Json<Item>();
        pantry.SetVersion(2);
        pantry.ReadVersion(1, first, FromDozens);
        pantry.KeepWritingVersion(1, first, item => item with { Count = item.Count / 12 }); // only in stage 1

        Console.WriteLine($"a new server reads {await pantry.GetAsync("eggs")}");
        await pantry.PutAsync("eggs", new Item("eggs", 36));
        Console.WriteLine($"an old server reads {await oldPantry.GetAsync("eggs")}");

        static Item FromDozens(Item old) => old with { Count = 12 * old.Count };
        // end
        Console.AssertPageShows("docs/embed/changing-types.md", "version");
    }

    [Test]
    public async Task Keys_of_tuples_and_of_own_types()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: tuple-keys
        LoomMap<(long Article, int Number), string> comments = store.Map<(long, int), string>("comments");
        await comments.PutAsync((7, 10), "Me too");
        await comments.PutAsync((8, 1), "Thanks");
        await comments.PutAsync((7, 2), "I agree");

        await foreach (
            LoomRecord<(long, int), string> comment in comments.Where((key, _) => key.Article == 7).WithKeys()
        )
        {
            Console.WriteLine($"{comment.Key}: {comment.Value}");
        }
        // end
        Console.AssertPageShows("docs/embed/key-types.md", "tuple-keys");

        // sample: register-key
        LoomKeyTypes.Register<Sku, string>(sku => sku.Text, Sku.Parse);
        // end
        await store.Map<Sku, int>("skus").PutAsync(Sku.Parse("a-1"), 3);
        Assert.That(await store.Map<string, int>("skus").GetAsync("A-1"), Is.EqualTo(3));

        await store.Map<long, string>("names").PutAsync(7, "Ann");
        Assert.That(await store.Map<CustomerId, string>("names").GetAsync(new CustomerId(7)), Is.EqualTo("Ann"));
        Assert.That(await store.Map<OrderId, string>("notes").GetAsync(new OrderId(Guid.Empty)), Is.Null);
    }

    [Test]
    public async Task The_entity_is_stored_as_the_page_says()
    {
        ILoomStore store = SuiteStore.Open();
        Basket basket = new("ann");
        basket.Add(new("apple", 2));
        await store.PutAsync("basket", basket);
        string page = await File.ReadAllTextAsync(Path.Combine(TestRun.Repository, RecordsPage));
        Assert.That(page, Does.Contain($"`{store.Local().Get<string>("basket")}`"));
    }

    [Test]
    public async Task A_coupon_is_redeemed_once()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("coupon/7", 100);

        Assert.That(await Task.WhenAll(RedeemAsync(), RedeemAsync()), Is.EquivalentTo([true, false]));
        Assert.That(await store.GetAsync<int>("gift/ann"), Is.EqualTo(100));

        async Task<bool> RedeemAsync()
        {
            // sample: result
            bool isRedeemed = await store.CommitAsync(async t =>
            {
                int? amount = await t.GetAsync<int?>("coupon/7");
                if (amount is null)
                {
                    return false;
                }

                t.Delete("coupon/7");
                t.Put("gift/ann", amount.Value, TimeSpan.FromDays(30));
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

    // sample: former-type
    public sealed record OldProduct(int Price);

    public sealed record NewProduct([property: LoomFormerType(typeof(int))] decimal Price);

    // end

    // sample: two-types
    public sealed record OldCustomer(string Name);

    public sealed record NewCustomer(string Name, string Language = "en");

    // end

    // sample: id-types
    public readonly record struct OrderId(Guid Value);

    public sealed record CustomerId(long Value);

    // end

    // sample: sku
    public sealed record Sku
    {
        private Sku(string text) => Text = text;

        public string Text { get; }

        public static Sku Parse(string text) => new(text.ToUpperInvariant());
    }

    // end

    // sample: embedded
    public sealed record InvoiceLine(int Id, string Product, decimal Price);

    public sealed record Invoice(long Id, [property: LoomEmbedded] List<InvoiceLine> Lines);

    // end

    [Test]
    public async Task An_invoice_holds_its_lines()
    {
        LoomMap<long, Invoice> invoices = new(SuiteStore.Open(), "invoices");
        await invoices.PutAsync(1, new(1, [new(1, "tea", 2m)]));
        Assert.That((await invoices.GetAsync(1))!.Lines, Has.Count.EqualTo(1));
    }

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
            AddIndex("customer", order => order.Customer);
            AddIndex("invoice", order => order.Invoice, unique: true);
        }
    }

    // end

    // sample: context
    [JsonSerializable(typeof(Item))]
    internal sealed partial class AppJson : JsonSerializerContext;
    // end
}
