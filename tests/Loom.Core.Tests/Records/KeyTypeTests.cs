using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Ids of the user's own types, and the order of each type against its own comparer.</summary>
[OnEachStore]
internal sealed class KeyTypeTests
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    [Test]
    [Category(Tier.Slow)]
    public async Task Ids_come_back_in_the_order_of_their_values()
    {
        Random random = new(1);
        byte[][] bytes = [.. Enumerable.Range(0, 12).Select(_ => random.GetItems<byte>([0, 0x7F, 0x80, 0xFF], 16))];
        Ulid[] ulids = [.. bytes.Select(one => new Ulid(one)).Order()];
        await RequireKeysAsync([.. bytes.Select(one => new Guid(one)).Order().Select(guid => new OrderId(guid))]);
        await RequireKeysAsync<CustomerId>([new(-10), new(-9), new(0), new(9), new(10)]);
        await RequireKeysAsync<Sku>([new(""), new("\0"), new("A"), new("a")]);
        await RequireKeysAsync(ulids);
        await RequireKeysAsync([.. ulids.Select(ulid => new EventId(ulid))]);
        await RequireKeysAsync<(Sku, CustomerId)>([(new("a"), new(9)), (new("a"), new(10)), (new("ab"), new(1))]);
        await RequireKeysAsync([DateTime.MinValue, Noon.AddTicks(-1), Noon, DateTime.MaxValue]);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_index_orders_and_equates_values_as_their_comparer_does()
    {
        double otherNaN = BitConverter.UInt64BitsToDouble(0x7FF8_0000_0000_0001);
        double[] sizes = [0, double.Epsilon, 1e-300, 0.09, 0.1, 1, 10, double.MaxValue, double.PositiveInfinity];
        double[] numbers = [.. sizes, .. sizes.Select(size => -size), double.NaN, otherNaN];
        await RequireComparerAsync(numbers);
        await RequireComparerAsync([.. numbers.Select(number => (float)number), float.Epsilon]);
        await RequireComparerAsync([0m, decimal.Negate(0.0m), 1e-28m, -1e-28m, 0.1m, 0.10m, -0.1m, decimal.MinValue]);
        await RequireComparerAsync([TimeSpan.MinValue, TimeSpan.MaxValue, new(-1), new(0), new(1), new(10, 0, 0, 0)]);
        await RequireComparerAsync([TimeOnly.MinValue, TimeOnly.MaxValue, new(1), new(9, 0), new(10, 0), new(13, 0)]);
        await RequireComparerAsync<(double, TimeSpan?)>([
            (0.0, null),
            (-0.0, null),
            (0, new(-1)),
            (double.NaN, new(1)),
        ]);
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task An_id_is_stored_as_its_value_so_a_map_can_change_to_it()
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<(string, long), int>(store, "m").PutAsync(("apple", 42), 7);

        LoomMap<(Sku, CustomerId), int> map = new(store, "m");
        Assert.That(await map.GetAsync((new("apple"), new(42))), Is.EqualTo(7));
        Assert.That(await map.CountAsync(), Is.EqualTo(1));
        Assert.That(await map.Where((key, _) => key.Item1 == new Sku("apple")).CountAsync(), Is.EqualTo(1));
        Assert.That(await map.Where((key, _) => key.Item2.Value > 41).CountAsync(), Is.EqualTo(1));
        Assert.That(() => map.Get((default, new(42))), Throws.ArgumentException);
    }

    /// <summary>Entries of users lie under these very texts.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public void The_stored_texts_never_change()
    {
        Loom.Core.Records.KeyFormat format = new(
            typeof((double, float, TimeSpan, TimeOnly, Ulid, Sku?)),
            isIndexed: true
        );
        string text = format.Write((1.5, -2f, new TimeSpan(7), new TimeOnly(13, 5), Ulid.MinValue, (Sku?)null));
        Assert.That(
            text.Replace('\0', ' '),
            Is.EqualTo(
                "bff8000000000000 3fffffffffffffff 00000000000000000007 13:05:00.0000000 00000000000000000000000000 \u0001"
            )
        );
        Assert.That(format.Forms, Is.EqualTo("double, float, duration, time-of-day, string, string"));
    }

    [Test]
    public async Task A_local_time_is_refused_as_a_key_and_the_advice_works()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<DateTime, int> map = new(store, "m");
        DateTime local = Noon.ToLocalTime();
        Assert.That(
            async () => await map.PutAsync(local, 1),
            Throws.ArgumentException.With.Message.Contains("ToUniversalTime")
        );

        await map.PutAsync(local.ToUniversalTime(), 1);
        DateTime key = (await map.KeysAsync()).Single();
        Assert.That((key, key.Kind), Is.EqualTo((Noon, DateTimeKind.Utc)));
    }

    [Test]
    public void A_type_that_cannot_work_is_refused_when_its_map_is_created()
    {
        ILoomStore store = SuiteStore.Open();
        RequireRefusal<TwoValues>(store, "exactly one value");
        RequireRefusal<(int, TwoValues)>(store, "exactly one value");
        RequireRefusal<WithoutEquals>(store, "Make the type a record");
        RequireRefusal<Chain>(store, "too deep");
        RequireRefusal<Weight>(store, "no format for Double");
        RequireRefusal<TimeSpan>(store, "no format for TimeSpan");
        RequireRefusal<(int?, int)>(store, "no format for Nullable");
        RequireRefusal<((int, int), int)>(store, "no format for ValueTuple");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_id_that_ignores_case_is_refused_and_the_advice_works()
    {
        // A key type is registered for the whole process, so this test can run only once.
        await using LoomStore store = ImmediateNode.OpenStore();
        RequireRefusal<Email>(store, "LoomKeyTypes.Register<Email, TValue>");

        LoomKeyTypes.Register<Email, string>(email => email.Value.ToLowerInvariant(), text => new(text));
        LoomMap<Email, int> map = new(store, "m");
        await map.PutAsync(new("Ann@x"), 1);
        Assert.That(await map.GetAsync(new("ANN@x")), Is.EqualTo(1));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task Two_different_ids_never_share_a_record()
    {
        ILoomStore store = SuiteStore.Open();
        LoomKeyTypes.Register<Ticket, long>(ticket => ticket.Number, number => new(number, Year: 0));
        LoomMap<Ticket, int> tickets = new(store, "tickets");
        await tickets.PutAsync(new(1, Year: 0), 1);
        Assert.That(async () => await tickets.PutAsync(new(1, Year: 2026), 2), Throws.ArgumentException);
        Assert.That(await tickets.GetAsync(new(1, Year: 0)), Is.EqualTo(1));

        Assert.That(() => new LoomMap<CustomerId, int>(store, "m").Get(new GuestId(1)), Throws.ArgumentException);
        Assert.That(() => new LoomMap<Prefixed, int>(store, "m").Get(new("1")), Throws.ArgumentException);
    }

    [TestCase("lower")]
    [TestCase("")]
    public async Task A_stored_key_that_the_id_would_change_or_refuse_is_unreadable(string stored)
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<string, int>(store, "m").PutAsync(stored, 1);
        Assert.That(
            async () => await new LoomMap<Code, int>(store, "m").KeysAsync(),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contains("as Code")
        );
    }

    [Test]
    public async Task A_type_keeps_its_first_conversion()
    {
        ILoomStore store = SuiteStore.Open();
        for (int host = 0; host < 2; host++)
        {
            LoomKeyTypes.Register<IPAddress, string>(address => address.ToString(), IPAddress.Parse);
        }

        await RequireKeysAsync([IPAddress.Any, IPAddress.Loopback]);
        _ = new LoomMap<Sku, int>(store, "m");
        Assert.That(
            () => LoomKeyTypes.Register<IPAddress, int>(_ => 0, _ => IPAddress.Any),
            Throws.InvalidOperationException
        );
        Assert.That(() => LoomKeyTypes.Register<Sku, int>(_ => 0, _ => default), Throws.InvalidOperationException);
        Assert.That(() => LoomKeyTypes.Register<Guid, int>(_ => 0, _ => default), Throws.ArgumentException);
    }

    private static void RequireRefusal<TKey>(ILoomStore store, string reason)
        where TKey : notnull =>
        Assert.That(
            () => new LoomMap<TKey, int>(store, "m"),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains(reason)
        );

    private static async Task RequireKeysAsync<TKey>(TKey[] ordered)
        where TKey : notnull
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<TKey, int> map = new(store, "m");
        map.AddIndex("same", (key, _) => key, unique: true);
        for (int i = ordered.Length - 1; i >= 0; i--)
        {
            await map.PutAsync(ordered[i], i);
        }

        List<TKey> keys = await map.KeysAsync();
        Assert.That(keys, Is.EqualTo(ordered));
        Assert.That(store.Entries("m"), Has.Length.EqualTo(ordered.Length));
        Assert.That(await map.WhereEqual((key, _) => key, keys[1]).KeysAsync(), Is.EqualTo(ordered[1..2]));
    }

    private static async Task RequireComparerAsync<TBy>(TBy[] values)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, TBy> map = new(
            store,
            "m",
            LoomSerializer.Json<TBy>(
                new JsonSerializerOptions { NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals }
            )
        );
        map.AddIndex("by", value => value);
        int[] keys = [.. Enumerable.Range(0, values.Length)];
        foreach (int key in keys)
        {
            await map.PutAsync(key, values[key]);
        }

        Assert.That(
            await map.OrderBy(value => value).KeysByIndexAsync("by"),
            Is.EqualTo(keys.OrderBy(key => values[key]))
        );
        foreach (TBy value in values)
        {
            // As in C#, NaN equals nothing, although it has its place in the order.
            IEnumerable<int> equal = keys.Where(key => Comparer<TBy>.Default.Compare(values[key], value) == 0);
            LoomQuery<int, TBy> query = map.WhereEqual((_, one) => one, value);
            if (IsNaN(value))
            {
                Assert.That(await query.KeysAsync(), Is.Empty);
            }
            else
            {
                Assert.That(await query.KeysByIndexAsync("by"), Is.EqualTo(equal), $"{value}");
            }
        }

        static bool IsNaN(object? value) => value is double.NaN or float.NaN or (double.NaN, _);
    }

    internal readonly record struct OrderId(Guid Value);

    internal readonly record struct EventId(Ulid Value);

    internal readonly record struct Sku(string Text);

    internal readonly record struct Weight(double Value);

    internal readonly record struct Ticket(long Number, int Year);

    internal abstract record TypedId<T>(T Value);

    internal record CustomerId(long Value) : TypedId<long>(Value);

    internal sealed record GuestId(long Value) : CustomerId(Value);

    internal sealed record Chain(Link Next);

    internal sealed record Link(Chain Next);

    internal sealed record TwoValues(long Value)
    {
        public int Region { get; init; }
    }

    internal sealed record Prefixed(string Value)
    {
        public string Value { get; } = "id-" + Value;
    }

    internal sealed record Code(string Value)
    {
        public string Value { get; } =
            Value.Length > 0 ? Value.ToUpperInvariant() : throw new InvalidDataException("Empty.");
    }

    internal sealed record Email(string Value)
    {
        public bool Equals(Email? other) => StringComparer.OrdinalIgnoreCase.Equals(Value, other?.Value);

        public override int GetHashCode() => StringComparer.OrdinalIgnoreCase.GetHashCode(Value);
    }

    internal sealed class WithoutEquals(long value)
    {
        public long Value { get; } = value;
    }
}
