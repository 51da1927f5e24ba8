using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>An index reads the stored JSON. Where the application would read something else, it is told so.</summary>
[OnEachStore]
internal sealed class IndexedTypeChangeTests
{
    internal enum OldState
    {
        Queued,
        Failed,
    }

    internal enum NewState
    {
        Queued,
        Sending,
        Failed,
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Old_and_new_servers_find_all_records_after_a_member_is_inserted_into_an_enum()
    {
        await using SuiteStore test = new();
        using IHost oldHost = await StartAsync<OldState>();
        Mails<OldState> old = oldHost.Services.GetRequiredService<Mails<OldState>>();
        await old.PutAsync(1, OldState.Failed);
        using IHost newHost = await StartAsync<NewState>();
        Mails<NewState> next = newHost.Services.GetRequiredService<Mails<NewState>>();
        await next.PutAsync(2, NewState.Failed);
        await old.PutAsync(3, OldState.Failed);
        await next.PutAsync(4, NewState.Sending);

        Assert.That(
            await next.Where(state => state == NewState.Failed).KeysOnceIndexedAsync("state"),
            Is.EqualTo([1, 2, 3])
        );
        Assert.That(await next.OrderBy(state => state).KeysAsync(), Is.EqualTo([4, 1, 2, 3]));
        await newHost.StopAsync();
        Assert.That(
            await old.Where(state => state == OldState.Failed).KeysByIndexAsync("state"),
            Is.EqualTo([1, 2, 3])
        );
        await oldHost.StopAsync();

        async Task<IHost> StartAsync<TState>()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );
            builder.Services.AddLoom().AddMap<Mails<TState>>().Services.UseSuiteStore(test.StartProcess());
            IHost host = builder.Build();
            await host.StartAsync();
            return host;
        }
    }

    [TestCase("Failed", "FAILED")]
    [TestCase("failed", "FAILED")]
    [TestCase("1", "1")]
    [TestCase("Sending", "SENDING")]
    public void A_name_that_the_enum_lacks_equals_no_member(string stored, string indexed)
    {
        IndexValues values = new Mails<OldState>(SuiteStore.Open())
            .Layout.Indexes.All[0]
            .Evaluate("", KeyText.Bytes($"\"{stored}\""));
        Assert.That(
            values.Values.Select(value => value.ToArray()),
            Is.EqualTo([TextOrder.Encode(KeyText.Bytes(indexed))])
        );
    }

    [Test]
    public async Task A_record_that_lacks_a_member_is_indexed_under_its_default()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Item>("m").PutAsync(1, new("eggs", 2));
        LoomMap<int, Grown> map = new(store, "m");
        LoomIndex index = map.AddIndex("all", x =>
            ValueTuple.Create(x.Size, x.IsActive, x.State, x.Note, x.Tags.Count, x.Price, x.Declared)
        );
        await index.RebuildAsync();

        Assert.That(
            await map.Where(x => x.Size == 3 && x.IsActive && x.State == NewState.Sending && x.Note == "")
                .Where(x => x.Tags.Count == 0 && x.Price == 0 && x.Declared == "en")
                .KeysByIndexAsync("all"),
            Is.EqualTo([1])
        );
        Assert.That(await map.GetAsync(1), Has.Property("Size").EqualTo(3).And.Property("Declared").EqualTo("en"));
    }

    [Test]
    public async Task An_upgrade_that_changes_an_indexed_value_is_noticed_and_the_advice_works([Values] bool unique)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> dozens = new(store, "m");
        dozens.AddIndex("count", item => item.Count, unique);
        await dozens.PutAsync(1, new("eggs", 2));
        LoomMap<int, Item> map = Pieces(store);
        LoomIndex byCount = map.AddIndex("count", item => item.Count, unique);

        LoomQuery<int, Item> twoDozen = map.Where(item => item.Count == 24);
        Assert.That(await twoDozen.KeysPassingOverAsync("count"), Is.EqualTo([1]));
        Assert.That(
            () => byCount.RebuildAsync(),
            Refused(LoomErrorCode.IndexNotBuilt)
                .And.Message.Contains("await map.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent)")
        );
        Assert.That(await twoDozen.KeysPassingOverAsync("count"), Is.EqualTo([1]));

        await map.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent);
        await byCount.RebuildAsync();
        Assert.That(await twoDozen.KeysByIndexAsync("count"), Is.EqualTo([1]));
    }

    [Test]
    public async Task An_index_that_the_older_version_cannot_have_is_added_as_the_error_advises()
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<int, Item>(store, "m").PutAsync(1, new("eggs", 2));
        LoomMap<int, Item> between = Pieces(store);
        between.KeepWritingVersion(1, LoomSerializer.Json<Item>(), item => item with { Count = item.Count / 12 });
        between.AddIndex("count", item => item.Count);
        Assert.That(
            () => between.UpdateAsync(1, old => old),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("await map.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent)")
        );

        await Pieces(store).UpdateInStepsAsync(record => record, LoomUpdate.Idempotent);
        LoomMap<int, Item> map = Pieces(store);
        await map.AddIndex("count", item => item.Count).RebuildAsync();
        Assert.That(await map.Where(item => item.Count == 24).KeysByIndexAsync("count"), Is.EqualTo([1]));
    }

    [Test]
    public async Task An_older_version_must_store_the_same_indexed_value()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> pieces = Pieces(store);
        pieces.KeepWritingVersion(1, LoomSerializer.Json<Item>(), item => item with { Count = item.Count / 12 });
        pieces.AddIndex("count", item => item.Count);
        Assert.That(
            () => pieces.PutAsync(1, new("eggs", 24)),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("[JsonPropertyName]")
        );

        LoomMap<int, Item> old = new(store, "names");
        old.AddIndex("name", item => item.Name);
        await old.PutAsync(1, new("eggs", 2));
        LoomMap<int, Titled> renamed = new(store, "names");
        renamed.SetVersion(2, (_, bytes) => LoomSerializer.Json<Titled>().Deserialize(bytes));
        renamed.KeepWritingVersion(1, LoomSerializer.Json<Item>(), item => new Item(item.Title, item.Count));
        renamed.AddIndex("name", item => item.Title);
        await renamed.PutAsync(2, new("eggs", 3));
        Assert.That(await renamed.Where(item => item.Title == "eggs").KeysByIndexAsync("name"), Is.EqualTo([1, 2]));
    }

    [Test]
    public async Task A_converter_or_a_getter_that_changes_the_value_refuses_the_put()
    {
        LoomMap<int, Converted> map = new(SuiteStore.Open(), "m");
        map.AddIndex("code", x => x.Code);
        map.AddIndex("email", x => x.Email);
        await map.PutAsync(1, new() { Code = "aba", Email = "ann" });

        Assert.That(
            () => map.PutAsync(2, new() { Code = "ab" }),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("converter")
        );
        Assert.That(
            () => map.PutAsync(2, new() { Email = " ann" }),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("getter of Email")
        );
        Assert.That(await map.CountAsync(), Is.EqualTo(1));
    }

    [Test]
    public async Task Neither_a_default_in_one_part_nor_the_case_of_a_name_lets_a_duplicate_in()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Grown> map = new(store, "m", LoomSerializer.Json<Grown>(JsonSerializerOptions.Web));
        map.AddIndex("both", x => x.Size, x => x.Name, unique: true);
        await map.PutAsync(1, new("eggs", 1));

        Assert.That(
            () => store.Map<int, Item>("m").PutAsync(2, new("eggs", 2)),
            Throws.TypeOf<UniqueViolationException>()
        );
    }

    [Test]
    public async Task An_override_or_a_wrong_declaration_hides_no_record_in_silence()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Animal> map = new(store, "m");
        map.AddIndex("kind", animal => animal.Kind);

        await map.PutAsync(1, new Animal());

        Assert.That(
            () => map.PutAsync(2, new Dog()),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("getter of Kind")
        );
        await store.CorrectAsync("m", 3, "{}");
        Assert.That((await map.GetAsync(3))!.Kind, Is.EqualTo("wrong"));
        Assert.That(await map.Where(animal => animal.Kind == "wrong").KeysPassingOverAsync("kind"), Is.EqualTo([3]));

        // A cast gives null for a record of another type.
        Assert.That(await map.Where(animal => ((Dog)animal).Kind == null).KeysAsync(), Is.EqualTo([1, 3]));
    }

    [Test]
    public async Task A_computed_property_that_throws_for_an_old_record_stops_no_index()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Item>("m").PutAsync(1, new("eggs", 0));
        LoomIndex byName = store.Map<int, Shared>("m").AddIndex("name", item => item.Name);

        Assert.That((await byName.RebuildAsync(), await byName.RebuildAsync()), Is.EqualTo((1, 0)));
    }

    private static LoomMap<int, Item> Pieces(ILoomStore store)
    {
        LoomMap<int, Item> map = new(store, "m");
        map.SetVersion(2, (_, bytes) =>
        {
            Item old = LoomSerializer.Json<Item>().Deserialize(bytes);
            return old with { Count = 12 * old.Count };
        });
        return map;
    }

    internal sealed class Mails<TState> : LoomMap<int, TState>
    {
        public Mails(ILoomStore store)
            : base(store, "mails") => AddIndex("state", state => state);
    }

    internal sealed record Titled([property: JsonPropertyName("Name")] string Title, int Count);

    internal sealed record Grown(string Name, int Count, int Size = 3)
    {
        private Grown()
            : this("", 0, 0) { }

        [DefaultValue(true)]
        public bool IsActive { get; init; } = true;

        [DefaultValue(NewState.Sending)]
        public NewState State { get; init; } = NewState.Sending;

        public string Note { get; init; } = "";

        public List<string> Tags { get; init; } = [];

        public decimal Price { get; init; }

        [DefaultValue("en")]
        public string Declared { get; init; } = "fr";
    }

    internal sealed class Converted
    {
        [JsonConverter(typeof(Backwards))]
        public string Code { get; set; } = "";

        public string Email
        {
            get => field.Trim();
            set;
        } = "";
    }

    internal sealed class Backwards : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            string.Concat(reader.GetString()!.Reverse());

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(string.Concat(value.Reverse()));
    }

    [JsonDerivedType(typeof(Dog), "dog")]
    internal class Animal
    {
        [DefaultValue("wrong")]
        public virtual string Kind { get; } = "any";
    }

    internal sealed class Dog : Animal
    {
        public override string Kind => "dog";
    }

    internal sealed record Shared(string Name, int Count)
    {
        [JsonInclude]
        public int Share => 100 / Count;
    }
}
