using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

#pragma warning disable CA1862 // The store evaluates these lambdas, and users write them this way.

/// <summary>Goal: <c>loom map find</c> gives the answers of the application, by its indexes, and says what it cannot know.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class MapFindTests : WithMaps
{
    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    private enum Status
    {
        Open,
        Paid,
        Closed,
    }

    [Flags]
    private enum Marks
    {
        None = 0,
        Gift = 4,
        Urgent = 16,
        Both = Gift | Urgent,
    }

    [TestCase(false, Category = Tier.Slow)]
    [TestCase(true, Category = Tier.Full)]
    public async Task A_filter_has_the_answer_and_the_index_of_the_same_lambda(bool hasWebOptions)
    {
        LoomMap<(string, int), Order> orders = await AddOrdersAsync(hasWebOptions ? JsonSerializerOptions.Web : null);
        (string Text, Expression<Func<(string, int), Order, bool>> Lambda, string? Index)[] filters =
        [
            ("Email.ToLower() == \"u3@x\"", (_, o) => o.Email.ToLowerInvariant() == "u3@x", "email"),
            ("'U3@x' == email || Email.EndsWith('1@x')", (_, o) => o.Email == "U3@x" || o.Email.EndsWith("1@x"), null),
            ("Status == Paid", (_, o) => o.Status == Status.Paid, "status"),
            (
                "Status in [Status.Open, 'closed']",
                (_, o) => o.Status == Status.Open || o.Status == Status.Closed,
                "status"
            ),
            ("Status != Paid", (_, o) => o.Status != Status.Paid, null),
            ("Marks.HasFlag(Gift)", (_, o) => o.Marks.HasFlag(Marks.Gift), null),
            ("Marks == Both || Marks == None", (_, o) => o.Marks == Marks.Both || o.Marks == Marks.None, null),
            ("Price * Count > 10", (_, o) => o.Price * o.Count > 10, "total"),
            ("(Count + 1) % 3 == 0", (_, o) => (o.Count + 1) % 3 == 0, "rest"),
            ("Count > 2.5 && Price <= Count", (_, o) => o.Count > 2.5m && o.Price <= o.Count, null),
            ("PlacedAt >= '2026-02-05'", (_, o) => o.PlacedAt >= Noon.AddDays(4.5), "placed"),
            ("PlacedAt.Month == 1", (_, o) => o.PlacedAt.Month == 1, null),
            ("Address.City == 'Oslo'", (_, o) => o.Address!.City == "Oslo", "city"),
            ("Address == null", (_, o) => o.Address == null, null),
            ("Tags.Contains('t1')", (_, o) => o.Tags.Contains("t1"), "tag"),
            ("Tags.Length == 2 && Tags[1] == 't1'", (_, o) => o.Tags.Length == 2 && o.Tags[1] == "t1", null),
            ("Lines.Any(l => l.Sku == 2)", (_, o) => o.Lines.Any(line => line.Sku == 2), "sku"),
            ("!Lines.All(l => l.Sku < Count)", (_, o) => !o.Lines.All(line => line.Sku < o.Count), "sku"),
            ("Lines.Count(l => l.Sku > 1) == 1", (_, o) => o.Lines.Count(line => line.Sku > 1) == 1, null),
            ("Extra['a b'] == 1", (_, o) => o.Extra["a b"] == 1, "extra"),
            ("Payment.Digits == 0", (_, o) => (o.Payment as Card)!.Digits == 0, null),
            ("Language == 'en'", (_, o) => o.Language == "en", "language"),
            ("key.Item1 == 'acme' && key.Item2 > 3", (key, _) => key.Item1 == "acme" && key.Item2 > 3, null),
        ];

        // This record is older than the member Language, and so has its default.
        KeyValue first = Node.Store.Range(KeyRange.Prefix("orders/r/")).KeyValues[0];
        JsonObject old = JsonNode.Parse(first.Value.Span)!.AsObject();
        Assert.That(old.Remove("Language") || old.Remove("language"));
        await Node.Store.PutAsync(first.Key, JsonSerializer.SerializeToUtf8Bytes(old));

        MapState state = await MapState.ReadAsync(Node.Store, new("orders"), ReadConsistency.Linearizable, default);
        foreach ((string text, Expression<Func<(string, int), Order, bool>> lambda, string? index) in filters)
        {
            List<string> expected = await orders
                .Where(lambda)
                .Select((key, _) => $"{key.Item1},{key.Item2}")
                .ToListAsync();
            WrittenQuery written = new(state, text, order: null);
            using QueryRun run = written.Start(Node.Store);
            List<string> found = await run.RowsAsync(written.Query, mayStopEarly: false, default)
                .Select(row => RecordKeyText.Show(row.Place.Id))
                .ToListAsync();

            Assert.That(expected, Has.Count.InRange(1, 11), text);
            Assert.That(found, Is.EqualTo(expected), text);
            Assert.That(written.LeftOut, Is.Null, text);
            Assert.That(
                run.Explain().IndexName,
                Is.EqualTo((await orders.Where(lambda).ExplainAsync()).IndexName),
                text
            );
            string[] serving =
            [
                .. written
                    .Indexes.Added.Where(one =>
                        new QueryPlanner(written, written.Query).By(one).Any(plan => plan.Served.Count > 0)
                    )
                    .Select(one => one.Name),
            ];
            Assert.That(serving.SingleOrDefault(), Is.EqualTo(index), text);
        }
    }

    [Test]
    public async Task The_command_sorts_limits_counts_and_explains()
    {
        await AddOrdersAsync();
        string[] newest = ["find", "orders", "--order-by", "PlacedAt desc", "--limit", "2"];
        Assert.That(KeysOf(await OutputAsync(newest)), Is.EqualTo(["zeta,11", "acme,10"]));
        Assert.That(await OutputAsync([.. newest, "-o", "json"]), Does.Contain("\"more\":true"));
        Assert.That(await OutputAsync([.. newest, "--explain"]), Does.StartWith("index\tplaced\nread\t3\nused\t2\n"));
        Assert.That(
            KeysOf(await OutputAsync("find", "orders", "--order-by", "Count % 2, key desc", "--limit", "1")),
            Is.EqualTo(["acme,10"])
        );

        Assert.That(await OutputAsync("find", "orders", "--where", "Status == Paid", "--count"), Is.EqualTo("4\n"));
        Assert.That(await OutputAsync("find", "orders", "--where", "Count < 0", "--count"), Is.EqualTo("0\n"));
        Assert.That((await MapAsync("find", "orders", "--where", "Count < 0")).Code, Is.EqualTo(3));
        Assert.That(
            await OutputAsync("find", "orders", "--where", "Count == 3", "--explain"),
            Is.EqualTo("index\tnone\nread\t12\nused\t1\nadvice\tAddIndex(\"count\", x => x.Count);\n")
        );
    }

    [Test]
    public async Task A_text_that_does_not_fit_is_refused_with_a_hint()
    {
        await AddOrdersAsync();
        MapState state = await MapState.ReadAsync(Node.Store, new("orders"), ReadConsistency.Linearizable, default);
        (string Text, string Hint)[] mistakes =
        [
            ("Emial == 'a'", "Email?"),
            ("Status == Payd", "Paid?"),
            ("Status > Open", "Status in ["),
            ("Email = 'a'", "=="),
            ("Email == 'a", "as in C#"),
            ("Count == 1 Price", "as in C#"),
            ("Count == 'many'", "42"),
            ("Count", "compare it"),
            ("Email == Count", "same type"),
            ("Tags == 'a'", "Any"),
            ("key == 1", "key.Item2"),
            ("o => o.Count == 1", "directly"),
            (new string('(', 100_000), "several queries"),
            (string.Concat(Enumerable.Repeat("Count + ", 200)) + "1 == 2", "several queries"),
        ];
        foreach ((string text, string hint) in mistakes)
        {
            Assert.That(
                () => new WrittenQuery(state, text, order: null),
                Throws.TypeOf<QueryTextException>().With.Property("Fix").Contains(hint)
            );
        }

        Assert.That((await MapAsync("find", "orders", "--order-by", "Emial")).Code, Is.EqualTo(2));
    }

    [Test]
    public async Task Records_that_need_the_application_are_named_and_older_versions_are_compared_as_stored()
    {
        await AddCustomersAsync();
        await PutAsync("customers/r/00000000000000000008", """{"Email":"bob@x"}""");
        CommandRun partial = await MapAsync("find", "customers", "--where", "Name != 'Zoë'");
        Assert.That((partial.Code, KeysOf(partial.Output).Single()), Is.EqualTo((8, "7")));
        Assert.That(partial.Error, Does.Contain("such as 8."));
        Assert.That(
            await Advice.FollowAsync(partial.Error, "loom map get customers KEY", Node.Endpoint, ("KEY", "8")),
            Does.Contain("bob@x")
        );

        LoomMap<long, Customer> next = new(Node.Store, "customers");
        next.SetVersion(2, (_, _) => new("Upgraded", "up@x"));
        await next.PutAsync(9, new("Ann", "other@x"));
        CommandRun stored = await MapAsync("find", "customers", "--where", "Email in ['ann@x', 'other@x']");
        Assert.That(KeysOf(stored.Output), Is.EqualTo(["7", "9"]), stored.Error);
        Assert.That(stored.Error, Does.Contain("older version"));
        Assert.That(Node.Store.IndexesOf("customers").Single().VerifiedVersion, Is.Not.EqualTo(2));
    }

    [Test]
    public async Task A_map_without_a_shape_is_read_by_the_types_of_the_values_and_one_without_JSON_by_key()
    {
        await PutAsync("raw/r/a", """{"Size":{"Width":1.5}}""");
        await PutAsync("raw/r/b", """{"Size":{"Width":3}}""");
        await PutAsync("raw/r/c", "{}");
        Assert.That(KeysOf(await OutputAsync("find", "raw", "--where", "Size.Width < 2")), Is.EqualTo(["a"]));
        Assert.That((await MapAsync("find", "raw", "--where", "key == 'a'")).Code, Is.EqualTo(2));

        LoomMap<int, byte[]> blobs = new(Node.Store, "blobs");
        await blobs.PutAsync(1, [0xFF]);
        await blobs.PutAsync(2, [0xFE]);
        Assert.That(
            KeysOf(await OutputAsync("find", "blobs", "--where", "key > 0", "--order-by", "key desc")),
            Is.EqualTo(["2", "1"])
        );
        Assert.That((await MapAsync("find", "blobs", "--where", "Size == 1")).Code, Is.EqualTo(2));
    }

    [Test]
    public async Task A_division_by_zero_names_its_record_and_the_advised_condition_avoids_it()
    {
        await new LoomMap<int, Share>(Node.Store, "shares").LoadAsync([new(1, 0), new(2, 1)], share => share.Cents);

        CommandRun failed = await MapAsync("find", "shares", "--where", "Cents / People > 0");

        Assert.That(failed.Code, Is.EqualTo(2), failed.Error);
        Assert.That(failed.Error, Does.Contain("divides by zero").And.Contain("shares/r/"));
        string found = await OutputAsync("find", "shares", "--where", "People != 0 && Cents / People > 0");
        Assert.That(KeysOf(found), Is.EqualTo(["2"]));
    }

    private async Task<LoomMap<(string, int), Order>> AddOrdersAsync(JsonSerializerOptions? json = null)
    {
        LoomMap<(string, int), Order> orders = json is null
            ? new(Node.Store, "orders")
            : new(
                Node.Store,
                "orders",
                LoomSerializer.Json<Order>(
                    new JsonSerializerOptions(json) { Converters = { new JsonStringEnumConverter() } }
                )
            );
        orders.AddIndex("email", o => o.Email.ToLowerInvariant());
        orders.AddIndex("status", o => o.Status);
        orders.AddIndex("total", o => o.Price * o.Count);
        orders.AddIndex("rest", o => (o.Count + 1) % 3);
        orders.AddIndex("placed", o => o.PlacedAt);
        orders.AddIndex("city", o => o.Address!.City);
        orders.AddIndex("extra", o => o.Extra["a b"]);
        orders.AddIndex("language", o => o.Language);
        orders.AddListIndex("tag", o => o.Tags);
        orders.AddListIndex("sku", o => o.Lines.Select(line => line.Sku));
        for (int i = 0; i < 12; i++)
        {
            Order order = new($"U{i}@x", (Status)(i % 3), i * 0.5m, i, Noon.AddDays(i))
            {
                Marks = ((Marks[])[Marks.None, Marks.Gift, Marks.Urgent, Marks.Both])[i % 4],
                Address = i % 4 == 0 ? null : new(i % 2 == 0 ? "Oslo" : "Bergen"),
                Tags = [.. Enumerable.Range(0, i % 4).Select(n => $"t{n}")],
                Lines = [.. Enumerable.Range(1, i % 3).Select(n => new Line(n))],
                Extra = new() { ["a b"] = i % 2 },
                Payment = i % 2 == 0 ? new Cash() : new Card(i % 3),
                Language = "nb",
            };
            await orders.PutAsync((i % 2 == 0 ? "acme" : "zeta", i), order);
        }

        return orders;
    }

    private sealed record Order(
        string Email,
        Status Status,
        decimal Price,
        int Count,
        DateTime PlacedAt,
        string Language = "en"
    )
    {
        public Marks Marks { get; init; }

        public Address? Address { get; init; }

        public string[] Tags { get; init; } = [];

        public List<Line> Lines { get; init; } = [];

        public Dictionary<string, int> Extra { get; init; } = [];

        public Payment? Payment { get; init; }
    }

    private sealed record Address(string City);

    private sealed record Line(int Sku);

    [JsonDerivedType(typeof(Cash), "cash")]
    [JsonDerivedType(typeof(Card), "card")]
    private abstract record Payment;

    private sealed record Cash : Payment;

    private sealed record Card(int Digits) : Payment;

    private sealed record Share(int Cents, int People);
}
