using System.Data.Common;
using System.Text.Json.Serialization;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>A ticket of a help desk, with 550 B of JSON.</summary>
internal sealed class Ticket : Item
{
    public string Reporter { get; set; } = "";

    public int Priority { get; set; }

    public string[] Tags { get; set; } = [];

    /// <summary>It follows the members of the base class, as the long text of a class without one would.</summary>
    [JsonPropertyOrder(1)]
    public string Description { get; set; } = "";

    public override string[] Columns() =>
        [.. base.Columns(), "reporter text", "priority int", "tags text[]", "description text"];

    protected override void Fill(long number)
    {
        Reporter = Invariant($"user-{number % 5000}@example.org");
        Priority = (int)(number % 5);
        Tags = [Prose.Of(number, 6), Prose.Of(number, 8)];
        Description = Prose.Of(number, 275);
    }

    protected override object[] OwnValues() => [Reporter, Priority, Tags, Description];

    protected override void ReadOwn(DbDataReader row, int first)
    {
        Reporter = row.GetString(first);
        Priority = row.GetInt32(first + 1);
        Tags = row.GetFieldValue<string[]>(first + 2);
        Description = row.GetString(first + 3);
    }
}
