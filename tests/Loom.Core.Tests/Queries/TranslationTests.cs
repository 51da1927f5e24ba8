using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

#pragma warning disable CA1305 // The store evaluates these lambdas, and users write them this way.

/// <summary>Goal: each part of a query is translated or refused by name, and its few differences from C# are the promised ones.</summary>
[OnEachStore]
internal sealed class TranslationTests
{
    [Test]
    public async Task A_part_that_no_rule_knows_is_refused_by_its_name()
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        Func<string, bool> test = tag => tag == "a";
        Address address = new("Oslo", 1);
        HashSet<string> unaccented = new(
            StringComparer.Create(CultureInfo.InvariantCulture, CompareOptions.IgnoreNonSpace)
        );
        (string Named, Func<Task> Query)[] refused =
        [
            ("IsOdd(", () => map.AnyAsync(o => IsOdd(o.Count))),
            ("Skip(1)", () => map.AnyAsync(o => o.Tags.Skip(1).Contains("a"))),
            ("Take(1)", () => map.AnyAsync(o => o.Tags.Take(1).Any())),
            ("OrderBy(", () => map.AnyAsync(o => o.Tags.OrderBy(t => t).First() == "a")),
            ("Distinct().Count()", () => map.AnyAsync(o => o.Tags.Distinct().Count() > 1)),
            ("Any(test)", () => map.AnyAsync(o => o.Tags.Any(test))),
            ("(t, i)", () => map.AnyAsync(o => o.Tags.Where((t, i) => i > 0).Any())),
            ("FirstOrDefault(\"a\")", () => map.AnyAsync(o => o.Tags.FirstOrDefault("a") == "a")),
            ("Trim(x)", () => map.AnyAsync(o => o.Name!.Trim('x') == "")),
            ("ToString()", () => map.AnyAsync(o => o.Count.ToString() == "1")),
            ("record.Count", () => map.AnyAsync(o => o.Name + o.Count == "a1")),
            ("LocalDateTime", () => map.AnyAsync(o => o.Due!.Value.LocalDateTime.Day == 1)),
            ("record.Address == address", () => map.AnyAsync(o => o.Address == address)),
            ("compared with 0", () => map.AnyAsync(o => string.CompareOrdinal(o.Name, "a") == -1)),
            ("a Select with a random value", () =>
                map.Select(o => new { Id = Guid.NewGuid() }).Select(row => new { row.Id, Again = row.Id }).ToListAsync()
            ),
            ("ignore nothing but case", () => map.AnyAsync(o => unaccented.Contains(o.Name!))),
            ("NewGuid()", () => map.OrderBy(o => Guid.NewGuid()).ToListAsync()),
            ("record.Tags", () => map.OrderBy(o => o.Tags).ToListAsync()),
            ("record.Revision", () => map.WithKeys().OrderBy(one => one.Revision).ToListAsync()),
            ("group needs the records", () => map.GroupBy(o => o.Tenant).ToListAsync()),
            ("group.First()", () => map.GroupBy(o => o.Tenant).Select(g => g.First().Name).ToListAsync()),
            ("Distinct().Count()", () =>
                map.GroupBy(o => o.Tenant).Select(g => g.Select(o => o.Name).Distinct().Count()).ToListAsync()
            ),
            ("A filter cannot follow Skip or Take", () => map.Take(2).AnyAsync(o => o.IsActive)),
            ("OrderBy cannot follow Skip or Take", () => map.Skip(2).OrderBy(o => o.At).ToListAsync()),
        ];

