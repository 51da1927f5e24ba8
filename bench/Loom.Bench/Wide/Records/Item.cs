using System.Data.Common;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

internal enum Status
{
    Open,
    Waiting,
    Solved,
    Closed,
}

/// <summary>What the records of all shapes have, so that each case is written once. It also knows its row in PostgreSQL.</summary>
internal abstract class Item
{
    /// <summary>How many records of a map have the same owner.</summary>
    public const int PerOwner = 200;

    /// <summary>A prime above the size of each map, so that no two records start with the same amount.</summary>
    public const int MaxAmount = 10_000_019;

    private static readonly DateTime Start = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    /// <summary>The key.</summary>
    public Guid Id { get; set; }

    public string Title { get; set; } = "";

    public Status Status { get; set; }

    /// <summary>It has an index.</summary>
    public int Owner { get; set; }

    /// <summary>It has an index, and is unique.</summary>
    public DateTime Created { get; set; }

    /// <summary>It has no index, and follows neither the keys nor the times.</summary>
    public long Amount { get; set; }

    public static Guid KeyOf(long number) => Scatter.GuidOf(number);

    public static DateTime TimeOf(long number) => Start.AddSeconds(number);

    /// <summary>Returns one record of a map that was loaded with <paramref name="records"/> of them.</summary>
    public static T Create<T>(long number, int records)
        where T : Item, new()
    {
        T item = new()
        {
            Id = KeyOf(number),
            Title = Invariant($"{Prose.Of(number, 24)} {number}"),
            Status = (Status)(Scatter.Of(number) % 4),
            Owner = (int)(number % (records / PerOwner)),
            Created = TimeOf(number),
            Amount = number * 6_180_341 % MaxAmount,
        };
        item.Fill(number);
        return item;
    }

    /// <summary>Returns the definitions of its columns. The collation "C" is PostgreSQL's fastest.</summary>
    public virtual string[] Columns() =>
        [
            "id uuid PRIMARY KEY",
            "title text COLLATE \"C\"",
            "status int",
            "owner int",
            "created timestamptz",
            "amount bigint",
        ];

    /// <summary>Returns the values of its <see cref="Columns"/>.</summary>
    public object[] ToRow() => [Id, Title, (int)Status, Owner, Created, Amount, .. OwnValues()];

    /// <summary>Takes its members from a row that has all <see cref="Columns"/>.</summary>
    public void Read(DbDataReader row)
    {
        Id = row.GetGuid(0);
        Title = row.GetString(1);
        Status = (Status)row.GetInt32(2);
        Owner = row.GetInt32(3);
        Created = row.GetDateTime(4);
        Amount = row.GetInt64(5);
        ReadOwn(row, first: 6);
    }

    /// <summary>Sets the members that only this shape has.</summary>
    protected virtual void Fill(long number) { }

    /// <summary>Returns the values of the columns that only this shape has.</summary>
    protected virtual object[] OwnValues() => [];

    /// <summary>Reads the columns that only this shape has.</summary>
    protected virtual void ReadOwn(DbDataReader row, int first) { }
}

/// <summary>One row of the case that groups records.</summary>
internal readonly record struct StatusSum(Status Status, int Count, long Sum);
