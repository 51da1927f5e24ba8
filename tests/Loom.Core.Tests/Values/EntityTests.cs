using System.ComponentModel;
using System.ComponentModel.DataAnnotations.Schema;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Values.Ordering;
using static Loom.Core.Tests.Values.Trials;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: the default JSON stores an entity whole, and a read runs no code that could change it.</summary>
[OnEachStore]
internal sealed class EntityTests
{
    private static readonly DateTime Expiration = new(2999, 1, 1);

    [Test]
    public async Task An_order_written_for_EF_Core_is_stored_whole()
    {
        await using SuiteStore test = new();
        LoomMap<int, Order> orders = test.Store.Map<int, Order>("orders");
        Order put = NewOrder();
        put.ClearDomainEvents();
        _ = put.GetHashCode();

        await orders.PutAsync(7, put);
        await orders.UpdateAsync(7, old =>
        {
            old!.SetPaidStatus();
            return old;
        });

        Order read = (await orders.GetAsync(7))!;
        Assert.That((read.Id, read.OrderDate, read.OrderStatus), Is.EqualTo((7, put.OrderDate, OrderStatus.Paid)));
        Assert.That((read.GetTotal(), read.Address!.City, read.Buyer!.Name), Is.EqualTo((7.5m, "Oslo", "ann")));
        Assert.That(read.Buyer.PaymentMethods.Single().IsEqualTo("4111", Expiration));
        Assert.That(read.DomainEvents, Is.Empty);
        Assert.That(
            await test.Store.GetAsync<string>("orders/r/00000000000000000007"),
            Does.Contain("\"OrderItems\":[{\"ProductName\":\"tea\",\"UnitPrice\":2.5,\"Units\":3,\"Id\":0")
                .And.Contain("\"IsDraft\":false")
                .And.Not.Contain("HashCode")
        );
    }

    [Test]
    public async Task Pending_events_without_an_attribute_are_refused_and_nothing_is_applied()
    {
        ILoomStore store = SuiteStore.Open();
        RequireRefusal(NewOrder(), "Order.DomainEvents[0]", "Order.DomainEvents need not be stored");
        Assert.That(async () => await store.PutAsync("k", NewOrder()), Throws.TypeOf<NotSupportedException>());
        Assert.That(await store.ExistsAsync("k"), Is.False);
    }

    [Test]
    public async Task A_password_is_hashed_once_however_often_its_record_is_updated()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("a", new Account("pw"));
        for (int i = 0; i < 2; i++)
        {
            await store.UpdateAsync<Account>("a", old =>
            {
                old!.Logins++;
                return old;
            });
        }

