using System.Security.Cryptography;
using System.Text;
using Loom.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>The rows of a shop of a given size. PostgreSQL generates them, and Loom gets them from <c>CopyToAsync</c>.</summary>
internal sealed class ShopData
{
    public const int LinesPerOrder = 3;

    private const long OpeningBalance = 1000;
    private const int Products = 200;
    private static readonly DateTime Opening = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    /// <param name="rows">The number of rows in all tables together. A tenth are customers.</param>
    public ShopData(int rows)
    {
        Customers = KeysOf("customer", rows / 10);
        Orders = KeysOf("order", (rows - Customers.Length - Products) / (1 + LinesPerOrder));
    }

    public Guid[] Customers { get; }

    /// <summary>The keys of the orders, by their time.</summary>
    public Guid[] Orders { get; }

    /// <summary>Returns when an order was placed. There is one in each minute.</summary>
    public static DateTime TimeOf(int order) => Opening.AddMinutes(order);

    /// <summary>Copies all rows from PostgreSQL to Loom. The copy compares their checksums.</summary>
    public static async Task CopyAsync(Shop postgres, Shop loom)
    {
        LoomCopyResult result = await postgres.CopyToAsync(loom);
        if (result.Warnings.Count > 0)
        {
            throw new InvalidOperationException(string.Join(' ', result.Warnings));
        }
    }

    /// <summary>Creates the tables in PostgreSQL, and fills them without a round trip for each row.</summary>
    public async Task FillAsync(Shop postgres)
    {
        await postgres.Database.EnsureCreatedAsync();

        // The role skips the checks of foreign keys, which Loom's copy makes anyway.
        string sql = Invariant(
            $"""
            SET session_replication_role = replica;
            SELECT setseed(0.5);
            INSERT INTO "Products" ("Id", "Name", "Category")
              SELECT {Key("product", "i")}, 'product' || (1000 + i), i % 12 FROM generate_series(0, {Products - 1}) i;
            INSERT INTO "Customers" ("Id", "Name", "Country", "Balance")
              SELECT {Key(
                "customer",
                "i"
            )}, 'name' || left(md5('name' || i), 16), 'country' || (10 + i % 30), {OpeningBalance}
              FROM generate_series(0, {Customers.Length - 1}) i;
            INSERT INTO "Orders" ("Id", "CustomerId", "PlacedAt", "Note")
              SELECT {Key("order", "i")}, {Key("customer", Below(Customers.Length))},
                '{Opening:O}'::timestamptz + i * interval '1 minute', concat_ws(' ', md5('a' || i), md5('b' || i), md5('c' || i))
              FROM generate_series(0, {Orders.Length - 1}) i;
            INSERT INTO "Lines" ("Id", "OrderId", "ProductId", "Quantity", "Price")
              SELECT {Key("line", "i")}, {Key("order", Invariant($"i / {LinesPerOrder}"))}, {Key(
                "product",
                Below(Products)
            )},
                1 + {Below(5)}, {Below(10_000)} / 100.0
              FROM generate_series(0, {(Orders.Length * LinesPerOrder) - 1}) i;
            RESET session_replication_role
            """
        );
        await postgres.Database.ExecuteSqlRawAsync(sql);
        await postgres.Database.ExecuteSqlAsync($"VACUUM ANALYZE");
        await postgres.Database.ExecuteSqlAsync($"CHECKPOINT");

        static string Key(string kind, string number) => $"md5('{kind}' || ({number}))::uuid";
        static string Below(int limit) => Invariant($"floor(random() * {limit})::int");
    }

    /// <summary>Computes the same keys as the SQL. They are ready before a measurement begins.</summary>
#pragma warning disable CA5351 // The hash only scatters keys, and PostgreSQL has it built in.
    private static Guid[] KeysOf(string kind, int count) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(i => new Guid(MD5.HashData(Encoding.ASCII.GetBytes(Invariant($"{kind}{i}"))), bigEndian: true)),
        ];
#pragma warning restore CA5351
}
