using System.Data.Common;
using System.Text.Json.Serialization;

namespace Loom.Bench.Wide.Records;

/// <summary>An article with 5 kB of JSON.</summary>
internal sealed class Article : Item
{
    [JsonPropertyOrder(1)]
    public string Body { get; set; } = "";

    public override string[] Columns() => [.. base.Columns(), "body text"];

    protected override void Fill(long number) => Body = Prose.Of(number, 4820);

    protected override object[] OwnValues() => [Body];

    protected override void ReadOwn(DbDataReader row, int first) => Body = row.GetString(first);
}
