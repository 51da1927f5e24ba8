using System.Text.Json.Serialization;

namespace Loom.Core.Tests.Queries;

internal enum Status
{
    Open,
    Paid,
    Cancelled,
    Shipped = 10,
}

[Flags]
internal enum Marks
{
    None = 0,
    Gift = 1,
    Urgent = 2,
    Fragile = 4,
    Careful = Urgent | Fragile,
}

[JsonDerivedType(typeof(Dog), "dog")]
[JsonDerivedType(typeof(Cat), "cat")]
internal abstract record Pet(string Name);

internal sealed record Dog(string Name, int Tricks) : Pet(Name);

internal sealed record Cat(string Name) : Pet(Name);

internal sealed record Line(string Sku, int Count, decimal Price);

internal sealed record Address(string City, int? Floor);

/// <summary>The class of an earlier release, whose records lack most properties of <see cref="Item"/>.</summary>
internal record OldItem
{
    public string Tenant { get; init; } = "";

    public string? Name { get; init; }

    public int Count { get; init; }

    public DateTime At { get; init; }
}

/// <summary>A record with one property of each kind that queries treat differently.</summary>
internal sealed record Item : OldItem
{
    public decimal Price { get; init; }

    public int Rank { get; init; } = 3;

    public int? Score { get; init; }

    [JsonNumberHandling(JsonNumberHandling.AllowNamedFloatingPointLiterals)]
    public double Weight { get; init; }

    public bool IsActive { get; init; }

    public Status Status { get; init; }

    public Status? Former { get; init; }

    public Marks Marks { get; init; }

    public DateTimeOffset? Due { get; init; }

    public DateOnly Day { get; init; }

    public TimeSpan Took { get; init; }

    public Guid Owner { get; init; }

    public List<string> Tags { get; init; } = [];

    public Line[] Lines { get; init; } = [];

    public Dictionary<string, int> Stock { get; init; } = [];

    public Address? Address { get; init; }

    public Pet? Pet { get; init; }
}
