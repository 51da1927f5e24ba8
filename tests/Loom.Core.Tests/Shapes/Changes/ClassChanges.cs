namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>The changes that <see cref="ClassChangeTests"/> deploys.</summary>
/// <remarks>
/// The kinds are those of the EF Core migrations of Kavita and Jellyfin. Most of Kavita's add a bool, a text that may be null, an
/// int or a time. Then come dropped and renamed columns, and a few changes of a default or a type. Jellyfin mostly changes whether
/// a column may be null. What a relational schema keeps in tables of its own is here a list or an object in the record.
/// </remarks>
internal static class ClassChanges
{
    /// <summary>The types that all releases share.</summary>
    public const string SharedTypes = """
        [JsonConverter(typeof(JsonStringEnumConverter<Stage>))] public enum Stage { Open, Paid, Sent }
        public enum Level { Low, Middle, High }
        [Flags] public enum Rights { None = 0, Read = 1, Write = 2 }
        public record Address(string City);
        public readonly record struct Size(int Width, int Height);
        [JsonConverter(typeof(OrderIdJson))] public readonly record struct OrderId(long Value);
        public class OrderIdJson : JsonConverter<OrderId>
        {
            public override OrderId Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => new(reader.GetInt64());
            public override void Write(Utf8JsonWriter writer, OrderId id, JsonSerializerOptions options) => writer.WriteNumberValue(id.Value);
        }
        """;

    private const string Noon = "new DateTime(2020, 1, 1, 12, 0, 0, DateTimeKind.Utc)";
    private const string Epoch = "DateTime.UnixEpoch";
    private const string Id = "Guid.AllBitsSet";

    public static ClassChange[] All { get; } = [.. Added(), .. Removed(), .. Retyped(), .. InElements()];

    private static ClassChange[] Added() =>
        [
            Add("bool", "false", "true"),
            AddWithDefault("bool", "true", "false"),
            Add("bool?", "null", "false"),
            Add("string?", "null", "\"x\""),
            Add("string", "\"\"", "\"x\""),
            AddWithDefault("string", "\"en\"", "\"de\""),
            AddWithDefault("string?", "\"#000000\"", "null"),
            Add("int", "0", "7"),
            AddWithDefault("int", "100", "0"),
            Add("int?", "null", "0"),
            AddWithDefault("long", "-1", "5_000_000_000"),
            AddWithDefault("float", "0.5f", "2"),
            Add("decimal", "0", "9.99m"),
            AddWithDefault("decimal", "2.5m", "0"),
            Add("DateTime", "default", Noon),
            AddWithDefault("DateTime", Noon, Epoch),
            Add("DateTimeOffset?", "null", Noon),
            AddWithDefault("TimeSpan", "TimeSpan.FromMinutes(5)", "TimeSpan.Zero"),
            Add("Guid", "default", Id),
            Add("Guid?", "null", Id),
            Add("Level", "Level.Low", "Level.High"),
            AddWithDefault("Stage", "Stage.Paid", "Stage.Open"),
            AddWithDefault("Rights", "Rights.Read | Rights.Write", "Rights.Read"),
            Add("byte[]?", "null", "[1, 2]"),
            Add("List<string>", "[]", "[\"x\"]"),
            AddWithDefault("List<string>", "[]", "[\"x\"]"),
            Add("Dictionary<string, int>", "[]", "new() { [\"x\"] = 1 }"),
            Add("Address?", "null", "new(\"Rome\")"),
            Add("Address", "null", "new(\"Rome\")"),
            Add("Size", "default", "new(3, 4)"),
            new("another default", new("int", "1", "2") { Default = "5" }, new("int", "1", "2") { Default = "10" }),
            new(
                "another default for a column that was added",
                new("int", "5", "2") { Default = "5" },
                new("int", "5", "2") { Default = "10" }
            )
            {
                HasEarlierRecord = true,
            },
        ];

    private static ClassChange[] Removed() =>
        [
            new("drop int", new("int", "7", "0"), Column.None),
            new("drop string?", new("string?", "\"x\"", "null"), Column.None),
            new("drop List<int>", new("List<int>", "[1]", "[]") { Default = "[]" }, Column.None),
            Rename(new("int", "1", "2")),
            Rename(new("string", "\"x\"", "\"y\"")),
            Rename(new("bool", "false", "true") { Default = "true" }),
        ];

