using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: code that trusts row locks is correct, and never fails, when it races on three members and an observer.</summary>
[Category(Tier.Slow)]
public sealed class RaceTests
{
    private ServerCluster cluster;
    private ILoomStore[] stores;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = await ServerCluster.RentAsync();
        stores = [.. cluster.Voters.Append(cluster.Observer).Select(server => server.Store)];
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Ninety_transactions_each_take_the_next_invoice_number([Values] bool usesSaveChanges)
    {
        await ArrangeAsync(new Customer { Name = "a" }, new Product());

        await RaceAsync(90, async db =>
        {
            await db.Database.BeginTransactionAsync();
            if (usesSaveChanges)
            {
                // The update only takes the customer's lock.
                db.Attach(new Customer { Id = 1, Name = "a" }).Property(one => one.Name).IsModified = true;
                await db.SaveChangesAsync();
                db.Add(new Order { CustomerId = 1, Number = (await db.Orders.MaxAsync(one => one.Number) ?? 0) + 1 });
            }
            else
            {
                await db
                    .Products.Where(one => one.Id == 1)
                    .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1));
                db.Add(new Order { CustomerId = 1, Number = await db.Products.Select(one => one.Stock).SingleAsync() });
            }

            await db.SaveChangesAsync();
            await db.Database.CommitTransactionAsync();
        });

        await using ShopDb after = Open(0);
        Assert.That(
            await after.Orders.OrderBy(one => one.Id).Select(one => one.Number).ToListAsync(),
            Is.EqualTo(Enumerable.Range(1, 90))
        );
    }

    [Test]
    public async Task Twenty_seven_transactions_take_the_last_ten_items()
    {
        await ArrangeAsync(new Customer { Name = "a" }, new Product { Stock = 10 });

        await RaceAsync(27, async db =>
        {
            await db.Database.BeginTransactionAsync();
            if (
                await db
                    .Products.Where(one => one.Id == 1 && one.Stock > 0)
                    .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock - 1)) == 1
            )
            {
                db.Add(new Order { CustomerId = 1 });
                await db.SaveChangesAsync();
            }

            await db.Database.CommitTransactionAsync();
        });

        await using ShopDb after = Open(0);
        Assert.That(
            (await after.Orders.CountAsync(), await after.Products.SumAsync(one => one.Stock)),
            Is.EqualTo((10, 0))
        );
    }

    [Test]
    public async Task Writes_with_and_without_a_transaction_lose_no_increment()
    {
        await ArrangeAsync(new Product { Name = "a" }, new Product { Name = "a" });
        int turn = 0;

        await RaceAsync(200, async db =>
        {
            int kind = Interlocked.Increment(ref turn) % 5;
            await using Microsoft.EntityFrameworkCore.Storage.IDbContextTransaction? transaction =
                kind == 0 ? await db.Database.BeginTransactionAsync() : null;
            await db
                .Products.Where(one => kind < 2 ? one.Name == "a" : one.Id == 1)
                .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1));
            await (transaction?.CommitAsync() ?? Task.CompletedTask);
        });

        await using ShopDb after = Open(0);
        Assert.That(
            await after.Products.OrderBy(one => one.Id).Select(one => one.Stock).ToListAsync(),
            Is.EqualTo([200, 80])
        );
    }

    [Test]
    public async Task Of_many_inserts_of_one_unique_value_one_succeeds()
    {
        await ArrangeAsync();
        int rejected = 0;

        await RaceAsync(24, async db =>
        {
            db.Add(new Customer { Name = "a", Email = "x" });
            try
            {
                await db.SaveChangesAsync();
            }
            catch (DbUpdateException error)
                when (error.InnerException is LoomDbException { ConstraintName: "IX_Customers_Email" })
            {
                Interlocked.Increment(ref rejected);
            }
        });

        Assert.That(rejected, Is.EqualTo(23));
    }

    [Test]
    public async Task Each_server_reads_at_once_what_another_has_written()
    {
        await ArrangeAsync(new Customer { Name = "a" });
        for (int i = 0; i < 40; i++)
        {
            await using ShopDb writer = Open(i);
            await using ShopDb reader = Open(i + 1);
            Order order = writer.Add(new Order { CustomerId = 1 }).Entity;
            await writer.SaveChangesAsync();

            Assert.That(await reader.Orders.Where(one => one.Id == order.Id).ExecuteDeleteAsync(), Is.EqualTo(1));
            Assert.That(await writer.Orders.AnyAsync(), Is.False);
        }
    }

    /// <summary>The store needs the pool to answer. Each of these callers holds a thread of the pool until all have come.</summary>
    [Test]
    public async Task Synchronous_callers_that_wait_get_other_threads_in_their_place()
    {
        const int Callers = 100;
        await ArrangeAsync(new Product());
        ThreadPool.GetMinThreads(out int usual, out _);
        await using ShopDb holder = Open(0);
        await holder.Database.BeginTransactionAsync();
        await holder.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, 0));

        Task all = RaceAsync(Callers, db =>
            Task.FromResult(db.Products.ExecuteUpdate(set => set.SetProperty(one => one.Stock, one => one.Stock + 1)))
        );
        await Wait.UntilAsync(() => MinThreads() >= usual + Callers, () => $"{MinThreads()} threads");
        await holder.Database.CommitTransactionAsync();
        await all;

        Assert.That((await holder.Products.SingleAsync()).Stock, Is.EqualTo(Callers));
        Assert.That(MinThreads(), Is.EqualTo(usual));

        static int MinThreads()
        {
            ThreadPool.GetMinThreads(out int workers, out _);
            return workers;
        }
    }

    private ShopDb Open(int server) =>
        ShopDb.On(stores[server % stores.Length], name: $"t{TestContext.CurrentContext.Test.ID}");

    private async Task ArrangeAsync(params object[] entities)
    {
        await using ShopDb db = Open(0);
        db.AddRange(entities);
        await db.SaveChangesAsync();
    }

    private Task RaceAsync(int callers, Func<ShopDb, Task> call) =>
        Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(i =>
                    Task.Run(async () =>
                    {
                        await using ShopDb db = Open(i);
                        await call(db);
                    })
                )
        );
}
