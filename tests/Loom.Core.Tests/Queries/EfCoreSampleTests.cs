using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries.EfCoreSamples;

// sample: ef-map
public sealed class Product
{
    public required string Name { get; set; }

    public required string Category { get; set; }

    public decimal Price { get; set; }

    public int Stock { get; set; }
}

public sealed class Products : LoomMap<long, Product>
{
    public Products(ILoomStore store)
        : base(store, "products")
    {
        AddIndex("name", product => product.Name, unique: true);
    }
}

// end

/// <summary>Runs the samples of maps-for-ef-users.md.</summary>
[OnEachStore]
internal sealed class EfCoreSampleTests
{
    [Test]
    public async Task A_product_is_inserted_changed_found_and_sold()
    {
        ILoomStore store = SuiteStore.Open();
        Products products = new(store);
        LoomMap<long, Sale> sales = store.Map<long, Sale>("sales");

        // sample: ef-insert
        // db.Products.Add(product); await db.SaveChangesAsync();
        long id = await store.NextIdAsync("product");
        Product pear = new()
        {
            Name = "pear",
            Category = "fruit",
            Price = 2m,
            Stock = 10,
        };
        await products.InsertAsync(id, pear);
        // end

        // sample: ef-update
        // var product = await db.Products.FindAsync(id); product.Price = 3m; await db.SaveChangesAsync();
        await products.UpdateAsync(id, product =>
        {
            product!.Price = 3m;
            return product;
        });
        // end

        // sample: ef-query
        List<string> names = await products
            .Where(product => product.Category == "fruit" && product.Stock > 0)
            .OrderBy(product => product.Price)
            .Select(product => product.Name)
            .ToListAsync();
        // end

        // sample: ef-transaction
        // await using var transaction = await db.Database.BeginTransactionAsync(IsolationLevel.Serializable);
        long saleId = await store.NextIdAsync("sale");
        await store.CommitAsync(async t =>
        {
            Product product = await t.GetAsync(products, id) ?? throw new KeyNotFoundException();
            product.Stock -= 1;
            t.Put(products, id, product);
            t.Insert(sales, saleId, new Sale(id, product.Price));
        });
        // end

        using (Assert.EnterMultipleScope())
        {
            Assert.That(names, Is.EqualTo(["pear"]));
            Assert.That((await products.GetAsync(id))?.Stock, Is.EqualTo(9));
            Assert.That(await sales.GetAsync(saleId), Is.EqualTo(new Sale(id, 3m)));
        }
    }

    private sealed record Sale(long ProductId, decimal Price);
}
