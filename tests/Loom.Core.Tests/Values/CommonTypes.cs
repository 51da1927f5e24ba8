using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using NodaTime;

namespace Loom.Core.Tests.Values;

/// <summary>
/// Values of the types that applications commonly store. Each has a function that shows its state without any help from
/// Loom. packaging/tests/test_nuget.py compiles this file into a native program too, so it uses no test framework.
/// </summary>
internal static partial class CommonTypes
{
    public const string Stored = "stored";
    public const string Refused = "refused";

    private static readonly DateTime Noon = new(2026, 3, 1, 12, 0, 0, 123, 456);

    public static IReadOnlyList<Case> All { get; } =
    [
        Both("UTC DateTime", DateTime.SpecifyKind(Noon, DateTimeKind.Utc), time => $"{time:O}"),
        Neither("local DateTime", DateTime.SpecifyKind(Noon, DateTimeKind.Local), time => $"{time:O}"),
        Both("unspecified DateTime", Noon, time => $"{time:O}"),
        Both("DateTimeOffset", new DateTimeOffset(Noon, TimeSpan.FromHours(5.5)), time => $"{time:O}"),
        Both("DateOnly", DateOnly.FromDateTime(Noon), day => day.DayNumber),
        Both("TimeOnly", TimeOnly.FromDateTime(Noon), time => time.Ticks),
        Both("TimeSpan", TimeSpan.FromTicks(-123456789012345), time => time.Ticks),
        ByFields("NodaTime.Instant", Instant.FromUnixTimeTicks(17723664001234567), time => time.ToUnixTimeTicks()),
        ByFields("NodaTime.LocalDate", new LocalDate(2026, 3, 1), day => (day.Year, day.Month, day.Day)),
        ByFields("NodaTime.Duration", Duration.FromMinutes(90), time => time.TotalMinutes),
        Neither("TimeZoneInfo", TimeZoneInfo.CreateCustomTimeZone("x", TimeSpan.FromHours(1), "x", "x"), zone =>
            zone.Id
        ),
        Both("decimal", 12.500m, amount => amount.ToString(CultureInfo.InvariantCulture)),
        Both("double", 0.1 + 0.2, number => BitConverter.DoubleToInt64Bits(number)),
        Neither("NaN", double.NaN, number => double.IsNaN(number)),
        Both("Int128", Int128.MaxValue, number => number),
        Neither("BigInteger", BigInteger.Pow(10, 30), number => number),
        Neither("Complex", new Complex(1, 2), number => number),
        Both("money as a record", new Price(9.99m, "EUR"), price => price),
        ByFields("money over a private field", Cents.Of(999), cents => cents.Format()),
        Both("Guid", new Guid("0f8fad5b-d9cb-469f-a165-70867728950e"), id => id),
        Both("id as a record struct", new OrderId(7), id => id),
        ByFields("class with a private setter", Wallet.With(100), wallet => wallet.Balance),
        ByFields("class with a field and no getter", new Secret().Keep("x"), secret => secret.Tell()),
        ByFields("class whose constructor changes a value", new Login("pw"), login => login.Password),
        Both("class with a cache and pending events", new Cached { Side = 3 }.Touch(), cached =>
            (cached.Area, cached.Events is null)
        ),
        Both("class with an ignored field", new Counted().Count(), counted => counted.Name),
        Both("flags", FileShare.Read | FileShare.Delete, flags => flags),
        Both("text", "Zoë 😀 \0 \uFFFD", text => text),
        Neither("text cut through an emoji", "a😀"[..2], text => (int)text[1]),
        Both("Uri", new Uri("https://a.example/b?c#d"), uri => uri.AbsoluteUri),
        Both("Version", new Version(1, 2, 3), version => version),
        Neither("IPAddress", IPAddress.Parse("10.0.0.1"), address => address),
        Neither("StringBuilder", new StringBuilder("abc"), text => text),
        Both<byte[]>("bytes", [0, 255], Convert.ToHexString),
        Both<ReadOnlyMemory<float>>("ReadOnlyMemory", new[] { 1f, 2f, 3f }.AsMemory(1), floats =>
            Join(floats.ToArray())
        ),
        Both("List", new List<int>(100) { 2, 1 }, Join),
        Both<IReadOnlyList<int>>("IReadOnlyList", [2, 1], Join),
        Neither<ICollection<int>>("HashSet behind ICollection", new HashSet<int> { 2, 1 }, Join),
        Both("ImmutableArray", ImmutableArray.Create(2, 1), numbers => Join(numbers)),
        Both("Queue", new Queue<int>([2, 1]), Join),
        Neither("Stack", new Stack<int>([2, 1]), Join),
        Neither("ReadOnlyCollection", new ReadOnlyCollection<int>([2, 1]), Join),
        Both("Dictionary", new Dictionary<string, int> { ["b"] = 1, ["a"] = 2 }, Join),
        Both(
            "ConcurrentDictionary",
            new ConcurrentDictionary<int, int>(1, 1000, null)
            {
                [900] = 1,
                [38] = 2,
                [3] = 3,
            },
            pairs => Join(pairs.OrderBy(pair => pair.Key))
        ),
        Neither(
            "Dictionary that ignores case",
            new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 },
            pairs => pairs.ContainsKey("A")
        ),
        Neither(
            "SortedSet with a comparer",
            new SortedSet<int>([1], Comparer<int>.Create((x, y) => y.CompareTo(x))),
            set => set.Comparer.Compare(1, 2)
        ),
        Both("KeyValuePair", KeyValuePair.Create("a", 1), pair => pair),
        ByFields("tuple", (1, "a"), pair => pair),
        Neither<object>("number as object", 5, value => value.GetType()),
        Neither("Dictionary of objects", new Dictionary<string, object> { ["a"] = "b" }, pairs => pairs["a"].GetType()),
        Neither<Animal>("derived class", new Dog { Name = "rex" }, animal => animal.GetType()),
        Both("JsonElement", JsonElement.Parse("""{"a":[1]}"""), json => json.GetRawText()),
        Both("JsonNode", JsonNode.Parse("""{"a":[1]}""")!, json => json.ToJsonString()),
    ];

    private static string Join<T>(IEnumerable<T> elements) => string.Join(' ', elements);

    private static Case<T> Both<T>(string name, T value, Func<T, object> show) =>
        new(name, value, show, Stored, Stored);

    private static Case<T> ByFields<T>(string name, T value, Func<T, object> show) =>
        new(name, value, show, Stored, Refused);

    private static Case<T> Neither<T>(string name, T value, Func<T, object> show) =>
        new(name, value, show, Refused, Refused);

    /// <summary>Gives the serializer that a case is tried with.</summary>
    internal interface ISerializers
    {
        ILoomSerializer<T> Of<T>();
    }

    internal abstract record Case(string Name, string ByDefault, string WithContext)
    {
        /// <summary>Returns "stored", "refused", or else how the value has changed.</summary>
        public abstract string Try(ISerializers serializers);

        public sealed override string ToString() => Name;
    }

    internal sealed record Case<T>(string Name, T Value, Func<T, object> Show, string ByDefault, string WithContext)
        : Case(Name, ByDefault, WithContext)
    {
        public override string Try(ISerializers serializers)
        {
            ILoomSerializer<Box<T>> serializer;
            byte[] bytes;
            try
            {
                serializer = serializers.Of<Box<T>>();
                bytes = serializer.Serialize(new(Value));
            }
            catch (NotSupportedException refusal)
                when (refusal.Message.Contains("Nothing was applied", StringComparison.Ordinal))
            {
                return Refused;
            }

            string read = $"{Show(serializer.Deserialize(bytes).Value)}";
            return read == $"{Show(Value)}" ? Stored : $"changed from {Show(Value)} to {read}";
        }
    }

    internal sealed class OfContext : ISerializers
    {
        public ILoomSerializer<T> Of<T>() =>
            LoomSerializer.Json((JsonTypeInfo<T>)CommonJson.Default.GetTypeInfo(typeof(T))!);
    }

    public sealed record Box<T>(T Value);

    public sealed record Price(decimal Amount, string Currency);

    public readonly record struct OrderId(long Value);

    public readonly struct Cents
    {
        private readonly long cents;

        private Cents(long value) => cents = value;

        public static Cents Of(long value) => new(value);

        public string Format() => $"{cents} ct";
    }

    public sealed class Wallet
    {
        public int Balance { get; private set; }

        public static Wallet With(int balance) => new() { Balance = balance };
    }

    public sealed class Secret
    {
        private string kept = "";

        public Secret Keep(string text)
        {
            kept = text;
            return this;
        }

        public string Tell() => kept;
    }

    public sealed class Login(string password)
    {
        public string Password { get; } = $"hash({password})";
    }

    public sealed class Cached
    {
        private readonly List<object> events = [];

        [JsonIgnore]
        private int? area;

        public int Side { get; set; }

        public int Area => area ??= Side * Side;

        [JsonIgnore, System.ComponentModel.DataAnnotations.Schema.NotMapped]
        public IReadOnlyList<object> Events => events;

        public Cached Touch()
        {
            events.Add(this);
            return this;
        }
    }

    public sealed class Counted
    {
        [JsonIgnore]
        private int uses;

        public string Name { get; set; } = "a";

        public Counted Count()
        {
            uses++;
            return this;
        }
    }

    public class Animal
    {
        public string Name { get; set; } = "";
    }

    public sealed class Dog : Animal;

    [JsonSerializable(typeof(Box<DateTime>))]
    [JsonSerializable(typeof(Box<DateTimeOffset>))]
    [JsonSerializable(typeof(Box<DateOnly>))]
    [JsonSerializable(typeof(Box<TimeOnly>))]
    [JsonSerializable(typeof(Box<TimeSpan>))]
    [JsonSerializable(typeof(Box<Instant>))]
    [JsonSerializable(typeof(Box<LocalDate>))]
    [JsonSerializable(typeof(Box<Duration>))]
    [JsonSerializable(typeof(Box<TimeZoneInfo>))]
    [JsonSerializable(typeof(Box<decimal>))]
    [JsonSerializable(typeof(Box<double>))]
    [JsonSerializable(typeof(Box<Int128>))]
    [JsonSerializable(typeof(Box<BigInteger>))]
    [JsonSerializable(typeof(Box<Complex>))]
    [JsonSerializable(typeof(Box<Price>))]
    [JsonSerializable(typeof(Box<Cents>))]
    [JsonSerializable(typeof(Box<Guid>))]
    [JsonSerializable(typeof(Box<OrderId>))]
    [JsonSerializable(typeof(Box<Wallet>))]
    [JsonSerializable(typeof(Box<Secret>))]
    [JsonSerializable(typeof(Box<Login>))]
    [JsonSerializable(typeof(Box<Cached>))]
    [JsonSerializable(typeof(Box<Counted>))]
    [JsonSerializable(typeof(Box<FileShare>))]
    [JsonSerializable(typeof(Box<string>))]
    [JsonSerializable(typeof(Box<Uri>))]
    [JsonSerializable(typeof(Box<Version>))]
    [JsonSerializable(typeof(Box<IPAddress>))]
    [JsonSerializable(typeof(Box<StringBuilder>))]
    [JsonSerializable(typeof(Box<byte[]>))]
    [JsonSerializable(typeof(Box<ReadOnlyMemory<float>>))]
    [JsonSerializable(typeof(Box<List<int>>))]
    [JsonSerializable(typeof(Box<IReadOnlyList<int>>))]
    [JsonSerializable(typeof(Box<ICollection<int>>))]
    [JsonSerializable(typeof(Box<ImmutableArray<int>>))]
    [JsonSerializable(typeof(Box<Queue<int>>))]
    [JsonSerializable(typeof(Box<Stack<int>>))]
    [JsonSerializable(typeof(Box<ReadOnlyCollection<int>>))]
    [JsonSerializable(typeof(Box<Dictionary<string, int>>))]
    [JsonSerializable(typeof(Box<ConcurrentDictionary<int, int>>))]
    [JsonSerializable(typeof(Box<SortedSet<int>>))]
    [JsonSerializable(typeof(Box<KeyValuePair<string, int>>))]
    [JsonSerializable(typeof(Box<(int, string)>))]
    [JsonSerializable(typeof(Box<object>))]
    [JsonSerializable(typeof(Box<Dictionary<string, object>>))]
    [JsonSerializable(typeof(Box<Animal>))]
    [JsonSerializable(typeof(Box<JsonElement>))]
    [JsonSerializable(typeof(Box<JsonNode>))]
    private sealed partial class CommonJson : JsonSerializerContext;
}
