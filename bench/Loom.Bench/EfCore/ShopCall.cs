using Microsoft.EntityFrameworkCore;

namespace Loom.Bench.EfCore;

/// <summary>What an application does with one context. The same code runs on both databases.</summary>
/// <param name="Name">Its name, which follows <c>shop-</c> in the name of its case.</param>
/// <param name="Description">Its name in the table.</param>
/// <param name="RunAsync">Makes the call, and returns its rows.</param>
internal sealed record ShopCall(
    string Name,
    string Description,
    Func<Shop, ShopData, Random, Task<IReadOnlyList<object>>> RunAsync
)
{
    private const int PageRows = 20;
    private const int JoinedRows = 312;
    private const int SortedRows = 27_000;

    public static ShopCall[] All { get; } =
    [
        new("find", "a Find", FindAsync),
        new("page", "a page that an index serves", PageAsync),
        new("transfer", "a transfer between two rows with a concurrency token", TransferAsync)
        {
            Writes = true,
            Callers = [1, 32],
        },
        new("search", "a text search in all orders", SearchAsync) { IsOrdered = false },
        new("joins", "312 rows with two joins", JoinAsync) { IsOrdered = false },
        new("report", "a report over three joins", ReportAsync) { IsOrdered = false },
        new("sort", "up to 27,000 rows sorted by a joined column", SortAsync),
        new("include", "a customer's orders, with two Includes", IncludeAsync) { IsOrdered = false },
        new("group", "a sum of all lines by product", GroupAsync) { IsOrdered = false },
        new("top", "the top 10 by a counted subquery", TopAsync),
        new("parent", "a count by a column of the parent", CountByParentAsync),
        new("five", "a page of five queries", FiveQueriesAsync),
    ];

    public int[] Callers { get; private init; } = [1];

    public bool Writes { get; private init; }

    /// <summary>Whether both databases must give its rows in the same order.</summary>
    public bool IsOrdered { get; private init; } = true;

    public static ShopCall Named(string name) => All.Single(call => call.Name == name);

    private static Guid AnyOf(Guid[] keys, Random random) => keys[random.Next(keys.Length)];

    private static async Task<IReadOnlyList<object>> FindAsync(Shop db, ShopData data, Random random) =>
        [(await db.Orders.FindAsync(AnyOf(data.Orders, random)))!];

    private static async Task<IReadOnlyList<object>> PageAsync(Shop db, ShopData data, Random random)
    {
        DateTime start = ShopData.TimeOf(random.Next(data.Orders.Length - PageRows));
        return await db
            .Orders.AsNoTracking()
            .Where(order => order.PlacedAt >= start)
            .OrderBy(order => order.PlacedAt)
            .Take(PageRows)
            .ToListAsync();
    }

    /// <summary>The balance is a concurrency token. A transfer that loses a race starts again, and counts once.</summary>
    private static async Task<IReadOnlyList<object>> TransferAsync(Shop db, ShopData data, Random random)
    {
        const int MaxTries = 100;
        int payer = random.Next(data.Customers.Length);
        int payee = (payer + random.Next(1, data.Customers.Length)) % data.Customers.Length;
        for (int tries = 1; ; tries++)
        {
            (await db.Customers.FindAsync(data.Customers[payer]))!.Balance--;
            (await db.Customers.FindAsync(data.Customers[payee]))!.Balance++;
            try
            {
                await db.SaveChangesAsync();
                return [];
            }
            catch (DbUpdateConcurrencyException) when (tries < MaxTries)
            {
                db.ChangeTracker.Clear();
            }
        }
    }

    /// <summary>One note in about 750 has such a text.</summary>
    private static async Task<IReadOnlyList<object>> SearchAsync(Shop db, ShopData data, Random random)
    {
        string text = random.GetHexString(4, lowercase: true);
        return await db.Orders.AsNoTracking().Where(order => order.Note.Contains(text)).ToListAsync();
    }

    private static async Task<IReadOnlyList<object>> JoinAsync(Shop db, ShopData data, Random random)
    {
        const int Orders = JoinedRows / ShopData.LinesPerOrder;
        int first = random.Next(data.Orders.Length - Orders);
        (DateTime start, DateTime end) = (ShopData.TimeOf(first), ShopData.TimeOf(first + Orders));
        return await db
            .Lines.Where(line => line.Order.PlacedAt >= start && line.Order.PlacedAt < end)
            .Select(line => new
            {
                line.Order.PlacedAt,
                line.Product.Name,
                line.Quantity,
                line.Price,
            })
            .ToListAsync();
    }

    private static async Task<IReadOnlyList<object>> ReportAsync(Shop db, ShopData data, Random random) =>
        await db
            .Lines.GroupBy(line => new { line.Order.Customer.Country, line.Product.Category })
            .Select(lines => new { lines.Key, Sum = lines.Sum(line => line.Price * line.Quantity) })
            .ToListAsync();

    private static async Task<IReadOnlyList<object>> SortAsync(Shop db, ShopData data, Random random)
    {
        DateTime end = ShopData.TimeOf(SortedRows / ShopData.LinesPerOrder);
        return await db
            .Lines.Where(line => line.Order.PlacedAt < end)
            .OrderBy(line => line.Product.Name)
            .ThenBy(line => line.Id)
            .Select(line => new
            {
                line.Id,
                line.Product.Name,
                line.Order.PlacedAt,
                line.Quantity,
            })
            .ToListAsync();
    }

    private static async Task<IReadOnlyList<object>> IncludeAsync(Shop db, ShopData data, Random random)
    {
        Guid customer = AnyOf(data.Customers, random);
        List<Order> orders = await db
            .Orders.AsNoTracking()
            .Where(order => order.CustomerId == customer)
            .Include(order => order.Lines)
                .ThenInclude(line => line.Product)
            .ToListAsync();
        return
        [
            .. orders.SelectMany(
                order => order.Lines,
                (order, line) =>
                    new
                    {
                        order.Note,
                        line.Id,
                        line.Product.Name,
                    }
            ),
        ];
    }

    private static async Task<IReadOnlyList<object>> GroupAsync(Shop db, ShopData data, Random random) =>
        await db
            .Lines.GroupBy(line => line.ProductId)
            .Select(lines => new { lines.Key, Sum = lines.Sum(line => line.Price * line.Quantity) })
            .ToListAsync();

    private static async Task<IReadOnlyList<object>> TopAsync(Shop db, ShopData data, Random random) =>
        await db
            .Customers.OrderByDescending(customer => customer.Orders.Count)
            .ThenBy(customer => customer.Id)
            .Select(customer => customer.Name)
            .Take(10)
            .ToListAsync();

    private static async Task<IReadOnlyList<object>> CountByParentAsync(Shop db, ShopData data, Random random) =>
        [await db.Orders.CountAsync(order => order.Customer.Country == "country13")];

    /// <summary>The page of an order. Its queries run one after another, as those of one context must.</summary>
    private static async Task<IReadOnlyList<object>> FiveQueriesAsync(Shop db, ShopData data, Random random)
    {
        Order order = (await db.Orders.FindAsync(AnyOf(data.Orders, random)))!;
        return
        [
            await db.Customers.Where(one => one.Id == order.CustomerId).Select(one => one.Name).SingleAsync(),
            await db
                .Lines.Where(line => line.OrderId == order.Id)
                .OrderBy(line => line.Id)
                .Select(line => new
                {
                    line.Product.Name,
                    line.Quantity,
                    line.Price,
                })
                .ToListAsync(),
            await db.Orders.CountAsync(one => one.CustomerId == order.CustomerId),
            await db.Orders.OrderByDescending(one => one.PlacedAt).Select(one => one.Id).Take(5).ToListAsync(),
        ];
    }
}
