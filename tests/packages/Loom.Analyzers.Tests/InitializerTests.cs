using System.Globalization;
using System.Text.RegularExpressions;
using Loom.Analyzers.Tests.Support;
using Microsoft.CodeAnalysis;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: an initializer that a read would not run is an error, and the line in its message makes it count.</summary>
internal sealed class InitializerTests
{
    private const string UsesMap = """store.Map<int, Item>("items");""";
    private const string Unseen = "public record Part(string Name) { public int Count { get; init; } = 3; }";

    /// <summary>It stores a record without the member X, and compares the X that it reads with that of a new object.</summary>
    private const string ReadsOldRecord = """
        await store.Map<int, Old>("items").PutAsync(1, new Old("a"));
        Item read = (await store.Map<int, Item>("items").GetAsync(1))!;
        return read.Name == "a" && Json(read.X) == Json(new Item("a").X);
        static string Json(object? value) => System.Text.Json.JsonSerializer.Serialize(value);
        """;

    private const string Others = "record Old(string Name); enum State { New, Open, Closed }";

    [TestCase("int", "3", "[DefaultValue(3)]")]
    [TestCase("int?", "0", "[DefaultValue(0)]")]
    [TestCase("long", "2 * 3", "[DefaultValue(6L)]")]
    [TestCase("short", "-3", "[DefaultValue((short)-3)]")]
    [TestCase("double", "2", "[DefaultValue(2d)]")]
    [TestCase("decimal", "2.5m", """[DefaultValue(typeof(decimal), "2.5")]""")]
    [TestCase("decimal?", "2", """[DefaultValue(typeof(decimal), "2")]""")]
    [TestCase("bool", "true", "[DefaultValue(true)]")]
    [TestCase("string", "\"a\\\"b\"", "[DefaultValue(\"a\\\"b\")]")]
    [TestCase("string?", "string.Empty", "[DefaultValue(\"\")]")]
    [TestCase("State", "State.Open", "[DefaultValue(State.Open)]")]
    [TestCase("TimeSpan", "TimeSpan.FromHours(1)", "private Item() : this(default(string)!) { }")]
    [TestCase("List<int>", "[1]", "private Item() : this(default(string)!) { }")]
    [TestCase("List<int>?", "[]", "private Item() : this(default(string)!) { }")]
    public async Task After_the_advice_an_old_record_has_the_default(string type, string value, string line) =>
        await CheckAdviceAsync(
            $"record Item(string Name) {{ /*Item*/ /*X*/ public {type} X {{ get; init; }} = {value}; }}",
            line
        );

    [TestCase(
        "class Item { /*Item*/ public Item(string name) => Name = name.Trim(); public string Name { get; } public int[] X { get; } = [1]; }",
        "private Item() { }"
    )]
    [TestCase(
        "record struct Item(string Name) { /*Item*/ public int[] X { get; init; } = [1]; }",
        "public Item() : this(default(string)!) { }"
    )]
    [TestCase(
        """record Item(string Name = "b") { /*Item*/ public int[] X { get; init; } = [1]; }""",
        """private Item() : this("b") { }"""
    )]
    [TestCase(
        "/*method*/ class Item(string name) { public string Name { get; } = name.Trim(); public int[] X { get; } = [1]; }",
        "[method: JsonConstructor]"
    )]
    [TestCase(
        "abstract record Base(string Name) { public int[] X { get; init; } = [1]; } record Item(string Name) : Base(Name) { /*Item*/ }",
        "private Item() : this(default(string)!) { }"
    )]
    [TestCase(
        "abstract class Base { /*Base*/ protected Base(string name) => Name = name.Trim(); public string Name { get; } public int[] X { get; } = [1]; } class Item : Base { /*Item*/ public Item(string name) : base(name) { } }",
        "private Item() { } protected Base() { }"
    )]
    [TestCase(
        "record Item(string Name) { /*Item*/ [JsonIgnore] public int X { get; set; } = 3; }",
        "private Item() : this(default(string)!) { }"
    )]
    [TestCase(
        "class Item(string name) { /*Item*/ readonly Lock gate = new(); public string Name { get; } = name; public bool X => gate is not null; }",
        "private Item() : this(default(string)!) { }"
    )]
    public async Task The_advice_fits_each_form_of_class(string types, string lines) =>
        await CheckAdviceAsync(types, lines);

    [TestCase("HashSet<string> tags = new(StringComparer.OrdinalIgnoreCase);")]
    [TestCase("Lazy<int> cache = new(() => 1);")]
    [TestCase("event Action Changed = () => { };")]
    [TestCase("""[NotMapped] public string Note { get; set; } = "";""")]
    [TestCase("DateTime _seen = DateTime.UtcNow; [JsonIgnore] public DateTime Seen => _seen;")]
    [TestCase("Old inner = new(\"a\");")]
    public async Task Other_members_that_a_read_would_leave_wrong_are_errors(string member) =>
        Assert.That(
            await new Source(UsesMap, $"record Item(string Name) {{ {member} }} {Others}").ErrorsAsync(),
            Has.Length.EqualTo(1)
        );