        Assert.That(store.Local().Get<string>("a"), Is.EqualTo("""{"Password":"hash(pw)","Logins":2}"""));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void No_setter_and_no_initializer_changes_a_stored_value()
    {
        Hashing read = Copy(Copy(new Hashing("a") { BySetter = "b", ByKeyword = "c" }));
        Assert.That((read.ByInitializer, read.BySetter, read.ByKeyword), Is.EqualTo(("hash(a)", "hash(b)", "hash(c)")));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_record_that_its_constructor_would_reject_is_still_read()
    {
        Assert.That(Read<Signup>("""{"Email":"older than the rule"}""").Email, Is.EqualTo("older than the rule"));
        Assert.That(
            Read<PaymentMethod>("""{"CardNumber":"1","Expiration":"2001-01-01"}""").IsEqualTo("1", new(2001, 1, 1))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Ignored_members_get_their_initializers_and_nothing_from_the_body_of_the_constructor()
    {
        Signup put = new("a@x");
        put.PropertyChanged += (_, _) => Assert.Fail();

        Signup read = Copy(put);

        Assert.That(Json(put), Is.EqualTo("""{"Email":"a@x","Retries":3}"""));
        Assert.That((put.Events.Count, read.Events.Count, read.Notes.Count), Is.EqualTo((1, 0, 0)));
        Assert.That(read.Use(), Is.EqualTo("A@X"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_member_that_an_older_record_lacks_gets_its_default()
    {
        Assert.That(Read<Signup>("""{"Email":"a"}""").Retries, Is.EqualTo(3));
        Assert.That(Read<OrderItem>("""{"ProductName":"a"}""").Units, Is.EqualTo(1));
        Assert.That(Read<Limit>("""{"Least":1}"""), Is.EqualTo(new Limit(1)));

        Grown<string> grown = Read<Grown<string>>("""{"Name":"a","Kept":0}""");
        Assert.That(
            (grown.Title, grown.Stage, grown.Kept, grown.Level),
            Is.EqualTo(("untitled", OrderStatus.Paid, 0, 2))
        );
        Assert.That(grown.Sizes, Is.EqualTo(new[] { 1, 2, 3 }));
        Assert.That((grown.Tags.Count, $"{grown.Since:O}"), Is.EqualTo((0, "2020-01-01T00:00:00.0000000Z")));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void The_body_of_a_constructor_gives_a_default_only_if_that_has_no_parameters()
    {
        InBody read = Read<InBody>("""{"Name":"a"}""");
        Assert.That((read.Limit, read.Tags.Count), Is.EqualTo((0, 0)));

        MendedBody mended = Read<MendedBody>("""{"Name":"a"}""");
        Assert.That((mended.Limit, mended.Tags.Count), Is.EqualTo((5, 0)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_value_without_a_shape_is_refused_if_a_member_has_no_default_or_may_have_been_renamed()
    {
        Assert.That(() => Read<Signup>("{}"), Throws.TypeOf<JsonException>().With.Message.Contains("Email"));
        Assert.That(() => Read<Named>("{}"), Throws.TypeOf<JsonException>().With.Message.Contains("Name"));
        Assert.That(
            () => Read<Limit>("""{"Smallest":1}"""),
            Throws.TypeOf<JsonException>().With.Message.Contains("Least")
        );
        Assert.That(
            () => Read<Account>("""{"Password":"a","Visits":1}"""),
            Throws.TypeOf<JsonException>().With.Message.Contains("Account.Logins")
        );
        Assert.That(() => Read<NodaTime.Instant>("""{"Renamed":1}"""), Throws.TypeOf<JsonException>());
    }

    [Test]
    public async Task An_update_of_an_entity_keeps_unknown_members()
    {
        Order order = NewOrder();
        order.ClearDomainEvents();
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync(
            "k",
            Json(order).Replace("\"Units\"", "\"Y\":2,\"Units\"", StringComparison.Ordinal).Insert(1, "\"X\":1,")
        );
        await store.UpdateAsync<Order>("k", old =>
        {
            old!.AddOrderItem("b", 1, 1);
            old.SetPaidStatus();
            return old;
        });

        Assert.That(
            store.Local().Get<string>("k"),
            Does.Contain("\"X\":1").And.Contain("\"Y\":2").And.Contain("\"IsDraft\":false")
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_field_whose_property_only_converts_it_is_stored_although_that_property_is_not_mapped()
    {
        Converting read = Copy(new Converting { Tags = ["a", "b"], Codes = ["c"] });
        Assert.That((string.Concat(read.Tags), string.Concat(read.Codes)), Is.EqualTo(("ab", "c")));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_setter_without_a_field_fills_only_what_is_missing()
    {
        Assert.That(Read<Renamed>("""{"Old":"a"}""").New, Is.EqualTo("a"));
        Assert.That(Read<Renamed>("""{"New":"b","Old":"a"}""").New, Is.EqualTo("b"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_marked_constructor_runs_and_cannot_change_what_is_stored()
    {
        Marked read = Copy(new Marked("pw", [1, 2]));
        Assert.That((read.Password, read.Sum, read.Numbers.Length), Is.EqualTo(("hash(pw)", 3, 2)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Fields_of_one_name_in_a_class_and_its_base_are_both_stored()
    {
        Child put = new() { Name = "a" };
        put.Count();
        Assert.That(Copy(put).Show(), Is.EqualTo("a 1 2"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Own_options_store_fields_too_under_their_naming_policy()
    {
        ILoomSerializer<PaymentMethod> camel = LoomSerializer.Json<PaymentMethod>(
            new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }
        );
        byte[] bytes = camel.Serialize(new("4111", Expiration));
        Assert.That(JsonElement.Parse(bytes).GetProperty("cardNumber").GetString(), Is.EqualTo("4111"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Ordinary_values_are_plain_JSON_and_are_not_read_back_in_production()
    {
        Plain plain = new("a", DateTime.UnixEpoch, [new(1)], new() { ["k"] = null });
        Assert.That(
            Json(plain),
            Is.EqualTo(
                """{"Name":"a","At":"1970-01-01T00:00:00Z","Limits":[{"Least":1,"Most":9,"Step":2}],"Named":{"k":null}}"""
            )
        );
        Order order = NewOrder();
        order.ClearDomainEvents();
        Assert.That((IsSkipped(plain), IsSkipped(order)), Is.EqualTo((true, true)));
        Assert.That(IsSkipped(plain with { At = DateTime.Now }), Is.False);
    }

    [Test]
    [NUnit.Framework.Category(Tier.Full)]
    [Needs(Need.OwnStore)]
    public void A_record_of_FSharp_with_options_is_stored_and_updated_and_a_union_is_refused()
    {
        string script = Path.Combine(Directory.CreateTempSubdirectory("loom-fsharp").FullName, "record.fsx");
        File.WriteAllText(
            script,
            $$$"""
            #I @"{{{AppContext.BaseDirectory}}}"
            #r "Loom.Core.dll"
            open System
            type Address = { City: string }
            type User = { Name: string; Age: int option; Home: Address option; Tags: string list; Scores: Map<string, int> }
            let json = Loom.LoomSerializer.Json<User>()
            let read (text: string) = json.Deserialize(ReadOnlyMemory(Text.Encoding.UTF8.GetBytes text))
            let write user = Text.Encoding.UTF8.GetString(json.Serialize user)
            let ann = { Name = "ann"; Age = Some 3; Home = Some { City = "Oslo" }; Tags = [ "a" ]; Scores = Map [ "k", 1 ] }
            printfn "%s %b" (write ann) (read (write ann) = ann)
            printfn "older: %b" (read "{\"Name\":\"b\",\"Tags\":[],\"Scores\":{}}").Home.IsNone
            let keep = json.GetType().GetMethod "Keep"
            let unknown = keep.GetParameters().[3].ParameterType.GetProperty("NotListed").GetValue null
            let moved = json.Serialize { ann with Home = Some { City = "Rome" } }
            let stored = ReadOnlyMemory(Text.Encoding.UTF8.GetBytes((write ann).Replace("\"Oslo\"", "\"Oslo\",\"Zip\":1")))
            printfn "%s" (Text.Encoding.UTF8.GetString(keep.Invoke(json, [| box "k"; box stored; box moved; unknown |]) :?> byte[]))
            type Shape = Circle of radius: int | Square of side: int
            type Id = Id of int
            try Loom.LoomSerializer.Json<Shape list>() |> ignore with :? NotSupportedException as e -> printfn "%s" e.Message
            try Loom.LoomSerializer.Json<Id>() |> ignore with :? NotSupportedException as e -> printfn "%s" e.Message
            """
        );
        try
        {
            Assert.That(
                Interop.Run("dotnet", ["fsi", script]),
                Does.Contain("""{"Name":"ann","Age":3,"Home":{"City":"Oslo"},"Tags":["a"],"Scores":{"k":1}} true""")
                    .And.Contain("older: true")
                    .And.Contain("""{"City":"Rome","Zip":1}""")
                    .And.Contain("Shape is a union of F#")
                    .And.Contain("Id is a union of F#")
            );
        }
        finally
        {
            Directory.Delete(Path.GetDirectoryName(script)!, recursive: true);
        }
    }

    private static Order NewOrder()
    {
        Buyer buyer = new("ann");
        buyer.Add(new("4111", Expiration));
        Order order = new(7, buyer, new("Main", "Oslo"));
        order.AddOrderItem("tea", 2.5m, 3);
        return order;
    }

    private static string Hash(string text) => $"hash({text})";

    public sealed class Account
    {
        public Account(string password) => Password = Hash(password);

        private Account() { }

        public string Password { get; private set; } = "";

        public int Logins { get; set; }
    }

    private sealed record Hashing(string ByInitializer)
    {
        private string? bySetter;

        public string ByInitializer { get; } = Hash(ByInitializer);

        public string? BySetter
        {
            get => bySetter;
            set => bySetter = Hash(value!);
        }

        public string? ByKeyword
        {
            get;
            init => field = Hash(value!);
        }
    }

    internal sealed class Signup : INotifyPropertyChanged
    {
        private readonly Lock gate = new();
        private readonly Func<string, string> format = text => text.ToUpperInvariant();
        private readonly List<object> events = [];

        private Signup() => Email = null!;

        public Signup(string email)
        {
            Email = email.Contains('@', StringComparison.Ordinal)
                ? email
                : throw new ArgumentException("It is no address.");
            events.Add(this);
            Notes.Add("new");
        }

        public event PropertyChangedEventHandler? PropertyChanged;

        public string Email { get; }

        public int Retries { get; set; } = 3;

        [NotMapped]
        public IReadOnlyCollection<object> Events => events;

        [JsonIgnore, NotMapped]
        public List<string> Notes { get; } = [];

        public string Use()
        {
            lock (gate)
            {
                PropertyChanged?.Invoke(this, new(nameof(Email)));
                return format(Email);
            }
        }
    }

    private readonly record struct Limit(int Least, int Most = 9)
    {
        [DefaultValue(2)]
        public int Step { get; init; } = 2;
    }

    private abstract record Leveled(string Name)
    {
        [DefaultValue(2)]
        public int Level { get; init; } = 2;
    }

    private sealed record Grown<T>(string Name, OrderStatus? Stage = OrderStatus.Paid) : Leveled(Name)
    {
        [DefaultValue("untitled")]
        public string Title { get; init; } = Name.ToUpperInvariant();

        [DefaultValue(5)]
        public int Kept { get; init; }

        [DefaultValue(new[] { 1, 2, 3 })]
        public int[] Sizes { get; } = [];

        public List<T> Tags { get; } = [];

        [DefaultValue(typeof(DateTime), "2020-01-01T00:00:00Z")]
        public DateTime Since { get; init; }
    }

    private sealed class InBody
    {
        public InBody(string name, List<string>? tags = null)
        {
            Name = name;
            Tags = tags ?? [];
            Limit = 5;
        }

        public string Name { get; }

        public List<string> Tags { get; }

        public int Limit { get; private set; }
    }

    private sealed class MendedBody
    {
        public MendedBody(string name)
            : this() => Name = name;

        private MendedBody()
        {
            Tags = [];
            Limit = 5;
        }

        public string? Name { get; }

        public List<string> Tags { get; }

        public int Limit { get; private set; }
    }

    private sealed class Named
    {
        public required string Name { get; init; }
    }

    private sealed class Converting
    {
        private string tags = "";

        [NotMapped]
        public string[] Tags
        {
            get => tags.Split(',');
            set => tags = string.Join(',', value);
        }

        [NotMapped]
        public string[] Codes { get; set; } = [];

        public string CodesText
        {
            get => string.Join(',', Codes);
            set => Codes = value.Split(',');
        }
    }

    private sealed class Renamed
    {
        public string? New { get; set; }

        public string? Old
        {
            get => New;
            set => New = value;
        }
    }

    private sealed class Marked
    {
        private readonly List<int> numbers;

        [JsonConstructor]
        public Marked(string password, int[] numbers)
        {
            Password = Hash(password);
            this.numbers = [.. numbers];
            Sum = numbers.Sum();
        }

        public string Password { get; }

        public int[] Numbers => [.. numbers];

        [JsonIgnore]
        public int Sum { get; }
    }

    private class Parent
    {
        private int count;

        public virtual string? Name { get; set; }

        public virtual void Count() => count++;

        public virtual string Show() => $"{Name} {count}";
    }

    private sealed class Child : Parent
    {
        private int count;

        public override string? Name { get; set; }

        public override void Count()
        {
            base.Count();
            count += 2;
        }

        public override string Show() => $"{base.Show()} {count}";
    }

    private sealed record Plain(string Name, DateTime At, List<Limit> Limits, Dictionary<string, Plain?> Named)
    {
        public int Length => Name.Length;

        public Plain Upper => this with { Name = Name.ToUpperInvariant() };
    }
}
