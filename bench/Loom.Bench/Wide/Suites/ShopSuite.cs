using Loom.Bench.EfCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using static System.FormattableString;

namespace Loom.Bench.Wide.Suites;

/// <summary>The joins, reports and transfers of <see cref="ShopCall"/>, through EF Core on Loom and on PostgreSQL.</summary>
internal sealed class ShopSuite(Connections connections, int rows) : Suite
{
    private PooledDbContextFactory<Shop>? contexts;
    private ShopData? data;

    public override IEnumerable<Case> Cases =>
        ShopCall.All.Select(one => new Case($"shop-{one.Name}", one.Description)
        {
            Callers = one.Callers,
            Writes = one.Writes,
            IsOrdered = one.IsOrdered,
            EfCore = async call =>
            {
                await using Shop db = await contexts!.CreateDbContextAsync();
                return await one.RunAsync(db, data!, new Random(call.Number));
            },
        });

    public override bool HasState => true;

    public override async Task LoadAsync(Side side)
    {
        data = new ShopData(rows);
        contexts = new(OptionsOf(side));
        await using Shop postgres = new(OptionsOf(Side.NpgsqlEfCore));
        await using Shop own = new(OptionsOf(side));
        await (side.IsLoom ? ShopData.CopyAsync(postgres, own) : data.FillAsync(own));
    }

    public override async Task<object?> ReadStateAsync(Side side)
    {
        await using Shop db = await contexts!.CreateDbContextAsync();
        return await db.Customers.AsNoTracking().ToListAsync();
    }

    private DbContextOptions<Shop> OptionsOf(Side side) => connections.EfCore<Shop>(side, Invariant($"shop_{rows}"));
}
