using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a query waits for the leader exactly if its freshness needs that. A follower is cut off to show it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FreshnessTests
{
    private readonly LoomTestCluster cluster = new();
    private string follower;

    [SetUp]
    public async Task SaveAsync()
    {
        follower = cluster.Datacenters.First(one => one != cluster.Leader);
        await using ShopDb db = ShopDb.On(cluster[follower]);
        db.Add(new Product { Stock = 1 });
        await db.SaveChangesAsync();
    }

    [TearDown]
    public async Task CloseAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task By_default_a_query_fails_instead_of_missing_a_write()
    {
        await using ShopDb db = ShopDb.On(cluster[follower]);
        await CutAndWriteAsync();

        await IsUnavailableAsync(() => Stock(db).SingleAsync());
        cluster.Heal(follower);
        Assert.That(await Stock(db).SingleAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_query_overrides_its_context_and_a_context_its_options()
    {
        await using ShopDb db = ShopDb.On(cluster[follower], loom => loom.UseFreshness(QueryFreshness.Local));
        await CutAndWriteAsync();

        Assert.That(await Stock(db).SingleAsync(), Is.EqualTo(1));
        Assert.That(db.Products.Find(1)!.Stock, Is.EqualTo(1));
        await IsUnavailableAsync(() => Stock(db).WithFreshness(QueryFreshness.Latest).SingleAsync());
        db.Database.SetFreshness(QueryFreshness.Latest);
        await IsUnavailableAsync(() => Stock(db).SingleAsync());

        // sample: efcore-local
        List<Product> catalog = await db.Products.WithFreshness(QueryFreshness.Local).ToListAsync();
        // end

        Assert.That(catalog, Has.Count.EqualTo(1));
        await IsUnavailableAsync(() =>
            Stock(db).WithFreshness(QueryFreshness.Latest).WithFreshness(QueryFreshness.Local).SingleAsync()
        );
    }

    [Test]
    public async Task Each_part_of_a_split_query_has_its_freshness()
    {
        await using ShopDb db = ShopDb.On(cluster[follower]);
        db.Add(new Customer { Name = "a", Orders = [new(), new()] });
        await db.SaveChangesAsync();
        cluster.Cut(follower);

        IQueryable<Customer> split = db.Customers.AsNoTracking().Include(one => one.Orders).AsSplitQuery();

        Assert.That((await split.WithFreshness(QueryFreshness.Local).SingleAsync()).Orders, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task Writes_and_transactions_ignore_it()
    {
        await using ShopDb db = ShopDb.On(cluster[follower], loom => loom.UseFreshness(QueryFreshness.Local));
        await CutAndWriteAsync();

        // On the stale rows, neither would find anything to write.
        await IsUnavailableAsync(() => db.Products.Where(one => one.Stock == 2).ExecuteDeleteAsync());
        await IsUnavailableAsync(() => db.Products.Where(one => one.Stock == 2).ExecuteDeleteInStepsAsync());
        await db.Database.BeginTransactionAsync();
        await IsUnavailableAsync(() => Stock(db).WithFreshness(QueryFreshness.Local).SingleAsync());
    }

    [Test]
    public async Task One_barrier_serves_a_context_until_it_returns_to_its_pool([Values] bool isAsync)
    {
        PooledDbContextFactory<ShopDb> pool = new(
            new DbContextOptionsBuilder<ShopDb>()
                .UseLoom(cluster[follower], loom => loom.UseFreshness(QueryFreshness.OncePerContext))
                .Options
        );
        ShopDb first = pool.CreateDbContext();
        await first.Customers.AnyAsync();
        await CutAndWriteAsync();

        Assert.That(await Stock(first).SingleAsync(), Is.EqualTo(1));
        first.Database.SetFreshness(QueryFreshness.Local);
        if (isAsync)
        {
            await first.DisposeAsync();
        }
        else
        {
            first.Dispose();
        }

        await using ShopDb second = pool.CreateDbContext();
        Assert.That(second, Is.SameAs(first));
        await IsUnavailableAsync(() => Stock(second).SingleAsync());
        await IsUnavailableAsync(() => Stock(second).SingleAsync());
    }

    [Test]
    public async Task A_bounded_query_is_served_until_the_replica_is_too_old()
    {
        await using ShopDb db = ShopDb.On(cluster[follower]);
        IQueryable<int> stock = Stock(db).WithFreshness(QueryFreshness.Bounded(TimeSpan.FromSeconds(10)));
        await stock.SingleAsync();
        await CutAndWriteAsync();

        Assert.That(await stock.SingleAsync(), Is.EqualTo(1));
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(11));
        await IsUnavailableAsync(() => stock.SingleAsync());
    }

    private static IQueryable<int> Stock(ShopDb db) => db.Products.Select(one => one.Stock);

    private static async Task IsUnavailableAsync(Func<Task> call) =>
        await Assert.ThatAsync(
            call,
            Throws.TypeOf<LoomDbException>().With.Property(nameof(LoomDbException.SqlState)).EqualTo("57P03")
        );

    private async Task CutAndWriteAsync()
    {
        cluster.Cut(follower);
        await using ShopDb db = ShopDb.On(cluster[cluster.Leader!]);
        await db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, 2));
    }
}
