using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Tests.Shapes;

// The classes before and after each refactoring. A name that ends in "Fixed" has followed the advice of the error.
#pragma warning disable CA1051, IDE1006, IDE0032 // Applications have such members.

public sealed record Account(int Amount = 0);

public sealed record Renamed(int Balance = 0);

internal sealed record RenamedFixed([property: JsonPropertyName("Amount")] int Balance = 0);

internal sealed record Of<T>(T Amount);

internal sealed record Nested(Account? Money = null);

internal sealed record Split(int Euros = 0, int Cents = 0);

internal sealed record Pair<T>(int Amount, T? Extra = default);

internal sealed record Moved(Account? Extra = null);

internal sealed record Nothing;

internal sealed record English(int Amount = 0, string Language = "en");

internal sealed record French(int Amount = 0, string Language = "fr");

internal sealed record Reordered(string Language = "en", int Amount = 0);

internal sealed record Needy(int Amount, string Language);

[LoomRemoved("Language")]
internal sealed record ReplacedFixed(int Amount, bool Extra = false);

internal sealed record WithId(int Amount)
{
    private WithId()
        : this(0) { }

    public Guid Extra { get; init; } = Guid.NewGuid();
}

internal sealed record WithDay(int Amount)
{
    private WithDay()
        : this(0) { }

    public DateTime Extra { get; init; } = DateTime.UtcNow.Date;
}

internal sealed record WithLimit(int Amount)
{
    private WithLimit()
        : this(0) { }

    public long Extra { get; init; } = 2_000_000_000;
}

internal sealed record WithIdFixed(int Amount)
{
    private WithIdFixed()
        : this(0) { }

    [property: DefaultValue(typeof(Guid), "00000000-0000-0000-0000-000000000000")]
    public Guid Extra { get; init; } = Guid.NewGuid();
}

internal sealed record NeedyFixed(int Amount, [property: DefaultValue("")] string Language);

internal sealed record FrenchFixed(int Amount = 0, [property: DefaultValue("en")] string Language = "fr");

internal sealed record Priced(int Amount, decimal Price, string? Phone, List<string> Tags);

internal sealed record Was<T>([property: LoomFormerType(typeof(int))] T Amount);

[Flags]
internal enum Rights
{
    Read = 1,
    Write = 2,
    All = 3,
}

[Flags]
internal enum MoreRights
{
    Read = 1,
    Write = 2,
    Admin = 4,
    All = 7,
}

[Flags]
internal enum MoreRightsFixed
{
    Read = 1,
    Write = 2,
    All = 3,
    Admin = 4,
    AllAndAdmin = 7,
}

internal sealed record WithLists(int Amount)
{
    private WithLists()
        : this(0) { }

    public List<string> Tags { get; init; } = [];

    public English Settings { get; init; } = new();
}

internal sealed record WithComputed(int Amount)
{
    public double Rating => 0.0 / Amount;
}

internal sealed record Tree(int Amount, [property: LoomEmbedded] Tree? Next = null);

internal record struct Struct(int Amount);

internal class Settable
{
    public int Amount { get; set; }
}

internal sealed class Inheriting : Settable;

internal sealed class PublicField
{
    public int Amount;
}

internal sealed class SameField
{
    private int _amount;

    public int Amount
    {
        get => _amount;
        set => _amount = value;
    }
}

internal sealed class OtherField
{
    [JsonPropertyName("Value")]
    private int _value;

    public int Amount
    {
        get => _value;
        set => _value = value;
    }
}

internal sealed class OtherFieldFixed
{
    [JsonPropertyName("Amount")]
    private int _value;

    public int Amount
    {
        get => _value;
        set => _value = value;
    }
}

internal sealed class Items(int first)
{
    private readonly List<int> _items = [first];

    public int First() => _items[0];
}

internal sealed class Lines(int first)
{
    private readonly List<int> _lines = [first];

    public int First() => _lines[0];
}

internal sealed class LinesFixed(int first)
{
    [JsonPropertyName("Items")]
    private readonly List<int> _lines = [first];

    public int First() => _lines[0];
}

internal enum Stage
{
    New,
    Paid,
    Sent,
}

internal enum Turned
{
    Sent,
    Paid,
    New,
}

internal enum TurnedFixed
{
    Sent = 2,
    Paid = 1,
    New = 0,
}

internal enum Longer
{
    New,
    Paid,
    Sent,
    Lost,
}

[LoomRemoved("Lost")]
internal enum ShorterFixed
{
    New,
    Paid,
    Sent,
}

internal enum Reworded
{
    New,
    Paid,
    Shipped,
}

internal enum RewordedFixed
{
    New,
    Paid,

    [JsonStringEnumMemberName("Sent")]
    Shipped,
}

[JsonDerivedType(typeof(Card), "card")]
internal abstract record Payment(int Amount)
{
    internal sealed record Card(int Amount) : Payment(Amount);
}

[JsonDerivedType(typeof(Credit), "card"), JsonDerivedType(typeof(Cash), "cash")]
internal abstract record MorePayments(int Amount)
{
    internal sealed record Credit(int Amount) : MorePayments(Amount);

    internal sealed record Cash(int Amount) : MorePayments(Amount);
}

[JsonDerivedType(typeof(Credit), "credit")]
internal abstract record RenamedPayment(int Amount)
{
    internal sealed record Credit(int Amount) : RenamedPayment(Amount);
}

[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind"), JsonDerivedType(typeof(Card), "card")]
internal abstract record TaggedPayment(int Amount)
{
    internal sealed record Card(int Amount) : TaggedPayment(Amount);
}

internal readonly record struct ShopId(int Value);

internal readonly record struct UserId(int Value);

internal sealed class InCents : JsonConverter<int>
{
    public override int Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetInt32() / 100;

    public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) =>
        writer.WriteNumberValue(100 * value);
}

[JsonSerializable(typeof(WithComputed))]
[JsonSerializable(typeof(PublicField))]
[JsonSerializable(typeof(Settable))]
[JsonSerializable(typeof(Stage))]
[JsonSerializable(typeof(Turned))]
[JsonSerializable(typeof(TurnedFixed))]
[JsonSerializable(typeof(Reworded))]
internal sealed partial class ClassesJson : JsonSerializerContext;
