internal enum Status
{
    Open,
    Paid,
    Held,
    Cancelled,
    Shipped,
}

internal sealed record Line(string Sku, int Count, decimal Price);

/// <summary>An order of about 280 bytes. run.py stores the same ones in PostgreSQL.</summary>
internal sealed record Order(
    long Id,
    int Tenant,
    long Customer,
    Status Status,
    DateTime At,
    decimal Total,
    string Title,
    string Street,
    Line[] Items
)
{
    private static readonly DateTime January = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    public static Order Number(int i) =>
        new(
            i,
            Tenant: i % 10,
            Customer: i * 7919L % 2000,
            (i / 10 % 100) switch
            {
                < 5 => Status.Open,
                < 10 => Status.Paid,
                10 => Status.Held,
                < 15 => Status.Cancelled,
                _ => Status.Shipped,
            },
            January.AddMinutes(5 * i),
            Total: i * 7919L % 50000 / 100m,
            $"Order of {(i % 4001 == 3 ? "walnut" : "pine")} shelves number {i}",
            $"{i % 900} Long Example Street, Exampleton",
            [new($"sku-{i % 500}", 1, 9.99m), new($"sku-{i % 77}", 2, 19.5m)]
        );
}
