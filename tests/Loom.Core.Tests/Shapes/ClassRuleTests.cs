using System.ComponentModel.DataAnnotations;
using System.ComponentModel.DataAnnotations.Schema;
using System.Text.Json.Serialization;
using Loom.Jobs;
using Loom.TestNodes;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Shapes;

/// <summary>A map rejects what a class means to EF Core and cannot mean to Loom. Each test then follows the advice.</summary>
[OnEachStore]
public sealed partial class ClassRuleTests
{
    private static ContainsConstraint IsRejected(string text) =>
        Throws.TypeOf<NotSupportedException>().With.Message.Contains(text);

    [Test]
    public void A_navigation_is_rejected_when_the_map_is_created_whichever_other_maps_exist()
    {
        ILoomStore store = SuiteStore.Open();
        Require<Holder<Category>>("Holder.Held");
        Require<Holder<List<Category>>>("Holder.Held");
        Require<Holder<Dictionary<string, Category[]>>>("Holder.Held");
        Require<Holder<Holder<Category>>>("Holder.Held");
        Require<List<Holder<Keyed>>>("Holder.Held");
        Require<Employee>("Employee.Manager");
        Require<Product>("Product.Maker");
        Require<Product>("Product.Country");
        Require<Post>("Post.Comments");
        Require<Payment>("Refund.Category");

        void Require<T>(string member)
        {
            Constraint IsNamed() => IsRejected($"{member} is a navigation").And.Message.Contains("EF Core");
            Assert.That(() => store.Map<int, T>("m"), IsNamed());
            if (typeof(T) != typeof(Payment))
            {
                Assert.That(() => new LoomMap<int, T>(store, "m", LoomSerializer.MessagePack<T>()), IsNamed());
            }
        }
    }

    [Test]
    public async Task Values_and_declared_copies_are_stored_and_queried()
    {
        LoomMap<int, Order> orders = new(SuiteStore.Open(), "orders");
        await orders.PutAsync(1, new(new(7, "tea"), [new(1, new(7, "tea"))], new("Acme", "Rome"), new(3), new(1, "x")));

        Assert.That(
            await orders.CountAsync(order => order.Category.Name == "tea" && order.Lines.Any(line => line.Id == 1)),
            Is.EqualTo(1)
        );
    }

    [Test]
    public void A_concurrency_token_is_rejected()
    {
        ILoomStore store = SuiteStore.Open();
        Assert.That(
            () => store.Map<int, Stamped>("m"),
            IsRejected("Stamped.Version has [Timestamp]").And.Message.Contains("Stamped.Name has [ConcurrencyCheck]")
        );
    }

    [Test]
    public async Task Each_write_rejects_an_id_that_is_not_the_key()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<long, Category> map = new(store, "m");
        await map.InsertAsync(1, new(1, "a"));
        Category unset = new(0, "b");
        Func<Task>[] writes =
        [
            () => map.InsertAsync(2, unset),
            () => map.PutAsync(unset.Id, unset),
            () => map.PutAsync(1, unset),
            () => map.UpdateAsync(1, _ => unset),
            () => map.LoadAsync([unset], _ => 2),
            () => store.CommitAsync(t => t.Put(map, 1, unset)),
            () => store.CommitAsync(t => t.Insert(map, 2, unset)),
            () => store.Map<(string, int), Category>("tenants").PutAsync(("acme", 1), unset),
            () => store.Map<string, Keyed>("keyed").PutAsync("a", new("b", 1)),
            () =>
                new LoomMap<int, Category>(store, "packed", LoomSerializer.MessagePack<Category>()).PutAsync(1, unset),
            () => store.Map<string, Category>("by text").PutAsync($"{unset.Id}", unset),
            () => store.Map<string, Category>("by text").PutAsync($"category-{unset.Id}", unset),
            () => store.Map<string, Label>("labels").PutAsync("", new("", "a")),
            () => store.Map<string, Ticket>("tickets").PutAsync(Guid.Empty.ToString(), new(Guid.Empty, "a")),
        ];
        foreach (Func<Task> write in writes)
        {
            await Assert.ThatAsync(() => write(), Throws.ArgumentException.With.Message.Contains("KeyIsId = false"));
        }

