using System.Collections.Immutable;
using System.Numerics;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.Core.Records;
using MessagePack;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>What a serializer writes is read back, or the write is refused with the name of what would be lost.</summary>
public sealed partial class SerializerTests
{
    public enum Stage
    {
        New,
        Paid,
    }

    public enum LaterStage
    {
        New,
        Checked,
        Paid,
    }

    [Test]
    public void Json_reads_private_setters_and_properties_without_a_setter_back()
    {
        Account account = new() { Name = "ann" };
        account.Deposit(70);
        account.Owners.Add("bob");

        Account read = RoundTrip(LoomSerializer.Json<List<Account>>(), [account])[0];

        Assert.That((read.Name, read.Balance, read.IsRich), Is.EqualTo(("ann", 70, true)));
        Assert.That(read.Owners, Is.EqualTo(new[] { "bank", "bob" }));
    }

    [Test]
    public void MessagePack_refuses_a_private_setter_as_soon_as_it_has_a_value()
    {
        Account account = new();
        Assert.That(RoundTrip(LoomSerializer.MessagePack<Account>(), account).Balance, Is.Zero);
        account.Deposit(70);
        RequireRefusal(LoomSerializer.MessagePack<Account>(), account, "Account.Balance");
    }

    [Test]
    public void A_context_without_fields_refuses_a_tuple() =>
        RequireRefusal(LoomSerializer.Json(Context.Default.Pair), new((1, 2)), "Pair.Both.Item1");

    [Test]
    public void A_derived_value_is_refused_unless_its_base_names_it()
    {
        RequireRefusal<Shape>(LoomSerializer.Json<Shape>(), new Circle("c", 2), "Circle");
        RequireRefusal(LoomSerializer.Json<Drawing>(), new([new("s"), new Circle("c", 2)]), "Circle");
        RequireRefusal(LoomSerializer.Json<Dictionary<int, Shape>>(), new() { [1] = new Circle("c", 2) }, "Circle");
        RequireRefusal(LoomSerializer.Json(Context.Default.Drawing), new([new Circle("c", 2)]), "Circle");
        RequireRefusal(LoomSerializer.MessagePack<Drawing>(), new([new Circle("c", 2)]), "Circle");
        RequireRefusal<Payment>(LoomSerializer.Json<Payment>(), new Card(new Circle("c", 2)), "Circle");

        Assert.That(RoundTrip(LoomSerializer.Json<Drawing>(), new([new("s")])).Shapes[0], Is.EqualTo(new Shape("s")));
        Assert.That(RoundTrip<Payment>(LoomSerializer.Json<Payment>(), new Card(new("s"))), Is.TypeOf<Card>());
    }

    [Test]
    public void An_enum_keeps_its_meaning_when_a_member_is_inserted_and_stored_numbers_stay_readable()
    {
        Assert.That(
            LoomSerializer.Json<LaterStage?[]>().Deserialize(LoomSerializer.Json<Stage?[]>().Serialize([Stage.Paid])),
            Is.EqualTo(new[] { LaterStage.Paid })
        );
        Assert.That(
            LoomSerializer
                .MessagePack<LaterStage?[]>()
                .Deserialize(LoomSerializer.MessagePack<Stage?[]>().Serialize([Stage.Paid])),
            Is.EqualTo(new[] { LaterStage.Paid })
        );
        Assert.That(LoomSerializer.Json<Stage>().Deserialize(Encoding.UTF8.GetBytes("1")), Is.EqualTo(Stage.Paid));
        Assert.That(LoomSerializer.MessagePack<Stage>().Deserialize(new byte[] { 1 }), Is.EqualTo(Stage.Paid));
        Assert.That(RoundTrip(LoomSerializer.MessagePack<Stage>(), (Stage)9), Is.EqualTo((Stage)9));
    }

    [Test]
    public void MessagePack_gives_a_member_that_was_added_later_its_default()
    {
        byte[] named = LoomSerializer.MessagePack<Shape[]>().Serialize([new("a"), new("b")]);
        byte[] numbered = LoomSerializer.MessagePack<string[]>().Serialize(["a"]);

        Assert.That(
            LoomSerializer.MessagePack<Task3[]>().Deserialize(named),
            Is.EqualTo(new Task3[] { new("a"), new("b") })
        );
        Assert.That(LoomSerializer.MessagePack<Numbered>().Deserialize(numbered), Is.EqualTo(new Numbered("a")));
        Task3 zeros = new("a", 0, Stage.New) { Limit = 0 };
        Assert.That(RoundTrip(LoomSerializer.MessagePack<Task3>(), zeros), Is.EqualTo(zeros));
    }

