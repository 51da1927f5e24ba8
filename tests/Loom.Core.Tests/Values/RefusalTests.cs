using System.Collections.ObjectModel;
using System.ComponentModel.DataAnnotations.Schema;
using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Values;
using Loom.TestNodes;
using MessagePack;
using NUnit.Framework;
using static Loom.Core.Tests.Values.Trials;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: a value that would not come back is refused with its path. Each test then follows the advice.</summary>
[OnEachStore]
public sealed partial class RefusalTests
{
    [Test]
    [Needs(Need.OwnStore)]
    public void A_value_in_a_member_of_the_type_object()
    {
        RequireRefusal(new Box<object>(5), "Box.Value", "declare it with its real type");
        RequireRefusal<object>(5, "Object", "JsonElement");
        Assert.That(Copy(new Box<int>(5)).Value, Is.EqualTo(5));
        Assert.That(Copy(new Box<object>(JsonElement.Parse("[5]"))).Value.ToString(), Is.EqualTo("[5]"));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_plain_key_tests_an_object_as_its_real_type()
    {
        await using SuiteStore test = new();
        await test.Store.PutAsync<object>("k", new Box<int>(5));
        Assert.That(await test.Store.GetAsync<Box<int>>("k"), Is.EqualTo(new Box<int>(5)));
        Assert.That(
            async () => await test.Store.PutAsync<object>("k", new Stack<int>([1, 2])),
            Throws.TypeOf<NotSupportedException>()
        );
        Assert.That(ValueFormat.ReadsAllBack);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_derived_value_after_many_of_the_base_type()
    {
        Assert.That(Copy(new Box<List<Shape>>([new()])).Value, Has.Count.EqualTo(1));
        RequireRefusal(
            new Box<List<Shape>>([new(), new Circle(2)]),
            "Box.Value[1]",
            "Mark Shape with [JsonDerivedType(typeof(Circle)"
        );
        RequireRefusal(new Box<IShape>(new Circle(2)), "Box.Value", "Mark IShape with [JsonDerivedType(typeof(Circle)");
        Assert.That(Copy(new Box<INamedShape>(new Circle(2))).Value, Is.EqualTo(new Circle(2)));

        RequireRefusal(
            LoomSerializer.MessagePack<Box<Shape>>(),
            new(new Circle(2)),
            "Box.Value",
            "[MessagePackObject(true), UnionTag<Circle>(0)]"
        );
        Assert.That(
            Copy(new(new Square(2)), LoomSerializer.MessagePack<Box<PackedShape>>()).Value,
            Is.EqualTo(new Square(2))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_comparer()
    {
        RequireRefusal(
            new Box<HashSet<string>>(new(StringComparer.OrdinalIgnoreCase)),
            "Box.Value",
            "class Tags() : HashSet<string>"
        );
        Assert.That(Copy(new Box<Tags>(["a"])).Value.Contains("A"));
        Assert.That(Copy(new Box<HashSet<string>>(new(["a"], StringComparer.Ordinal))).Value, Has.Count.EqualTo(1));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_collection_that_JSON_cannot_make_again()
    {
        RequireRefusal(new Box<List<Stack<int>>>([new([1, 2])]), "Box.Value[0]", "in a List");
        RequireRefusal(new Box<ReadOnlyCollection<int>>(new([1])), "Box.Value", "in a List");
        RequireRefusal(new Box<Three>(default), "Box.Value", "in a List");
        RequireRefusal(
            new Box<Dictionary<Circle, int>>(new() { [new(1)] = 1 }),
            "Box.Value",
            "as keys, or keep the entries in a List"
        );
        Assert.That(
            Copy(new Box<List<KeyValuePair<Circle, int>>>([new(new(1), 2)])).Value[0].Key,
            Is.EqualTo(new Circle(1))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_property_of_a_collection() =>
        RequireRefusal(new Page { Total = 9 }, "Page.Total", "Keep the collection in a property");

    [Test]
    [Needs(Need.OwnStore)]
    public void A_sequence_that_can_be_read_only_once()
    {
        Queue<int> queue = new([1, 2]);
        IEnumerable<int> Drain()
        {
            while (queue.TryDequeue(out int number))
            {
                yield return number;
            }
        }

        RequireRefusal(LoomSerializer.Json<Box<IEnumerable<int>>>(), new(Drain()), "Box.Value", "Nothing");
        Assert.That(
            Copy(new Box<IEnumerable<int>>(Enumerable.Range(1, 2).Select(n => n * 2))).Value,
            Is.EqualTo(new[] { 2, 4 })
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_type_of_the_runtime_that_JSON_does_not_know()
    {
        BigInteger large = BigInteger.Pow(10, 30);
        RequireRefusal(new Box<BigInteger>(large), "Box.Value", "[JsonConverter]");
        Assert.That(Copy(new Converted(large)).Tell(), Is.EqualTo(large));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Broken_text()
    {
        string cut = "a😀"[..2];
        RequireRefusal(new Box<string>(cut), "Box.Value", "store it as bytes");
        RequireRefusal(new Box<char>(cut[1]), "Box.Value", "whole characters");
        RequireRefusal(new Dictionary<string, int> { [cut] = 1 }, "Dictionary[0]", "whole characters");
        Assert.That(Copy(new Box<string>("a😀")).Value, Is.EqualTo("a😀"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_cycle()
    {
        Parent parent = new();
        parent.Children.Add(new() { Parent = parent, Known = parent });
        RequireRefusal(parent, "Parent.Children[0].Parent", "Only if Child.Parent need not be stored");
        RequireRefusal(
            LoomSerializer.Json<Parent>(new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.IgnoreCycles }),
            parent,
            "Parent.Children[0].Parent",
            "Nothing"
        );
        RequireRefusal(LoomSerializer.MessagePack<Parent>(), parent, "Parent", "Nothing");

        Parent preserved = Copy(
            parent,
            LoomSerializer.Json<Parent>(new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve })
        );
        Assert.That(preserved.Children[0].Parent, Is.SameAs(preserved));
        parent.Children[0].Parent = null;
        Assert.That(Copy(parent).Children[0].Known, Is.Null);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_value_that_is_left_out_and_has_another_default()
    {
        Assert.That(Copy(new Sparse { Count = 1 }).Count, Is.EqualTo(1));
        RequireRefusal(new Sparse { Count = 0 }, "Sparse.Count", "ignore condition");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_lazy_value_that_a_read_does_not_make()
    {
        RequireRefusal(new LazyInBody(2), "LazyInBody.Twice", "parameterless constructor");
        Assert.That(Copy(new LazyMended(2)).Twice, Is.EqualTo(4));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_hash_code_that_a_constructor_has_computed() =>
        Assert.That(
            () => Copy(new Hashed("a")),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("Hashed.hashCode may be state")
        );

    [Test]
    [Needs(Need.OwnStore)]
    public void A_getter_that_throws() =>
        RequireRefusal(new Failure(null), "Failure.Length", "Only if Failure.Length need not");

    [Test]
    [Needs(Need.OwnStore)]
    public void A_field_for_which_JSON_has_no_metadata()
    {
        Assert.That(
            LoomSerializer.Json<Encoder>,
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("[JsonIgnore]")
        );
        Assert.That(Copy(new IgnoringEncoder()).Size("é"), Is.EqualTo(2));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_context_and_MessagePack_set_only_public_members()
    {
        Basket basket = new();
        Assert.That(Copy(basket, LoomSerializer.Json(RefusalJson.Default.Basket)).Items, Is.Empty);
        basket.Add("tea");
        RequireRefusal(
            LoomSerializer.Json(RefusalJson.Default.Basket),
            basket,
            "Basket.Items",
            "a parameter in a [JsonConstructor]"
        );
        RequireRefusal(LoomSerializer.MessagePack<Basket>(), basket, "Basket.Items", "a parameter in the constructor");

        Assert.That(
            Copy(new(["tea"]), LoomSerializer.Json(RefusalJson.Default.OpenBasket)).Items,
            Is.EqualTo(new[] { "tea" })
        );
        Assert.That(Copy(new(["tea"]), LoomSerializer.MessagePack<OpenBasket>()).Items, Is.EqualTo(new[] { "tea" }));
        Assert.That(Copy(basket).Items, Is.EqualTo(new[] { "tea" }));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_context_refuses_a_private_setter_before_it_reads_a_stored_value_as_zero()
    {
        Assert.That(
            () => LoomSerializer.Json(RefusalJson.Default.Wallet),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("Wallet.Balance")
                .And.Message.Contains("[JsonConstructor]")
        );
        Assert.That(Copy(new(100), LoomSerializer.Json(RefusalJson.Default.OpenWallet)).Balance, Is.EqualTo(100));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Caches_and_computed_times_are_no_loss()
    {
        ILoomSerializer<Clocked>[] all =
        [
            LoomSerializer.Json<Clocked>(),
            LoomSerializer.Json(RefusalJson.Default.Clocked),
            LoomSerializer.MessagePack<Clocked>(),
        ];
        foreach (ILoomSerializer<Clocked> serializer in all)
        {
            Clocked put = new() { Side = 3, Since = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc) };
            put.Visit();
            Clocked read = Copy(put, serializer);
            Assert.That((read.Area, read.Since.Kind, read.Visit()), Is.EqualTo((9, DateTimeKind.Utc, 1)));
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_converter_or_a_serializer_of_the_application_that_loses_something()
    {
        RequireRefusal(new Box<Rounded>(new(1.5)), "Box.Value.Number", "converter");
        Assert.That(Copy(new Box<Rounded>(new(2))).Value.Number, Is.EqualTo(2));
        RequireRefusal(new FirstLetter(), new("ab"), "Box.Value", "your serializer");
        Assert.That(Copy(new("a"), new FirstLetter()).Value, Is.EqualTo("a"));
    }

    /// <summary>Production does not read these back, so the serializer itself must be exact for them.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public void The_edges_of_plain_scalars_come_back()
    {
        RequireExact(Unit.Mb, Unit.MB, (Unit)(-7));
        RequireExact(double.Epsilon, double.MaxValue, -0.0);
        RequireExact(decimal.MinValue, 0.0000000000000000000000000001m);
        RequireExact(DateTime.MinValue, DateTime.SpecifyKind(DateTime.MaxValue, DateTimeKind.Utc));
        RequireExact(DateTimeOffset.MinValue, DateTimeOffset.MaxValue);
        RequireExact(TimeSpan.MinValue, TimeSpan.MaxValue);
        RequireExact('\0', '\uFFFF');

        static void RequireExact<T>(params T[] values)
        {
            Assert.That(IsSkipped(values));
            Assert.That(Copy(values), Is.EqualTo(values));
        }
    }

#pragma warning disable CA1708 // The names differ only by case on purpose.
    internal enum Unit
    {
        Mb,
        MB,
    }
#pragma warning restore CA1708

    public interface IShape;

    [JsonDerivedType(typeof(Circle), "circle")]
    public interface INamedShape;

    public sealed record Box<T>(T Value);

    public record Shape;

    public sealed record Circle(int Radius) : Shape, IShape, INamedShape;

    [MessagePackObject(true), UnionTag<Square>(0)]
    public abstract record PackedShape;

    public sealed record Square(int Side) : PackedShape;

    public sealed class Tags() : HashSet<string>(StringComparer.OrdinalIgnoreCase);

    internal sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    [InlineArray(3)]
    internal struct Three
    {
        private int first;
    }

    internal sealed class Converted(BigInteger value)
    {
        [JsonConverter(typeof(AsText))]
        private readonly BigInteger number = value;

        public BigInteger Tell() => number;
    }

    internal sealed class AsText : JsonConverter<BigInteger>
    {
        public override BigInteger Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            BigInteger.Parse(reader.GetString()!, CultureInfo.InvariantCulture);

        public override void Write(Utf8JsonWriter writer, BigInteger value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
    }

    public sealed class Parent
    {
        public List<Child> Children { get; set; } = [];
    }

    public sealed class Child
    {
        public Parent? Parent { get; set; }

        [JsonIgnore, NotMapped]
        public Parent? Known { get; set; }
    }

    internal sealed class Sparse
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Count { get; set; } = 3;
    }

    internal sealed class LazyInBody
    {
        private readonly Lazy<int> twice;

        public LazyInBody(int number)
        {
            Number = number;
            twice = new(() => Number * 2);
        }

        public int Number { get; }

        public int Twice => twice.Value;
    }

    internal sealed class LazyMended
    {
        private readonly Lazy<int> twice;

        public LazyMended(int number)
            : this() => Number = number;

        private LazyMended() => twice = new(() => Number * 2);

        public int Number { get; }

        public int Twice => twice.Value;
    }

    internal sealed class Hashed
    {
        private readonly int hashCode;

        public Hashed(string name) => hashCode = name.GetHashCode(StringComparison.Ordinal) | 1;

        public override int GetHashCode() => hashCode;
    }

    internal sealed record Failure(string? Text)
    {
        [JsonInclude]
        public int Length => Text!.Length;
    }

    internal sealed class Encoder
    {
        private readonly Encoding encoding = Encoding.UTF8;

        public int Size(string text) => encoding.GetByteCount(text);
    }

    internal sealed class IgnoringEncoder
    {
        [JsonIgnore]
        private readonly Encoding encoding = Encoding.UTF8;

        public int Size(string text) => encoding.GetByteCount(text);
    }

    public sealed class Basket
    {
        private readonly List<string> items = [];

        public IReadOnlyCollection<string> Items => items;

        public void Add(string item) => items.Add(item);
    }

    [method: JsonConstructor]
    public sealed class OpenBasket(IReadOnlyCollection<string> items)
    {
        private readonly List<string> items = [.. items];

        public IReadOnlyCollection<string> Items => items;
    }

    internal sealed class Wallet
    {
        public int Balance { get; private set; }
    }

    [method: JsonConstructor]
    internal sealed class OpenWallet(int balance)
    {
        public int Balance { get; private set; } = balance;
    }

    public sealed class Clocked
    {
        private int? area;

        [JsonIgnore]
        [IgnoreDataMember]
        private int visits;

        public int Side { get; set; }

        public DateTime Since { get; set; }

        public int Area => area ??= Side * Side;

        public TimeSpan Age => DateTime.Now - Since;

        public int Visit() => ++visits;
    }

    [JsonConverter(typeof(Rounding))]
    internal sealed record Rounded(double Number);

    internal sealed class Rounding : JsonConverter<Rounded>
    {
        public override Rounded Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt32());

        public override void Write(Utf8JsonWriter writer, Rounded value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((int)value.Number);
    }

    private sealed class FirstLetter : ILoomSerializer<Box<string>>
    {
        public byte[] Serialize(Box<string> value) => Encoding.UTF8.GetBytes(value.Value[..1]);

        public Box<string> Deserialize(ReadOnlyMemory<byte> bytes) => new(Encoding.UTF8.GetString(bytes.Span));
    }

    [JsonSerializable(typeof(Basket))]
    [JsonSerializable(typeof(OpenBasket))]
    [JsonSerializable(typeof(Wallet))]
    [JsonSerializable(typeof(OpenWallet))]
    [JsonSerializable(typeof(Clocked))]
    internal sealed partial class RefusalJson : JsonSerializerContext;
}
