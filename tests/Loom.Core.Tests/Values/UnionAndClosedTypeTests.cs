using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;
using static Loom.Core.Tests.Values.Trials;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: what C# 15 and .NET 11 have added is stored whole, or refused with advice that works.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed partial class UnionAndClosedTypeTests
{
    private const string Inferred = "[JsonPolymorphic(InferClosedTypePolymorphism = true)]";

    [Test]
    public async Task A_union_is_refused_wherever_it_is()
    {
        ILoomStore store = SuiteStore.Open();
        ReusableConstraint isRefused = new(IsRefused("CatOrName is a union", Inferred));
        CatOrName pet = new Cat("Tom");

        Assert.That(() => store.Map<int, CatOrName>("m"), isRefused);
        Assert.That(() => store.Map<int, Box<CatOrName?>>("m"), isRefused);
        Assert.That(() => store.Map<int, Box<Dictionary<int, CatOrName[]>>>("m"), isRefused);
        Assert.That(() => store.Map<int, Box<List<CatOrName?>>>("m"), isRefused);
        Assert.That(() => LoomSerializer.Json(UnionJson.Default.BoxCatOrName), isRefused);
        await Assert.ThatAsync(async () => await store.PutAsync("k", pet), isRefused);
        await Assert.ThatAsync(async () => await store.PutAsync<object>("k", pet), isRefused);
    }

    [Test]
    public async Task An_update_drops_no_unknown_property_of_a_case()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("union", """{"Value":{"Name":"Tom","Color":"red"}}""");
        await Assert.ThatAsync(
            async () => await store.UpdateAsync<Box<CatOrName>>("union", _ => new(new Cat("Tim"))),
            IsRefused("CatOrName is a union", Inferred)
        );

        await store.PutAsync("closed", """{"$type":"Circle","Radius":1,"Color":"red"}""");
        await store.UpdateAsync<Shape>("closed", _ => new Circle(2));
        Assert.That(
            await store.GetAsync<string>("closed"),
            Is.EqualTo("""{"$type":"Circle","Radius":2,"Color":"red"}""")
        );
    }

    [Test]
    public async Task A_union_with_a_converter_is_stored()
    {
        LoomMap<int, Box<Pet>> map = SuiteStore.Open().Map<int, Box<Pet>>("m");
        await map.PutAsync(1, new(new Cat("Tom")));
        Assert.That((await map.GetAsync(1))!.Value.Value, Is.EqualTo(new Cat("Tom")));
        Assert.That(Copy(new Box<Pet?>(new Pet("Tim"))).Value?.Value, Is.EqualTo("Tim"));
    }

    [Test]
    public void A_type_classifier_is_refused()
    {
        ReusableConstraint isRefused = new(IsRefused("has a type classifier", "[JsonDerivedType]"));
        Assert.That(() => LoomSerializer.Json<Box<Classified>>(), isRefused);
        Assert.That(
            () => LoomSerializer.Json<Shape>(new JsonSerializerOptions { TypeClassifiers = { new FirstType() } }),
            isRefused
        );
    }

    [Test]
    public async Task A_closed_class_with_inferred_types_is_queried()
    {
        LoomMap<int, Shape> map = SuiteStore.Open().Map<int, Shape>("m");
        map.AddIndex("round", shape => shape is Circle);
        await map.PutAsync(1, new Circle(1));
        await map.PutAsync(2, new Square(2));
        Assert.That(await map.Where(shape => shape is Circle).ToListAsync(), Is.EqualTo([new Circle(1)]));
        Assert.That(await map.Where(shape => shape is Polygon).ToListAsync(), Is.EqualTo([new Square(2)]));
    }

    [Test]
    public async Task An_inferred_type_can_be_read_as_itself_and_not_as_another()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync<Shape>("k", new Square(2));
        Assert.That(await store.GetAsync<Square>("k"), Is.EqualTo(new Square(2)));
        await Assert.ThatAsync(
            async () => await store.GetAsync<Circle>("k"),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord)
        );
    }

    [Test]
    public async Task A_list_does_not_become_a_read_only_set_in_silence()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Box<List<int>>>("list").PutAsync(1, new([1, 1]));
        await Assert.ThatAsync(
            async () => await store.Map<int, Box<IReadOnlySet<int>>>("list").GetAsync(1),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch)
        );

        await store.Map<int, Box<HashSet<int>>>("set").PutAsync(1, new([1]));
        Assert.That((await store.Map<int, Box<IReadOnlySet<int>>>("set").GetAsync(1))!.Value, Is.EqualTo([1]));
    }

    [Test]
    public void A_naming_attribute_names_a_private_field_as_it_would_name_its_property() =>
        Assert.That(Json(new Counter(1, 2)), Is.EqualTo("""{"item_count":1,"line-count":2}"""));

    [Test]
    public void The_new_numbers_are_stored_or_refused()
    {
        Decimal128 large = Decimal128.Parse("1234567890123456789012345678901234e3000", provider: null);
        Assert.That(Copy(new Box<Decimal128>(large)).Value, Is.EqualTo(large));
        Assert.That(Copy((BFloat16)1.1f), Is.EqualTo((BFloat16)1.1f));
        RequireRefusal(new Box<Complex<double>>(new(1, 2)), "Box.Value", "in a type of your own");
    }

    private static ContainsConstraint IsRefused(string reason, string advice) =>
        Throws.TypeOf<NotSupportedException>().With.Message.Contains(reason).And.Message.Contains(advice);

    internal sealed record Box<T>(T Value);

    internal sealed record Cat(string Name);

    internal union CatOrName(Cat, string);

    [JsonConverter(typeof(PetConverter))]
    internal union Pet(Cat, string);

    [JsonPolymorphic(InferClosedTypePolymorphism = true)]
    internal closed record Shape;

    internal sealed record Circle(int Radius) : Shape;

    internal closed record Polygon : Shape;

    internal sealed record Square(int Side) : Polygon;

    [JsonPolymorphic(TypeClassifier = typeof(FirstType))]
    [JsonDerivedType(typeof(Guessed))]
    internal abstract record Classified;

    internal sealed record Guessed(int Size) : Classified;

    [JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
    internal sealed class Counter(int items, int lines)
    {
        private readonly int itemCount = items;

        [JsonNamingPolicy(JsonKnownNamingPolicy.KebabCaseLower)]
        private readonly int lineCount = lines;

        public int Sum() => itemCount + lineCount;
    }

    internal sealed class FirstType : JsonTypeClassifierFactory
    {
        public override bool CanClassify(JsonTypeClassifierContext context) => true;

        public override JsonTypeClassifier CreateJsonClassifier(
            JsonTypeClassifierContext context,
            JsonSerializerOptions options
        ) => (ref _) => context.DerivedTypes[0].DerivedType;
    }

    internal sealed class PetConverter : JsonConverter<Pet>
    {
        public override Pet Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.String
                ? new Pet(reader.GetString()!)
                : new Pet(JsonSerializer.Deserialize<Cat>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Pet value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Value, options);
    }

    [JsonSerializable(typeof(Box<CatOrName>))]
    internal sealed partial class UnionJson : JsonSerializerContext;
}