        Assert.That(await map.ToListAsync(), Is.EqualTo([new Category(1, "a")]));
        await new LoomMap<long, Category>(store, "favorites", new LoomMapOptions { KeyIsId = false }).PutAsync(
            5,
            unset
        );
        await store.Map<string, Category>("by name").PutAsync("b", unset);
        await store.Map<string, Category>("by name").PutAsync("top-10", unset);
        await store.Map<string, Category>("by name").PutAsync("c++", unset);
        await store.Map<string, Category>("by name").PutAsync("v1.0", unset);
        await store.Map<(string, int), Category>("tenants").PutAsync(("acme", 3), new(3, "c"));
    }

    [Test]
    public async Task A_value_behind_JsonIgnore_is_not_lost_silently()
    {
        ILoomStore store = SuiteStore.Open();
        await RequireEachRejectsAsync(store, new User { Hash = "x" }, "add [NotMapped]");
        await RequireEachRejectsAsync(store, new User { Salt = "x" }, "User.Salt");
        await RequireEachRejectsAsync(store, new User().WithToken("x"), "User.Tokens");
        await Assert.ThatAsync(
            () =>
                new LoomMap<int, User>(store, "context", LoomSerializer.Json(RuleJson.Default.User)).PutAsync(
                    1,
                    new() { Hash = "x" }
                ),
            IsRejected("User.Hash")
        );

        await store.Map<int, User>("m").PutAsync(1, new() { Session = "x" });
        Assert.That(await store.Map<int, User>("m").GetAsync(1), Is.Not.Null);
    }

    [Test]
    public async Task A_local_time_is_rejected_and_one_that_is_stored_can_be_read_and_converted()
    {
        ILoomStore store = SuiteStore.Open();
        DateTime local = new(2026, 1, 5, 0, 30, 0, DateTimeKind.Local);
        await RequireEachRejectsAsync(store, new Holder<DateTime?>(local), "ToUniversalTime()");
        await RequireEachRejectsAsync(store, new Dictionary<DateTime, int> { [local] = 1 }, "ToUniversalTime()");
        await Assert.ThatAsync(
            () =>
                new LoomMap<int, DateTime>(store, "packed", LoomSerializer.MessagePack<DateTime>()).PutAsync(1, local),
            IsRejected("local DateTime")
        );

        await store.PutAsync("old", """{"Held":"2026-01-05T00:30:00+01:00"}""");
        await store.UpdateAsync<Holder<DateTime>>("old", old => new(old!.Held.ToUniversalTime()));
        Assert.That(await store.GetAsync<string>("old"), Is.EqualTo("""{"Held":"2026-01-04T23:30:00Z"}"""));
    }

    [Test]
    public async Task A_private_field_is_not_judged_by_its_name()
    {
        ILoomStore store = SuiteStore.Open();
        Assert.That(
            () => store.Map<int, Counter>("m"),
            IsRejected("Counter.lastHashCode may be state")
                .And.Message.Contains("[JsonPropertyName(\"LastHashCode\")]")
                .And.Message.Contains("Counter.sorted")
        );

        DeclaredCounter counter = new();
        counter.Note(7);
        await store.Map<int, DeclaredCounter>("m").PutAsync(1, counter);
        Assert.That((await store.Map<int, DeclaredCounter>("m").GetAsync(1))!.Note(0), Is.EqualTo(7));
    }

    [Test]
    public async Task A_unique_index_rejects_a_value_of_an_enum_without_a_name()
    {
        LoomMap<int, Holder<DayOfWeek?>> map = new(SuiteStore.Open(), "m");
        map.AddIndex("day", one => one.Held, unique: true);

        await Assert.ThatAsync(() => map.PutAsync(1, new((DayOfWeek)7)), IsRejected("Held has a value without a name"));
        await map.PutAsync(1, new(DayOfWeek.Monday));
        await map.PutAsync(2, new(null));
    }

    private static async Task RequireEachRejectsAsync<T>(ILoomStore store, T value, string text)
    {
        await Assert.ThatAsync(() => store.Map<int, T>("rejected").PutAsync(1, value), IsRejected(text));
        await Assert.ThatAsync(() => store.PutAsync("k", value), IsRejected(text));
        await Assert.ThatAsync(() => store.CommitAsync(t => t.Put("k", value)), IsRejected(text));
        await Assert.ThatAsync(
            () => new JobQueue(store, "q").EnqueueAsync(value, new JobOptions { Kind = "k" }),
            IsRejected(text)
        );
    }

    public sealed record Holder<T>(T Held);

    public sealed record Category(int Id, string Name);

    public sealed record Label(string Id, string Text);

    public sealed record Ticket(Guid Id, string Title);

    public sealed record Keyed([property: Key] string Code, int Rank);

    public sealed record Employee(string LastName, Employee? Manager);

    public sealed record Company(string Name, string City);

    public sealed record Country(string Code, string Name);

    public sealed record Product(int? MakerId, Company? Maker, string CountryCode, Country? Country);

    public sealed record Comment(int PostId, string Text);

    public sealed record Post(string Title, ICollection<Comment> Comments);

    [JsonDerivedType(typeof(Refund), "refund")]
    public record Payment(int Amount);

    public sealed record Refund(int Amount, Category Category) : Payment(Amount);

    [LoomEmbedded]
    public sealed record Line(int Id, Category Category);

    public sealed record TagId(int Id);

    [ComplexType]
    public sealed record Seat(int Id, string Row);

    public sealed record Order(
        [property: LoomEmbedded] Category Category,
        List<Line> Lines,
        Company Shipper,
        TagId Tag,
        Seat Seat
    );

    public sealed record Stamped([property: Timestamp] byte[]? Version, [property: ConcurrencyCheck] string Name);

    public sealed class User
    {
        private readonly List<string> tokens = [];
        private string? salt;

        [JsonIgnore]
        public IReadOnlyList<string> Tokens => tokens;

        [JsonIgnore]
        public string? Hash { get; set; }

        [JsonIgnore]
        public string? Salt
        {
            get => salt;
            set => salt = value?.Trim();
        }

        [JsonIgnore, NotMapped]
        public string? Session { get; set; }

        public User WithToken(string token)
        {
            tokens.Add(token);
            return this;
        }
    }

    private sealed class Counter
    {
        private int lastHashCode;
        private List<int>? sorted;

        public int Note(int code) => lastHashCode += code + (sorted ??= []).Count;
    }

    private sealed class DeclaredCounter
    {
        [JsonPropertyName("LastHashCode")]
        private int lastHashCode;

        public int Note(int code) => lastHashCode += code;
    }

    [JsonSerializable(typeof(User))]
    private sealed partial class RuleJson : JsonSerializerContext;
}
