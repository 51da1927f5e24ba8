using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Tests.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Shapes;

/// <summary>
/// An old server keeps running while a newer release writes (rule X8). It has checked the shape before that release came, so only
/// the version key and the records themselves can tell it. It drops nothing, and never reads a wrong value.
/// </summary>
[OnEachStore]
internal sealed class TwoReleasesTests
{
    private static readonly Dictionary<string, Func<ILoomStore, LoomMap<int, Named>, Task>> Puts = new()
    {
        ["put"] = (_, map) => map.PutAsync(1, new("Anne")),
        ["put with a TTL"] = (_, map) => map.PutAsync(1, new("Anne"), TimeSpan.FromDays(1)),
        ["put in a transaction"] = (store, map) => store.CommitAsync(t => t.Put(map, 1, new("Anne"))),
        ["second put in a transaction"] = (store, map) =>
            store.CommitAsync(t =>
            {
                t.Put(map, 2, new("Bob"));
                t.Put(map, 1, new("Anne"));
            }),
        ["load"] = (_, map) =>
            map.LoadAsync([new Named("Bob"), new("Anne")], one => one.Name == "Bob" ? 2 : 1, overwrite: true),
    };

    private static IEnumerable<string> Ways => Puts.Keys;

    private static Constraint IsUnreadable => ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord);

    private static Constraint IsOutdated => ErrorCode.IsThrown(LoomErrorCode.OutdatedMap);

    [Test]
    [Needs(Need.Memory)]
    public async Task Each_put_of_a_running_server_keeps_a_newer_property(
        [ValueSource(nameof(Ways))] string way,
        [Values] bool checksShape
    )
    {
        await using SuiteStore test = new();
        LoomMap<int, Named> old = new(test.Store, "m", new LoomMapOptions { ChecksShape = checksShape });
        await Puts[way](test.Store, old);
        LoomMap<int, WithIban> next = new(test.StartProcess().Store, "m");
        await next.PutAsync(1, new("Ann", "DE89"));

        await Puts[way](test.Store, old);

        Assert.That(await next.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));
    }

    [TestCaseSource(nameof(Ways))]
    public async Task The_first_put_of_a_service_with_fewer_properties_keeps_the_others(string way)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, WithIban> whole = new(store, "m");
        await whole.PutAsync(1, new("Ann", "DE89"));

        await Puts[way](store, new(store, "m"));

        Assert.That(await whole.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));
    }

    [Test]
    public async Task A_put_that_was_prepared_before_the_map_had_a_shape_keeps_what_came_meanwhile()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Named> partial = new(store, "m");
        LoomMap<int, Customer> whole = new(store, "m");
        TaskCompletionSource prepared = new();
        TaskCompletionSource written = new();
        Task commit = store.CommitAsync(async t =>
        {
            t.Put(partial, 1, new("Anne"));
            await t.GetAsync("other");
            prepared.TrySetResult();
            await written.Task;
        });

        await prepared.Task;
        await whole.PutAsync(1, new("Ann", "DE89"));
        written.SetResult();
        await commit;

        Assert.That(await whole.GetAsync(1), Is.EqualTo(new Customer("Anne", "DE89")));
    }

    [Test]
    public async Task A_class_that_lacks_a_property_without_a_default_replaces_records_but_creates_none()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Customer> whole = new(store, "m");
        LoomMap<int, Named> partial = new(store, "m");
        await whole.PutAsync(1, new("Ann", "DE89"));

        await partial.PutAsync(1, new("Anne"));
        await Assert.ThatAsync(
            () => partial.PutAsync(2, new("Bob")),
            IsOutdated.And.Message.Contains("Add the property to Named")
        );
        await Assert.ThatAsync(() => partial.InsertAsync(2, new("Bob")), IsOutdated);
        await Assert.ThatAsync(() => partial.UpdateAsync(2, _ => new("Bob")), IsOutdated);

        Assert.That(await whole.ToListAsync(), Is.EqualTo([new Customer("Anne", "DE89")]));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_old_server_keeps_a_newer_property_after_a_delete_of_the_whole_map([Range(0, 2)] int way)
    {
        await using SuiteStore test = new();
        LoomMap<int, Named> old = new(test.Store, "m");
        await old.PutAsync(1, new("Ann"));
        LoomMap<int, WithIban> next = new(test.StartProcess().Store, "m");
        await next.PutAsync(1, new("Ann", null));
        await test.Store.DeleteAsync(KeyRange.Prefix("m/"));
        WithIban ann = new("Ann", "DE89");
        await (
            way == 0 ? next.PutAsync(1, ann)
            : way == 1 ? next.InsertAsync(1, ann)
            : (Task)next.UpdateAsync(1, _ => ann)
        );

        await old.PutAsync(1, new("Anne"));

        Assert.That(await next.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));
    }

    [Test]
    public async Task A_put_keeps_the_property_of_a_class_that_checks_no_shape()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Named> old = new(store, "m");
        await old.PutAsync(1, new("Ann"));
        LoomMap<int, WithIban> next = new(store, "m", new LoomMapOptions { ChecksShape = false });
        await store.CommitAsync(async t => t.Put(next, 1, (await t.GetAsync(next, 1))! with { Iban = "DE89" }));

        await old.PutAsync(1, new("Anne"));

        Assert.That(await next.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));
    }

    [Test]
    public async Task Extension_data_neither_drops_a_newer_property_nor_hides_a_derived_type()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Open> old = new(store, "m");
        await old.PutAsync(1, new() { Name = "Ann" });
        LoomMap<int, WithIban> next = new(store, "m");
        await next.PutAsync(1, new("Ann", "DE89"));

        await old.PutAsync(1, new() { Name = "Anne" });

        Assert.That(await next.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));
        await store.PutAsync("k", """{"$type":"refund","Name":"a"}""");
        await Assert.ThatAsync(async () => await store.GetAsync<Open>("k"), IsUnreadable);
    }

    [Test]
    public async Task A_put_keeps_what_a_class_with_extension_data_has_written()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Named> plain = new(store, "m");
        LoomMap<int, Open> open = new(store, "m");
        await plain.PutAsync(1, new("Ann"));
        await open.PutAsync(
            1,
            new()
            {
                Name = "Ann",
                Rest = new() { ["Iban"] = JsonElement.Parse("1") },
            }
        );

        await plain.PutAsync(1, new("Anne"));

        Assert.That((await open.GetAsync(1))!.Rest!.Keys, Is.EqualTo(["Iban"]));
    }

    [Test]
    [Needs(Need.Memory)]
    [Category(Tier.Slow)]
    public async Task The_newest_class_puts_any_number_of_records_without_reading_them()
    {
        await using SuiteStore test = new();
        await test.Store.Map<int, Named>("m").PutAsync(0, new("Ann"));
        ILoomStore store = test.StartProcess().Store;
        LoomMap<int, WithIban> next = new(store, "m");

        // A transaction may read 10,000 keys.
        await store.CommitAsync(t =>
        {
            for (int id = 0; id <= 10_000; id++)
            {
                t.Put(next, id, new("", null));
            }
        });

        Assert.That(await next.DeleteAsync(1), Is.True);
        Assert.That(await next.DeleteAsync(1), Is.False);
        Assert.That(await test.Store.Map<int, Named>("m").DeleteAsync(2), Is.True);
    }

    [Test]
    public async Task A_property_is_erased_only_if_its_class_says_so()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, WithIban> old = new(store, "m");
        await old.PutAsync(1, new("Ann", "DE89"));

        await store.Map<int, IbanRemoved>("m").PutAsync(1, new("Anne"));
        Assert.That(await old.GetAsync(1), Is.EqualTo(new WithIban("Anne", "DE89")));

        await store.Map<int, IbanErased>("m").UpdateAsync(1, record => record);
        Assert.That(await old.GetAsync(1), Is.EqualTo(new WithIban("Anne", null)));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_new_property_of_a_line_stops_an_old_server_only_where_it_has_a_value()
    {
        await using SuiteStore test = new();
        LoomMap<int, List<Line>> old = new(test.Store, "m");
        await old.PutAsync(1, [new("tea", 1)]);
        LoomMap<int, List<NewLine>> next = new(test.StartProcess().Store, "m");
        await next.PutAsync(1, [new("tea", 1), new("milk", 1, Discount: 10)]);

        await old.UpdateAsync(1, lines => [lines![0] with { Count = 2 }, lines[1]]);
        await Assert.ThatAsync(
            () => old.UpdateAsync(1, lines => [lines![0], lines[1] with { Count = 2 }]),
            IsOutdated.And.Message.Contains("Discount")
        );

        Assert.That(await next.GetAsync(1), Is.EqualTo([new NewLine("tea", 2), new NewLine("milk", 1, Discount: 10)]));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_old_server_takes_no_derived_type_for_its_base()
    {
        await using SuiteStore test = new();
        LoomMap<int, Account> old = new(test.Store, "m");
        await old.PutAsync(1, new(100));
        LoomMap<int, Booking> next = new(test.StartProcess().Store, "m");
        await next.PutAsync(2, new Refund(30));

        foreach (LoomMap<int, Account> map in (LoomMap<int, Account>[])[old, new(test.StartProcess().Store, "m")])
        {
            Assert.That(await map.GetAsync(1), Is.EqualTo(new Account(100)));
            await Assert.ThatAsync(
                async () => await map.SumAsync(one => one.Amount),
                IsUnreadable.And.Message.Contains("refund")
            );
            await Assert.ThatAsync(() => map.PutAsync(2, new(30)), IsOutdated);
        }

        Assert.That(await next.GetAsync(2), Is.EqualTo(new Refund(30)));
    }

    [Test]
    public async Task A_first_derived_type_needs_the_discriminator_that_old_servers_notice()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Account>("m").PutAsync(1, new(100));

        await Assert.ThatAsync(
            () => store.Map<int, Tagged>("m").PutAsync(2, new TaggedRefund(30)),
            ErrorCode
                .IsThrown(LoomErrorCode.ShapeMismatch)
                .And.Message.Contains("Remove the TypeDiscriminatorPropertyName")
        );
        await store.Map<int, Booking>("m").PutAsync(2, new Refund(30));
    }

    [Test]
    public async Task A_reader_without_derived_types_needs_a_property_for_their_names()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Booking>("m").PutAsync(1, new Refund(30));

        await Assert.ThatAsync(
            async () => await store.Map<int, Account>("m").GetAsync(1),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch).And.Message.Contains("[JsonPropertyName(\"$type\")]")
        );
        Assert.That(await store.Map<int, AnyBooking>("m").GetAsync(1), Is.EqualTo(new AnyBooking(30, "refund")));
    }

    [Test]
    public Task An_integer_becomes_a_decimal() => ChangeAsync<int, decimal, FromInt<decimal>>(2, 2m, unfit: 2.5m);

    [Test]
    public Task An_integer_becomes_an_id() =>
        ChangeAsync<int, OrderId, FromInt<OrderId>>(2, new(2), unfit: new(long.MaxValue));

    [Test]
    public Task A_double_becomes_a_decimal() =>
        ChangeAsync<double, decimal, FromDouble>(0.1, 0.1m, unfit: 0.12345678901234567890123m);

    [Test]
    public Task A_set_becomes_a_list() => ChangeAsync<HashSet<int>, List<int>, FromSet>([1, 2], [1, 2], unfit: [1, 1]);

    [Test]
    public Task A_sorted_set_becomes_a_list() =>
        ChangeAsync<SortedSet<int>, List<int>, FromSortedSet>([1], [1], unfit: [2, 1]);

    [Test]
    public Task A_set_in_a_dictionary_becomes_a_list() =>
        ChangeAsync<Dictionary<string, HashSet<decimal>>, Dictionary<string, List<decimal>>, FromSets>(
            new() { ["a"] = [1, 2] },
            new() { ["a"] = [1, 2] },
            unfit: new() { ["a"] = [1.0m, 1.00m] }
        );

    [Test]
    public async Task The_former_type_may_come_back_although_it_has_never_written_and_its_attribute_must_stay()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, FromDouble>("m").PutAsync(1, new() { Amount = 3 });

        Assert.That(await store.Map<int, Of<double>>("m").GetAsync(1), Is.EqualTo(new Of<double>(3)));
        await Assert.ThatAsync(
            () => store.Map<int, Of<decimal>>("m").PutAsync(2, new(1)),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch).And.Message.Contains("LoomFormerType(typeof(double))")
        );
    }

    [Test]
    public async Task A_new_token_or_total_is_not_silently_empty_in_all_older_records()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("Ann"));

        await Assert.ThatAsync(
            async () => await store.Map<int, WithToken>("m").GetAsync(1),
            ErrorCode
                .IsThrown(LoomErrorCode.ShapeMismatch)
                .And.Message.Contains("DefaultValue(typeof(Guid)")
                .And.Message.Contains("WithToken.Total")
                .And.Message.Not.Contains("Owner")
                .And.Message.Not.Contains("WithToken.Price")
        );
    }

    [Test]
    public Task A_time_gets_an_offset() =>
        ChangeAsync<DateTime, DateTimeOffset, FromTime>(
            DateTime.UnixEpoch,
            DateTimeOffset.UnixEpoch,
            unfit: DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(2))
        );

    [Test]
    public async Task A_time_without_a_zone_is_UTC_on_every_machine()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Of<DateTime>>("m").PutAsync(1, new(new(2020, 1, 1, 12, 0, 0, DateTimeKind.Unspecified)));
        LoomMap<int, FromTime> next = new(store, "m");

        Assert.That($"{(await next.GetAsync(1))!.Amount:O}", Is.EqualTo("2020-01-01T12:00:00.0000000+00:00"));
        await next.UpdateAsync(1, record => record);
        Assert.That((await store.Map<int, Of<DateTime>>("m").GetAsync(1))!.Amount.Kind, Is.EqualTo(DateTimeKind.Utc));
    }

    [Test]
    public async Task A_text_becomes_an_enum_only_by_its_exact_name()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Of<string>>("m").PutAsync(1, new("Paid"));
        await store.Map<int, Of<string>>("m").PutAsync(2, new("sent"));

        Assert.That((await store.Map<int, FromText<Stage>>("m").GetAsync(1))!.Amount, Is.EqualTo(Stage.Paid));
        await Assert.ThatAsync(
            async () => await store.Map<int, FromText<Stage>>("m").GetAsync(2),
            IsUnreadable.And.Message.Contains("[JsonStringEnumMemberName]")
        );
        await store.Map<int, FromText<SpelledStage>>("m").UpdateAsync(2, record => record);
        Assert.That((await store.Map<int, Of<string>>("m").GetAsync(2))!.Amount, Is.EqualTo("sent"));
    }

    [Test]
    public async Task A_class_that_only_reads_may_take_an_enum_as_its_name()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Of<Stage>>("m").PutAsync(1, new(Stage.Paid));

        Assert.That(await store.Map<int, Of<string>>("m").GetAsync(1), Is.EqualTo(new Of<string>("Paid")));
        await Assert.ThatAsync(
            () => store.Map<int, Of<string>>("m").PutAsync(1, new("x")),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch)
        );
    }

    [Test]
    public async Task One_error_names_each_property_that_must_change()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Account>("m").PutAsync(1, new(100));

        await Assert.ThatAsync(
            async () => await store.Map<int, ThreeMistakes>("m").GetAsync(1),
            Throws
                .InstanceOf<LoomException>()
                .With.Message.Contains("ThreeMistakes.Amount")
                .And.Message.Contains("ThreeMistakes.Name")
                .And.Message.Contains("ThreeMistakes.Iban")
                .And.Message.Contains("CheckShapesAsync")
        );
    }

    [Test]
    public async Task Two_properties_with_the_same_change_of_type_are_both_named()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Range<int>>("m").PutAsync(1, new(1, 2));

        await Assert.ThatAsync(
            async () => await store.Map<int, Range<decimal>>("m").GetAsync(1),
            Throws
                .InstanceOf<LoomException>()
                .With.Message.Contains("on Range.Low")
                .And.Message.Contains("on Range.High")
        );
    }

    [Test]
    public async Task A_rename_keeps_the_index_of_its_property_and_a_new_flag_serves_a_filter()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Trip> old = new(store, "m");
        old.AddIndex("day", trip => trip.Day);
        await old.PutAsync(1, new(5));
        LoomMap<int, RenamedTrip> next = new(store, "m");
        next.AddIndex("day", trip => trip.FirstDay);
        LoomIndex open = next.AddIndex("open", trip => trip.FirstDay, where: trip => !trip.Closed);

        Assert.That(await next.Where(trip => trip.FirstDay == 5).KeysByIndexAsync("day"), Is.EqualTo([1]));
        await open.RebuildAsync();
        Assert.That(
            await next.Where(trip => trip.FirstDay == 5 && !trip.Closed).KeysByIndexAsync("open"),
            Is.EqualTo([1])
        );
    }

    /// <summary>Deploys a change of type beside a running server, and stores a value that the former type cannot hold.</summary>
    private static async Task ChangeAsync<TOld, TNew, TClass>(TOld before, TNew same, TNew unfit)
        where TClass : IHasAmount<TNew>, new()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Of<TOld>> old = new(store, "m");
        await old.PutAsync(1, new(before));
        await Assert.ThatAsync(
            async () => await store.Map<int, Of<TNew>>("m").GetAsync(1),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch).And.Message.Contains("[property: LoomFormerType(typeof(")
        );

        LoomMap<int, TClass> next = new(store, "m");
        Assert.That((await next.GetAsync(1))!.Amount, Is.EqualTo(same));
        await next.PutAsync(2, new() { Amount = unfit });
        await Assert.ThatAsync(async () => await old.GetAsync(2), IsUnreadable);
        Assert.That((await next.GetAsync(2))!.Amount, Is.EqualTo(unfit));

        await next.UpdateAsync(2, _ => new() { Amount = same });
        Assert.That((await old.GetAsync(2))!.Amount, Is.EqualTo(before));

        await next.PutAsync(2, new() { Amount = unfit });
        await old.PutAsync(2, new(before));
        Assert.That((await old.GetAsync(2))!.Amount, Is.EqualTo(before));
    }

    internal interface IHasAmount<T>
    {
        T Amount { get; init; }
    }

    internal sealed record Named(string Name);

    internal sealed record WithIban(string Name, string? Iban);

    internal sealed record Customer(string Name, string Iban);

    [LoomRemoved("Iban")]
    internal sealed record IbanRemoved(string Name);

    [LoomRemoved("Iban", Erase = true)]
    internal sealed record IbanErased(string Name);

    internal sealed class Open
    {
        public string Name { get; set; } = "";

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    internal sealed record Line(string Product, int Count);

    internal sealed record NewLine(string Product, int Count, int? Discount = null, string Unit = "piece");

    [JsonDerivedType(typeof(Refund), "refund")]
    internal record Booking(int Amount);

    internal sealed record Refund(int Amount) : Booking(Amount);

    internal sealed record AnyBooking(int Amount, [property: JsonPropertyName("$type")] string? Type);

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind"), JsonDerivedType(typeof(TaggedRefund), "refund")]
    internal record Tagged(int Amount);

    internal sealed record TaggedRefund(int Amount) : Tagged(Amount);

    internal sealed class FromInt<T> : IHasAmount<T>
    {
        [LoomFormerType(typeof(int))]
        public T Amount { get; init; } = default!;
    }

    internal sealed class FromDouble : IHasAmount<decimal>
    {
        [LoomFormerType(typeof(double))]
        public decimal Amount { get; init; }
    }

    internal sealed class FromSet : IHasAmount<List<int>>
    {
        [LoomFormerType(typeof(HashSet<int>))]
        public List<int> Amount { get; init; } = [];
    }

    internal sealed class FromSortedSet : IHasAmount<List<int>>
    {
        [LoomFormerType(typeof(SortedSet<int>))]
        public List<int> Amount { get; init; } = [];
    }

    internal sealed class FromSets : IHasAmount<Dictionary<string, List<decimal>>>
    {
        [LoomFormerType(typeof(Dictionary<string, HashSet<decimal>>))]
        public Dictionary<string, List<decimal>> Amount { get; init; } = [];
    }

    internal sealed record WithToken(string Name, Guid Owner, decimal Price, int Count)
    {
        public decimal Total { get; init; } = Price * Count;

        public Guid Token { get; init; } = Guid.NewGuid();
    }

    internal sealed class FromTime : IHasAmount<DateTimeOffset>
    {
        [LoomFormerType(typeof(DateTime))]
        public DateTimeOffset Amount { get; init; }
    }

    internal sealed record FromText<T>([property: LoomFormerType(typeof(string))] T Amount);

    internal enum SpelledStage
    {
        Paid,

        [JsonStringEnumMemberName("sent")]
        Sent,
    }

    [JsonConverter(typeof(OrderIdJson))]
    internal readonly record struct OrderId(long Value);

    internal sealed class OrderIdJson : JsonConverter<OrderId>
    {
        public override OrderId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt64());

        public override void Write(Utf8JsonWriter writer, OrderId value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Value);
    }

    internal sealed record Range<T>(T Low, T High);

    internal sealed record ThreeMistakes(decimal Amount, string Name, string Iban);

    internal sealed class Trip(int day)
    {
        public int Day { get; init; } = day;
    }

    internal sealed class RenamedTrip
    {
        public RenamedTrip(int day) => FirstDay = day;

        [JsonPropertyName("Day")]
        public int FirstDay { get; init; }

        [System.ComponentModel.DefaultValue(false)]
        public bool Closed { get; init; }
    }
}