    private static ClassChange[] Retyped() =>
        [
            Retype("int", "long", "1", "2", unfit: "5_000_000_000"),
            Retype("int", "decimal", "1", "2", unfit: "2.5m"),
            Retype("int", "float", "1", "2", unfit: "2.5f"),
            Retype("float", "double", "0.5f", "2", unfit: "0.123456789012"),
            Retype("int", "int?", "1", "2", unfit: "null"),
            Retype("int", "float?", "1", "2", unfit: "null"),
            Retype("string", "string?", "\"x\"", "\"y\""),
            Retype("string?", "string", "\"x\"", "\"y\""),
            Retype("DateTime", "DateTime?", Noon, Epoch, unfit: "null"),
            Retype("DateTime", "DateTimeOffset", Noon, Epoch, "DateTimeOffset.UnixEpoch.ToOffset(new(2, 0, 0))"),
            Retype("List<int>", "HashSet<int>", "[1, 2]", "[3]"),
            Retype("HashSet<int>", "List<int>", "[1, 2]", "[3]", unfit: "[3, 3]"),
            Retype("string[]", "List<string>", "[\"x\"]", "[\"y\"]"),
            Retype("List<int>", "List<decimal>", "[1, 2]", "[3]", unfit: "[2.5m]"),
            Retype(new("double", "0.1", "2"), new("decimal", "0.1m", "2"), unfit: "0.12345678901234567890123m"),
            Retype(new("int", "1", "2"), new("Level", "Level.Middle", "Level.High")),
            Retype(new("int?", "1", "null"), new("Stage?", "Stage.Paid", "null")),
            Retype(new("List<int>", "[1]", "[0, 2]"), new("List<Stage>", "[Stage.Paid]", "[Stage.Open, Stage.Sent]")),
            Retype(new("long", "1", "2"), new("OrderId", "new(1)", "new(2)")),
            Retype(new("string", "\"Paid\"", "\"Sent\""), new("Stage", "Stage.Paid", "Stage.Sent")),
            Retype(new("Stage", "Stage.Paid", "Stage.Sent"), new("string", "\"Paid\"", "\"Sent\""), "\"Lost\""),
            Retype(
                new("Guid", Id, "default"),
                new("string", $"{Id}.ToString()", "Guid.Empty.ToString()"),
                unfit: "\"x\""
            ),
            new(
                "a first derived type",
                new("Payment#", "new(100)", "new(5)") { Types = "public record Payment#(int Amount);" },
                new("Payment#", "new(100)", "new(5)")
                {
                    Types = """
                    [JsonDerivedType(typeof(Refund#), "refund")] public record Payment#(int Amount);
                    public record Refund#(int Amount) : Payment#(Amount);
                    """,
                }
            )
            {
                Unfit = "new Refund#(30)",
            },
        ];

    private static IEnumerable<ClassChange> InElements() =>
        new[]
        {
            Add("int?", "null", "10"),
            Add("string", "\"\"", "\"x\""),
            AddWithDefault("bool", "true", "false"),
            new("drop int", new("int", "7", "0"), Column.None),
            Rename(new("int", "1", "2")),
            Retype("int", "decimal", "1", "2", unfit: "2.5m"),
        }.Select(change =>
            change with
            {
                Name = $"{change.Name}, in the elements of a list",
                Old = change.Old with { IsInList = true },
                New = change.New with { IsInList = true },
            }
        );

    private static ClassChange Add(string type, string inOlderRecords, string other) =>
        new($"add {type}", Column.None, new(type, inOlderRecords, other));

    private static ClassChange AddWithDefault(string type, string value, string other) =>
        new($"add {type} = {value}", Column.None, new(type, value, other) { Default = value });

    private static ClassChange Rename(Column column) =>
        new($"rename {column.Type}", column, column with { Name = "Renamed" });

    private static ClassChange Retype(string from, string to, string first, string second, string? unfit = null) =>
        Retype(new(from, first, second), new(to, first, second), unfit);

    private static ClassChange Retype(Column from, Column to, string? unfit = null) =>
        new($"{from.Type} to {to.Type}", from, to) { Unfit = unfit };
}
