namespace Loom.Core.Tests.Queries;

/// <summary>Draws values from small sets, so that records tie and bounds hit them exactly.</summary>
internal sealed class Draws(int seed) : Random(seed)
{
    private static readonly DateTime Start = new(2026, 12, 30, 0, 0, 0, DateTimeKind.Utc);

    public T OneOf<T>(params T[] values) => values[Next(values.Length)];

    public bool Chance(int inHowMany) => Next(inHowMany) == 0;

    public List<T> Some<T>(Func<T> draw, int max = 3) => [.. Enumerable.Range(0, Next(max + 1)).Select(_ => draw())];

    public string Tenant() => OneOf("acme", "acme", "acme2", "Acme", "b", "");

    public string Text() =>
        OneOf(
            "",
            "a",
            "A",
            "ab",
            "aB",
            "ab c",
            "ábel",
            "Ábel",
            "de Vries",
            "Zimmer",
            " a ",
            "a\0",
            "a\u0001b",
            "a\u0003",
            "\"q\\",
            "я",
            "\U0001F600"
        );

    public string? TextOrNull() => Chance(5) ? null : Text();

    public string Tag() => OneOf("red", "Red", "green", "grey", "");

    public int Number() => OneOf(0, 0, 1, 2, 3, -1, -7, 100);

    public int? NumberOrNull() => Chance(4) ? null : Number();

    public decimal Money() => OneOf(0m, 1m, 1.00m, 0.1m, -2.5m, 99.99m, 100m);

    public double Real() => OneOf(0, -0.0, 0.25, -1.5, 1e9, double.NaN, double.PositiveInfinity);

    public Status Status() =>
        OneOf(Queries.Status.Open, Queries.Status.Paid, Queries.Status.Cancelled, Queries.Status.Shipped, (Status)5);

    public Marks Marks() => (Marks)Next(8);

    public DateTime Time() => Start.AddHours(13 * Next(6));

    public DateTimeOffset Moment() => new DateTimeOffset(Time()).ToOffset(TimeSpan.FromHours(OneOf(0, 0, 11, -5)));

    public DateOnly Day() => DateOnly.FromDateTime(Time());

    public TimeSpan Duration() => TimeSpan.FromHours(OneOf(0, -2, 22, 58));

    public Guid Guid() => new(OneOf(0, 1, -1), 0, 0, 0, 0, 0, 0, 0, 0, 0, OneOf<byte>(0, 200));

    public (string Shop, long Number) Key() =>
        (OneOf("x", "X", "x\0", "xy", ""), OneOf(Next(-3, 12), Next(-3, 12), long.MaxValue));

    public OldItem OldItem() =>
        new()
        {
            Tenant = Tenant(),
            Name = TextOrNull(),
            Count = Number(),
            At = Time(),
        };

    public Item Item() =>
        new()
        {
            Tenant = Tenant(),
            Name = TextOrNull(),
            Count = Number(),
            At = Time(),
            Price = Money(),
            Rank = Number(),
            Score = NumberOrNull(),
            Weight = Real(),
            IsActive = Chance(2),
            Status = Status(),
            Former = Chance(3) ? null : Status(),
            Marks = Marks(),
            Due = Chance(3) ? null : Moment(),
            Day = Day(),
            Took = Duration(),
            Owner = Guid(),
            Tags = Some(Tag),
            Lines = [.. Some(() => new Line(Tag(), Number(), Money()))],
            Stock = Some(Tag).Distinct().ToDictionary(tag => tag, _ => Number()),
            Address = Chance(3) ? null : new(Text(), NumberOrNull()),
            Pet = OneOf<Pet?>(null, new Cat(Text()), new Dog(Text(), Number())),
        };
}
