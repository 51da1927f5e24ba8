using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Serialization;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>An invoice with ten lines.</summary>
internal sealed class Invoice : Item
{
    [JsonPropertyOrder(1)]
    public List<InvoiceLine> Lines { get; set; } = [];

    public override string[] Columns() => [.. base.Columns(), "lines jsonb"];

    protected override void Fill(long number)
    {
        for (long line = 10 * number; Lines.Count < 10; line++)
        {
            Lines.Add(
                new InvoiceLine
                {
                    Product = Invariant($"sku-{line % 997}"),
                    Text = Prose.Of(line, 24),
                    Quantity = 1 + (int)(line % 7),
                    Price = line % 9973 * 0.01m,
                }
            );
        }
    }

    protected override object[] OwnValues() => [new Jsonb(JsonSerializer.SerializeToUtf8Bytes(Lines))];

    protected override void ReadOwn(DbDataReader row, int first) =>
        Lines = JsonSerializer.Deserialize<List<InvoiceLine>>(row.GetFieldValue<byte[]>(first))!;
}

internal sealed class InvoiceLine
{
    public string Product { get; set; } = "";

    public string Text { get; set; } = "";

    public int Quantity { get; set; }

    public decimal Price { get; set; }
}