    [Test]
    public async Task Harmless_initializers_are_no_errors_and_an_old_record_gets_their_values()
    {
        Source source = new(
            """
            await store.PutAsync("item", new Old("a"));
            Item read = (await store.GetAsync<Item>("item"))!;
            return (read.A.Count, read.B.Count, read.C.Length, read.D.Length, read.E.Count, read.Events.Count, read.Tries);
            """,
            Others
                + """
                record Item(string Name, int Size = 5)
                {
                    static readonly object Gate = new();
                    const int Max = 3;
                    public string Name { get; init; } = Name.Trim();
                    public List<int> A { get; } = [];
                    public IDictionary<int, int> B { get; } = new Dictionary<int, int>();
                    public int[] C { get; } = Array.Empty<int>();
                    public ImmutableArray<int> D { get; } = ImmutableArray<int>.Empty;
                    public HashSet<int> E { get; } = new();
                    [NotMapped] public List<string> Events { get; } = [];
                    [DefaultValue(Max)] public int Tries { get; } = Max;
                    int _limit = 4;
                    [DefaultValue(4)] public int Limit => _limit;
                    decimal zero = 0; bool no = false; int? none = null; State state = State.New; Guid empty = Guid.Empty;
                    DateTime never = default; TimeSpan span = new(); int? unset = default;
                    Guid id = Guid.NewGuid(); DateTimeOffset due = DateTimeOffset.UtcNow.AddDays(1);
                }
                record Texts(int Id) { string a = ""; string b = string.Empty; string c = null!; Old d = default!; }
                class TextMap(ILoomStore store) : LoomMap<int, Texts>(store, "texts");
                """
        );

        Assert.That(await source.ErrorsAsync(), Is.Empty);
        Assert.That(await source.RunAsync(), Is.EqualTo((0, 0, 0, 0, 0, 0, 3)));
    }

    [TestCase("""new LoomMap<int, Part>(store, "m");""", "")]
    [TestCase("""LoomMap<int, Part> map = new(store, "m", LoomSerializer.Json<Part>());""", "")]
    [TestCase("", """class Parts(ILoomStore store) : LoomMap<int, Part>(store, "m");""")]
    [TestCase(
        "",
        """class ById<T>(ILoomStore store) : LoomMap<int, T>(store, "m"); class Parts : ById<Part> { Parts(ILoomStore store) : base(store) { } }"""
    )]
    [TestCase("""await store.PutAsync("k", new Part("a")); await store.GetAsync<Part>("k");""", "")]
    [TestCase("""await store.CommitAsync(t => t.Put("k", new[] { new Part("a") }));""", "")]
    [TestCase("""await store.Jobs("q").EnqueueAsync(new Part("a"));""", "")]
    [TestCase(
        "",
        "abstract class Handler : IJobHandler<Part> { public abstract Task RunAsync(Part part, JobContext job, CancellationToken ct); }"
    )]
    [TestCase(UsesMap, "record Item(Dictionary<int, IEnumerable<Part>> Parts, Item? Next);")]
    [TestCase(UsesMap, "class Item(Part part) { public string Name => part.Name; }")]
    [TestCase(UsesMap, "record Box<T>(T Value, Box<List<T>>? More); record Item(Box<Part> Box);")]
    [TestCase(UsesMap, "class Parts : List<Part>; record Item(Parts Parts);")]
    [TestCase(
        UsesMap,
        """[JsonDerivedType(typeof(Kit), "kit")] interface Item; record Kit((int, Part)? Main) : Item;"""
    )]
    public async Task Each_way_to_store_a_class_finds_its_initializer(string body, string types)
    {
        Diagnostic[] errors = await new Source(body, Unseen + types).ErrorsAsync();

        Assert.That(errors.Select(one => one.Id), Is.EqualTo(["LOOMMAP001"]));
        Assert.That(errors[0].Location.SourceSpan.Start, Is.EqualTo(Unseen.IndexOf('3', StringComparison.Ordinal)));
    }

    [TestCase("""await store.CommitAsync(t => new Part("a"));""", "")]
    [TestCase("""new LoomMap<int, Part>(store, "m", LoomSerializer.MessagePack<Part>());""", "")]
    [TestCase(
        "",
        """class Parts(ILoomStore store, ILoomSerializer<Part> own) : LoomMap<int, Part>(store, "m", own);"""
    )]
    [TestCase(
        UsesMap,
        "record Item([property: JsonIgnore] Part Part, Func<Part> Make, Id<Part> Id); record Id<T>(int Value);"
    )]
    [TestCase(UsesMap, "record Item([property: JsonConverter(typeof(object))] Part Part);")]
    [TestCase(UsesMap, "class Item { public int Count { get; set; } = 3; }")]
    public async Task A_class_that_Loom_does_not_read_without_a_constructor_is_no_error(string body, string types) =>
        Assert.That(await new Source(body, Unseen + types).ErrorsAsync(), Is.Empty);

    /// <summary>Copies each line of the message to the comment that names its place, and runs the result.</summary>
    private static async Task CheckAdviceAsync(string types, string lines)
    {
        Diagnostic error = (await new Source(ReadsOldRecord, types + Others).ErrorsAsync()).Single();
        MatchCollection advice = Regex.Matches(error.GetMessage(CultureInfo.InvariantCulture), @"Add `(.*?)` to (\w+)");
        Assert.That(string.Join(' ', advice.Select(one => one.Groups[1].Value)), Is.EqualTo(lines));

        foreach (Match one in advice)
        {
            string line = one.Groups[1].Value;
            string place = line.StartsWith("[method:", StringComparison.Ordinal) ? "method" : one.Groups[2].Value;
            types = types.Replace($"/*{place}*/", line, StringComparison.Ordinal);
        }

        Source advised = new(ReadsOldRecord, types + Others);
        Assert.That(await advised.ErrorsAsync(), Is.Empty);
        Assert.That(await advised.RunAsync(), Is.True);
    }
}
