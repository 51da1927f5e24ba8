using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>
/// Goal: a query under a read lease sees each acknowledged write. The leader acknowledges a write when the holder has received
/// it, so a query that waited for the wrong keys would often miss it.
/// </summary>
[Category(Tier.Slow)]
public sealed class ReadLeaseTests
{
    [Test]
    public async Task A_holder_sees_the_write_that_the_leader_has_just_acknowledged()
    {
        await using ServerCluster cluster = await ServerCluster.RentAsync();
        ILoomReplica holder = cluster.Follower.Store;
        await cluster.Leader.Store.Cluster.ChangeSettingAsync("read-leases", "db/");
        await using ShopDb writer = ShopDb.On(cluster.Leader.Store);
        await using ShopDb reader = ShopDb.On(holder);
        Line line = new() { Product = new() };
        writer.Add(
            new Order
            {
                Customer = new() { Name = "a" },
                Lines = [line],
            }
        );
        await writer.SaveChangesAsync();
        await Wait.UntilAsync(
            async () => await reader.Products.AnyAsync() && holder.Status.Raft.HoldsReadLease,
            holds => holds
        );

        for (int stock = 1; stock <= 200; stock++)
        {
            line.Product.Stock = stock;
            line.Product.Name = $"{stock}";
            await writer.SaveChangesAsync();
            IQueryable<Product> seen = (stock % 4) switch
            {
                0 => reader.Products.Where(one => one.Id == line.ProductId),
                1 => reader.Products.Where(one => one.Name == line.Product.Name),
                2 => reader
                    .Lines.Where(one => one.OrderId == line.OrderId && one.ProductId == line.ProductId)
                    .Select(one => one.Product!),
                _ => reader.Products,
            };

            Assert.That(await seen.Select(one => one.Stock).ToListAsync(), Is.EqualTo([stock]));
        }
    }
}