        foreach ((string named, Func<Task> query) in refused)
        {
            await Assert.ThatAsync(
                () => query(),
                Throws
                    .TypeOf<NotSupportedException>()
                    .With.Message.Contains(named)
                    .And.Message.Contains("AsAsyncEnumerable()")
            );
        }
    }

    [Test]
    public async Task The_last_Select_may_be_any_code_and_variables_count_when_the_query_runs()
    {
        LoomMap<int, Item> map = await FillAsync(new() { Count = 1 }, new() { Count = 2 }, new() { Count = 3 });
        int[] wanted = [1];
        Item? filter = null;
        LoomQuery<string> query = map.Where(o => wanted.Contains(o.Count) && (filter == null || o.Name == filter.Name))
            .Select(o => $"{IsOdd(o.Count)} {wanted.Contains(o.Count)}");

        wanted = [2, 3];

        Assert.That(await query.ToListAsync(), Is.EqualTo(new[] { "False True", "True True" }));
    }

    [Test]
    public async Task A_local_time_is_refused_and_both_ways_out_work()
    {
        LoomMap<int, Item> map = await FillAsync(new Item { At = DateTime.UtcNow.AddDays(2) });

        await Assert.ThatAsync(
            () => map.CountAsync(o => o.At >= DateTime.Today),
            Throws.ArgumentException.With.Message.Contains("UtcNow")
        );
        Assert.That(
            await map.CountAsync(o => o.At >= DateTime.UtcNow && o.At >= DateTime.Today.ToUniversalTime()),
            Is.EqualTo(1)
        );
    }

    [Test]
    public async Task Where_CSharp_would_throw_the_value_is_null()
    {
        LoomMap<int, Item> map = await FillAsync(
            new() { Count = 0 },
            new()
            {
                Count = 2,
                Name = "a",
                Address = new("Oslo", 1),
                Tags = ["x"],
            }
        );

        Assert.That(
            await map.Where(o => o.Name!.Contains('a') && o.Address!.City == "Oslo" && o.Tags[0] == "x").KeysAsync(),
            Is.EqualTo(new[] { 1 })
        );
        Assert.That(await map.Where(o => o.Address!.City != "Oslo").KeysAsync(), Is.EqualTo(new[] { 0 }));
    }

    [Test]
    public async Task Text_sorts_as_people_expect_with_and_without_an_index([Values] bool hasIndex)
    {
        string?[] sorted =
        [
            null,
            "",
            "10",
            "9",
            "Ábel",
            "Ærø",
            "de Vries",
            "eclair",
            "Eclair",
            "éclair",
            "Łódź",
            "Strasse",
            "Straße",
            "Zimmer",
            "Άλφα",
            "ёж",
        ];
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        if (hasIndex)
        {
            map.AddIndex("name", o => o.Name);
        }

        await map.FillAsync(Enumerable.Reverse(sorted).Select(name => new Item { Name = name }));

        Assert.That(await map.OrderBy(o => o.Name).Select(o => o.Name).ToListAsync(), Is.EqualTo(sorted));
        Assert.That(await map.CountAsync(o => o.Name!.CompareTo("Eclair") > 0), Is.EqualTo(7));
        Assert.That(
            await map.CountAsync(o => string.Compare(o.Name, "9", StringComparison.Ordinal) < 0),
            Is.EqualTo(3)
        );
    }

    [Test]
    public async Task A_collection_that_ignores_case_does_so_in_a_query()
    {
        LoomMap<int, Profile> map = SuiteStore.Open().Map<int, Profile>("profiles");
        await map.FillAsync(new Profile { Name = "Ann", Claims = { ["Email"] = "a@b" } });
        Dictionary<string, int> names = new(StringComparer.OrdinalIgnoreCase) { ["ann"] = 1 };
        HashSet<string> set = new(names.Keys, StringComparer.OrdinalIgnoreCase);

        Assert.That(
            await map.CountAsync(p => p.Claims["email"] == "a@b" && p.Claims.ContainsKey("EMAIL")),
            Is.EqualTo(1)
        );
        Assert.That(await map.CountAsync(p => set.Contains(p.Name) && names.Keys.Contains(p.Name)), Is.EqualTo(1));
    }

    [Test]
    public async Task A_converter_is_checked_and_one_that_stores_another_value_is_refused()
    {
        LoomMap<int, Priced> map = SuiteStore.Open().Map<int, Priced>("priced");
        Ulid id = Ulid.NewUlid();
        await map.FillAsync(new Priced(id, new(7), 1.5m));

        Assert.That(
            await map.Where(p => p.Id == id && p.Owner == new OwnerId(7))
                .GroupBy(p => p.Owner)
                .Select(g => g.Key)
                .SingleAsync(),
            Is.EqualTo(new OwnerId(7))
        );
        await Assert.ThatAsync(
            () => map.CountAsync(p => p.Price > 100),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("converter")
        );
    }

    [Test]
    public async Task Derived_types_can_be_selected()
    {
        LoomMap<int, Pet> map = SuiteStore.Open().Map<int, Pet>("pets");
        await map.FillAsync(new Dog("Rex", 2), new Cat("Tom"), new Dog("Bo", 5));

        Assert.That(
            await map.OfType<Dog>().OrderByDescending(dog => dog.Tricks).ToListAsync(),
            Is.EqualTo(new Dog[] { new("Bo", 5), new("Rex", 2) })
        );
    }

    [Test]
    public async Task A_map_that_is_no_JSON_is_queried_by_its_key()
    {
        LoomMap<int, string> map = new(SuiteStore.Open(), "packed", LoomSerializer.MessagePack<string>());
        await map.FillAsync("a", "b", "c");

        Assert.That(await map.Where((key, _) => key % 2 == 0).Reverse().ToListAsync(), Is.EqualTo(new[] { "c", "a" }));
        await Assert.ThatAsync(
            () => map.AnyAsync(text => text == "a"),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("JSON")
        );
        Assert.That(await map.AsAsyncEnumerable().AnyAsync(text => text == "a"), Is.True);
    }

    [Test]
    public async Task Totals_of_nothing_and_totals_that_do_not_fit_are_those_of_LINQ()
    {
        LoomMap<int, Item> map = await FillAsync(new() { Count = int.MaxValue }, new() { Count = 1 });
        LoomQuery<Item> none = map.Where(o => o.Count < 0);

        Assert.That(
            (
                await none.SumAsync(o => o.Price),
                await none.MaxAsync(o => (int?)o.Count),
                await none.AverageAsync(o => o.Score)
            ),
            Is.EqualTo((0m, (int?)null, (double?)null))
        );
        await Assert.ThatAsync(
            () => none.MaxAsync(o => o.Count),
            Throws.InvalidOperationException.With.Message.Contains("Int32?")
        );
        await Assert.ThatAsync(() => none.FirstAsync(), Throws.InvalidOperationException);
        await Assert.ThatAsync(() => map.SingleOrDefaultAsync(), Throws.InvalidOperationException);
        await Assert.ThatAsync(() => map.SumAsync(o => o.Count), Throws.TypeOf<OverflowException>());
        Assert.That(await map.SumAsync(o => (long)o.Count), Is.EqualTo(1L + int.MaxValue));
    }

    [Test]
    public async Task A_call_that_uses_an_array_as_a_span_runs()
    {
        LoomMap<int, Item> map = await FillAsync(new() { Count = 1 }, new() { Count = 7 });
        int[] limits = [1, 5];

        Assert.That(await map.CountAsync(o => o.Count < limits.Max()), Is.EqualTo(1));
        Assert.That(await map.Select(o => new[] { o.Count, 3 }.Min()).ToListAsync(), Is.EqualTo([1, 3]));
        Assert.That(await map.Select(o => limits.IndexOf(o.Count)).ToListAsync(), Is.EqualTo([0, -1]));
        Assert.That(await map.CountAsync(o => o.Count < limits.AsEnumerable().Max()), Is.EqualTo(1));
    }

    [Test]
    public async Task A_fraction_of_a_unit_of_time_is_cut_off_as_in_CSharp()
    {
        double[] counts = [19.99, -19.99, 0.1, 1.0 / 3, 2, 1234.5678901234];
        Item[] items = Array.ConvertAll(counts, count => new Item { Weight = count, At = DateTime.UnixEpoch });
        LoomMap<int, Item> map = await FillAsync(items);
        Expression<Func<Item, DateTime>>[] times =
        [
            o => o.At.AddSeconds(o.Weight),
            o => o.At.AddMinutes(o.Weight),
            o => o.At.AddHours(o.Weight),
            o => o.At.AddDays(o.Weight),
            o => o.At.AddSeconds(19.99),
        ];

        foreach (Expression<Func<Item, DateTime>> time in times)
        {
            List<DateTime> computed = await map.GroupBy(time).Select(group => group.Key).ToListAsync();
            Assert.That(computed, Is.EquivalentTo(items.Select(time.Compile()).Distinct()), time.ToString());
        }
    }

    [Test]
    public async Task An_extension_operator_is_refused_as_any_code_of_the_application()
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await Assert.ThatAsync(
            () => map.AnyAsync(o => o.Tenant < "b"),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("record.Tenant < ")
        );
    }

    [Test]
    public async Task A_property_that_a_derived_type_stores_under_another_name_needs_a_cast()
    {
        LoomMap<int, Happening> map = SuiteStore.Open().Map<int, Happening>("events");
        await map.PutAsync(1, new Opened { TenantId = 5 });
        await map.PutAsync(2, new Closed { TenantId = 5 });

        await Assert.ThatAsync(
            () => map.Where(x => x.TenantId != 5).ExecuteDeleteAsync(),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("x is Opened ? ((Opened)x).TenantId")
        );
        Assert.That(
            await map.CountAsync(x => (x is Opened ? ((Opened)x).TenantId : ((Closed)x).TenantId) == 5),
            Is.EqualTo(2)
        );
    }

    [Test]
    public async Task A_query_is_not_written_as_JSON_in_place_of_its_results()
    {
        LoomMap<int, Item> map = await FillAsync(new Item { Count = 3 });
        LoomQuery<int> query = map.Select(o => o.Count);
        foreach (object response in (object[])[map, query, map.WithKeys(), new { Items = query }])
        {
            Assert.That(
                () => JsonSerializer.Serialize(response),
                Throws.TypeOf<NotSupportedException>().With.Message.Contains("ToListAsync()")
            );
        }

        using MemoryStream streamed = new();
        await JsonSerializer.SerializeAsync(streamed, query.AsAsyncEnumerable());
        Assert.That(streamed.ToArray(), Is.EqualTo("[3]"u8.ToArray()));
        Assert.That(JsonSerializer.Serialize(await query.ToListAsync()), Is.EqualTo("[3]"));
    }

    [Test]
    public async Task The_advice_for_a_whole_group_works()
    {
        LoomMap<int, Item> map = await FillAsync(new() { Name = "a" }, new() { Name = "a" }, new() { Name = "b" });
        await Assert.ThatAsync(
            () => map.GroupBy(o => o.Tenant).ToDictionaryAsync(g => g.Key, g => g.Count()),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("Select(g => new { g.Key, Count = g.Count() })")
        );

        Dictionary<string, int> counts = await map.GroupBy(o => o.Tenant)
            .Select(g => new { g.Key, Count = g.Count() })
            .ToDictionaryAsync(g => g.Key, g => g.Count);
        List<string> tenantOfEachName = await map.GroupBy(o => new { o.Tenant, o.Name })
            .Select(g => g.Key.Tenant)
            .ToListAsync();
        Assert.That(counts[""], Is.EqualTo(3));
        Assert.That(tenantOfEachName.CountBy(tenant => tenant).Single().Value, Is.EqualTo(2));
    }

    private static bool IsOdd(int number) => number % 2 == 1;

    private static async Task<LoomMap<int, Item>> FillAsync(params Item[] items)
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(items);
        return map;
    }

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonDerivedType(typeof(Opened), "opened")]
    [JsonDerivedType(typeof(Closed), "closed")]
    private abstract record Happening
    {
        public int TenantId { get; init; }
    }

    private sealed record Opened : Happening;

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    private sealed record Closed : Happening;

    private sealed class Profile
    {
        public string Name { get; set; } = "";

        public Claims Claims { get; } = [];
    }

    private sealed class Claims() : Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

    private readonly record struct OwnerId(long Value);

    private sealed record Priced(Ulid Id, OwnerId Owner, [property: JsonConverter(typeof(Cents))] decimal Price);

    private sealed class Cents : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetDecimal() / 100;

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value * 100);
    }
}

file static class OrdinalOrder
{
    extension(string)
    {
        public static bool operator <(string left, string right) => string.CompareOrdinal(left, right) < 0;

        public static bool operator >(string left, string right) => string.CompareOrdinal(left, right) > 0;
    }
}