    [Test]
    public void MessagePack_keeps_the_initializers_and_enum_names_of_a_type_with_attributes()
    {
        ILoomSerializer<Marked> marked = LoomSerializer.MessagePack<Marked>();
        Dictionary<string, string> stored = new() { ["first_stage"] = "Paid" };

        Assert.That(marked.Deserialize(Packed(stored)), Is.EqualTo(new Marked(Stage.Paid)));
        Assert.That(Encoding.UTF8.GetString(marked.Serialize(new(Stage.Paid))), Does.Contain("Paid"));
        Assert.That(((IKeepsUnknown)marked).FirstUnknown(Packed(stored)), Is.Null);
        stored["later"] = "x";
        Assert.That(((IKeepsUnknown)marked).FirstUnknown(Packed(stored)), Is.EqualTo("later"));
    }

    [Test]
    public void MessagePack_does_not_read_into_an_object_that_records_share()
    {
        Sharing read = RoundTrip(
            LoomSerializer.MessagePack<Sharing>(),
            new()
            {
                Tags = ["own"],
                Owner = new() { Name = "ann" },
            }
        );

        Assert.That((read.Tags.Single(), read.Owner.Name), Is.EqualTo(("own", "ann")));
        Assert.That((new Sharing().Tags.Single(), new Sharing().Owner.Name), Is.EqualTo(("shared", "")));
    }

    [Test]
    public void MessagePack_reads_the_elements_of_a_collection_that_is_a_data_contract() =>
        Assert.That(
            LoomSerializer.MessagePack<Labels>().Deserialize(Packed<string[]>(["a", "b"])),
            Is.EqualTo(new[] { "a", "b" })
        );

    [Test]
    public void MessagePack_stores_a_vector() =>
        Assert.That(RoundTrip(LoomSerializer.MessagePack<Vector2>(), new(1, 2)), Is.EqualTo(new Vector2(1, 2)));

    [Test]
    public void Ordinary_types_are_not_refused()
    {
        var value = new
        {
            Pairs = new Dictionary<Stage, KeyValuePair<string, Shape?>> { [Stage.Paid] = new("a", null) },
            Tuples = ImmutableArray.Create(Tuple.Create(1, (DateOnly?)DateOnly.MinValue, new Uri("http://a/"))),
            Sets = (IReadOnlyList<HashSet<Guid>>)
                [
                    [Guid.Empty],
                ],
            Task = new Task3("a"),
            Node = JsonNode.Parse("{}"),
            At = (Revision?)new Revision(7),
        };
        static void RequireSameBytes<T>(T written) =>
            Assert.That(
                LoomSerializer.Json<T>().Serialize(RoundTrip(LoomSerializer.Json<T>(), written)),
                Is.EqualTo(LoomSerializer.Json<T>().Serialize(written))
            );

        RequireSameBytes(value);
        (int, Dictionary<string, DateTimeOffset?>) packed = (1, new() { ["a"] = DateTimeOffset.UnixEpoch });
        Assert.That(
            RoundTrip(LoomSerializer.MessagePack<(int, Dictionary<string, DateTimeOffset?>)>(), packed),
            Is.EqualTo(packed)
        );
    }

    private static byte[] Packed<T>(T value) => LoomSerializer.MessagePack<T>().Serialize(value);

    private static T RoundTrip<T>(ILoomSerializer<T> serializer, T value) =>
        serializer.Deserialize(serializer.Serialize(value));

    private static void RequireRefusal<T>(ILoomSerializer<T> serializer, T value, string name) =>
        Assert.That(
            () => serializer.Serialize(value),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains(name).And.Message.Contains("Nothing was")
        );

    public sealed class Account
    {
        public string Name { get; set; } = "";

        public int Balance { get; private set; }

        public List<string> Owners { get; } = ["bank"];

        public bool IsRich => Balance > 50;

        public void Deposit(int amount) => Balance += amount;
    }

    public record Shape(string Name);

    public sealed record Circle(string Name, int Radius) : Shape(Name);

    public sealed record Drawing(List<Shape> Shapes);

    public sealed record Pair((int, int) Both);

    [JsonDerivedType(typeof(Card), "card")]
    public abstract record Payment;

    public sealed record Card(Shape Logo) : Payment;

    public sealed record Task3(string Name, int Retries = 3, Stage Stage = Stage.Paid)
    {
        public int Limit { get; init; } = 5;

        public bool IsLast => Retries == 0;
    }

    [MessagePackObject]
    public sealed record Numbered([property: Key(0)] string Name, [property: Key(1)] int Retries = 3);

    [MessagePackObject(KeyNamingPolicy.SnakeCaseLower)]
    public sealed record Marked(Stage FirstStage)
    {
        public int Limit { get; init; } = 5;
    }

    internal sealed class Sharing
    {
        private static readonly List<string> SharedTags = ["shared"];
        private static readonly Account SharedOwner = new();

        public List<string> Tags { get; set; } = SharedTags;

        public Account Owner { get; set; } = SharedOwner;
    }

    [DataContract]
    public sealed class Labels : List<string>;

    [JsonSerializable(typeof(Drawing))]
    [JsonSerializable(typeof(Pair))]
    internal sealed partial class Context : JsonSerializerContext;
}
