using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Tests.Records;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Shapes;

/// <summary>Goal: <c>CheckShapesAsync</c> fails where production would, and passes once its advice is followed.</summary>
[Needs(Need.OwnStore)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ReleaseCheckTests : IAsyncDisposable
{
    private readonly LoomTestStore production = new();
    private readonly string shapesFile = Path.GetTempFileName();

    public ValueTask DisposeAsync()
    {
        File.Delete(shapesFile);
        return production.DisposeAsync();
    }

    [SetUp]
    public async Task DeployAsync()
    {
        await new Orders(production.Store).PutAsync(1, new("ann", 12));
        await Map<Client>("clients").PutAsync(1, new("Ann", "Oslo"));
        await SaveAsync();
    }

    [Test]
    public async Task The_sample_passes_for_the_release_that_runs()
    {
        // sample: check-shapes
        await using LoomTestStore test = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLoom().AddMap<Orders>().Services.UseLoomTestStore(test); // with your application's maps
        using IHost host = builder.Build();
        ShapeReport report = await LoomTestStore.CheckShapesAsync(shapesFile, host.Services);
        // end

        Assert.That(report.NewIndexes.Concat(report.ChangedIndexes).Concat(report.NewMaps), Is.Empty);
        Assert.That(report.UncheckedMaps, Is.EqualTo(["clients"]));
    }

    [Test]
    public async Task All_refusals_and_all_builds_are_listed_at_once()
    {
        LoomMap<int, RenamedOrder> orders = Map<RenamedOrder>("orders");
        orders.AddIndex("customer", order => order.Customer.Trim());

        await Assert.ThatAsync(
            () => CheckAsync(orders, Map<NumberedClient>("clients")),
            Refusal("Total", "Name", "City", "orders/customer has changed")
        );
    }

    [Test]
    public async Task A_declared_rename_passes_and_only_a_new_or_changed_index_is_built()
    {
        LoomMap<int, DeclaredOrder> orders = Map<DeclaredOrder>("orders");
        orders.AddIndex("total", order => order.Sum);
        orders.AddIndex("customer", order => order.Customer, unique: true);
        orders.AddIndex("letters", order => order.Customer.Length);

        ShapeReport report = await CheckAsync(orders, Map<int>("counters"));

        Assert.That(report.NewIndexes, Is.EqualTo(["orders/letters"]));
        Assert.That(report.ChangedIndexes, Is.EqualTo(["orders/customer"]));
        Assert.That(report.NewMaps, Is.EqualTo(["counters"]));
    }

    [Test]
    public async Task Each_map_of_a_host_is_checked_also_in_a_keyed_store()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddKeyedLoom("shop").AddMap<Orders>().AddMap<int, NumberedClient>("clients");
        builder.Services.UseLoomTestStore(production, "shop");
        using IHost host = builder.Build();

        await Assert.ThatAsync(
            () => LoomTestStore.CheckShapesAsync(shapesFile, host.Services),
            Throws.InvalidOperationException.With.Message.Contains("StoreName")
        );
        await Assert.ThatAsync(
            () => LoomTestStore.CheckShapesAsync(shapesFile, host.Services, new() { StoreName = "shop" }),
            Refusal("'clients'")
        );
    }

    [Test]
    public async Task A_check_that_compares_nothing_fails()
    {
        await Assert.ThatAsync(() => CheckAsync(Map<Order>("typo")), Throws.InvalidOperationException);
        await Assert.ThatAsync(() => CheckAsync(), Throws.InvalidOperationException);
        foreach (
            string text in (string[])["", "{}", "[]", """{"orders":{}}""", """{"orders":{"Shape":1,"Indexes":{}}}"""]
        )
        {
            await File.WriteAllTextAsync(shapesFile, text);
            await Assert.ThatAsync(() => CheckAsync(Map<Order>("orders")), Throws.TypeOf<FormatException>());
        }

        File.Delete(shapesFile);
        await Assert.ThatAsync(() => CheckAsync(Map<Order>("orders")), Throws.TypeOf<FileNotFoundException>());
    }

    [Test]
    public async Task A_class_that_may_only_read_passes_once_the_test_says_so()
    {
        await Map<WithPhone>("clients").PutAsync(1, new("Ann", "Oslo", "112"));
        await SaveAsync();
        LoomMap<int, PhoneEntry> names = Map<PhoneEntry>("clients");
        await Assert.ThatAsync(() => CheckAsync(names), Refusal("City", "IsReadOnly"));

        await LoomTestStore.CheckShapesAsync(shapesFile, [names], new() { IsReadOnly = map => map == names });

        Assert.That((await names.GetAsync(1))?.Name, Is.EqualTo("Ann"));
    }

    [Test]
    public async Task Two_classes_of_one_release_must_also_fit_each_other()
    {
        await CheckAsync(Map<WithPhone>("clients"));
        await CheckAsync(Map<WithMail>("clients"));

        await Assert.ThatAsync(() => CheckAsync(Map<WithPhone>("clients"), Map<WithMail>("clients")), Refusal("Phone"));
    }

    [Test]
    public async Task An_index_on_a_member_that_only_the_upgrade_has_passes_once_the_records_are_updated()
    {
        LoomMap<int, OrderInCents> indexed = InCents();
        indexed.AddIndex("customer", order => order.Customer);
        LoomIndex byCents = indexed.AddIndex("cents", order => order.Cents);
        await Assert.ThatAsync(
            () => CheckAsync(indexed),
            Refusal("version 1 do not store Cents", "UpdateInStepsAsync", "\"orders/cents\"")
                .And.Message.Not.Contains("'customer'")
        );

        await CheckAsync(InCents());
        await InCents().UpdateInStepsAsync(old => old, LoomUpdate.Idempotent);
        await SaveAsync();
        await LoomTestStore.CheckShapesAsync(
            shapesFile,
            [indexed],
            new() { IndexesWithStoredValues = ["orders/cents"] }
        );
        await byCents.RebuildAsync();
        Assert.That(await indexed.Where(order => order.Cents == 1200).KeysByIndexAsync("cents"), Is.EqualTo([1]));

        await SaveAsync();
        await CheckAsync(indexed);

        LoomMap<int, OrderInCents> InCents()
        {
            LoomMap<int, OrderInCents> map = Map<OrderInCents>("orders");
            map.SetVersion(2);
            map.ReadVersion(1, LoomSerializer.Json<Order>(), old => new(old.Customer, 100L * old.Total));
            return map;
        }
    }

    [Test]
    public async Task An_index_on_a_member_whose_type_an_upgrade_changes_is_refused()
    {
        LoomMap<int, NumberedClient> map = Map<NumberedClient>("clients");
        map.SetVersion(2);
        map.ReadVersion(1, LoomSerializer.Json<Client>(), old => new(old.Name.Length, old.City.Length));
        map.AddIndex("city", client => client.City);

        await Assert.ThatAsync(() => CheckAsync(map), Refusal("version 1 store City as String"));
    }

    [Test]
    public async Task An_index_on_a_new_member_needs_a_constant_default()
    {
        LoomMap<int, WithToken> tokens = Map<WithToken>("clients");
        tokens.AddIndex("token", client => client.Token);
        LoomMap<int, WithPhone> phones = Map<WithPhone>("clients");
        phones.AddIndex("phone", client => client.Phone);

        await Assert.ThatAsync(() => CheckAsync(tokens), Refusal("because records may lack Token"));
        Assert.That((await CheckAsync(phones)).NewIndexes, Is.EqualTo(["clients/phone"]));
    }

    private static Constraint Refusal(params string[] parts) =>
        parts.Aggregate<string, Constraint>(ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch), (all, part) =>
            all.And.Message.Contains(part)
        );

    private LoomMap<int, T> Map<T>(string name) => new(production.Store, name);

    private Task<ShapeReport> CheckAsync(params ILoomMap[] maps) => LoomTestStore.CheckShapesAsync(shapesFile, maps);

    private Task SaveAsync() =>
        File.WriteAllBytesAsync(
            shapesFile,
            ShapeFile.Write(
                production.Store.Range(StoredShape.Query(KeyRange.All)).KeyValues,
                production.Store.Range(StoredIndex.Query(KeyRange.All)).KeyValues
            )
        );

    internal sealed class Orders : LoomMap<int, Order>
    {
        public Orders(ILoomStore store)
            : base(store, "orders")
        {
            AddIndex("customer", order => order.Customer);
            AddIndex("total", order => order.Total);
        }
    }

    internal sealed record Order(string Customer, int Total);

    internal sealed record RenamedOrder(string Customer, int Sum);

    internal sealed record DeclaredOrder(string Customer, [property: JsonPropertyName("Total")] int Sum);

    internal sealed record OrderInCents(string Customer, long Cents);

    internal sealed record Client(string Name, string City);

    internal sealed record NumberedClient(int Name, long City);

    internal sealed record PhoneEntry(string Name, string Phone = "");

    internal sealed record WithPhone(string Name, string City, string Phone = "");

    internal sealed class WithToken
    {
        public string Name { get; set; } = "";

        public string City { get; set; } = "";

        public Guid Token { get; set; } = Guid.NewGuid();
    }

    internal sealed record WithMail(string Name, string City, string Mail = "");
}
