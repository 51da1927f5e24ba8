using System.Data;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a transaction sees its own writes, locks its rows, and fails where one of PostgreSQL would.</summary>
public sealed class TransactionTests : ShopTests
{
    [SetUp]
    public Task AddProductsAsync() =>
        SaveManyAsync([new Product { Name = "b" }, new Product { Name = "d" }, new Product { Name = "f" }]);

    [Test]
    public async Task Its_queries_see_its_writes_in_the_order_of_an_index_and_nobody_else_does()
    {
        ShopDb db = await BeginAsync();
        db.AddRange(new Product { Name = "A" }, new Product { Name = "e" });
        await db.SaveChangesAsync();
        await db
            .Products.Where(one => one.Name == "b")
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Name, "z"));
        await db.Products.Where(one => one.Name == "f").ExecuteDeleteAsync();

        Assert.That(
            await db.Products.OrderByDescending(one => one.Name).Take(9).Select(one => one.Name).ToListAsync(),
            Is.EqualTo(["z", "e", "d", "A"])
        );
        Assert.That(await db.Products.CountAsync(), Is.EqualTo(4));
        Assert.That(await NamesAsync(), Is.EqualTo("b d f"));
        await db.Database.CommitTransactionAsync();
        Assert.That((await NamesAsync(), LockEntries()), Is.EqualTo(("A d e z", 0)));
    }

    [Test]
    public async Task A_write_without_a_transaction_waits_for_a_locked_row_and_then_builds_on_it()
    {
        ShopDb holder = await BeginAsync();
        await AddStockAsync(holder, 1, 10);
        Task<int> waiting = AddStockAsync(Open(), 1, 1);
        await UntilLockEntriesAsync(2);
        await AddStockAsync(Open(), 2, 1);

        await holder.Database.CommitTransactionAsync();

        Assert.That(await waiting, Is.EqualTo(1));
        Assert.That(await StocksAsync(), Is.EqualTo([11, 1, 0]));
    }

    [Test]
    public async Task A_savepoint_undoes_later_writes_and_releases_their_locks()
    {
        ShopDb db = await BeginAsync();
        await AddStockAsync(db, 1, 1);
        await db.Database.CurrentTransaction!.CreateSavepointAsync("s");
        await AddStockAsync(db, 1, 10);
        await AddStockAsync(db, 2, 10);

        await db.Database.CurrentTransaction.RollbackToSavepointAsync("s");
        await AddStockAsync(Open(), 2, 5);
        await db.Database.CommitTransactionAsync();

        Assert.That(await StocksAsync(), Is.EqualTo([1, 5, 0]));
    }

    [Test]
    public async Task Of_two_transactions_that_wait_for_each_other_exactly_one_fails()
    {
        ShopDb first = await BeginAsync();
        ShopDb second = await BeginAsync();
        await AddStockAsync(first, 1, 1);
        await AddStockAsync(second, 2, 10);
        Task<int> waiting = AddStockAsync(first, 2, 1);
        await UntilLockEntriesAsync(3);

        LoomDbException error = await FailureOfAsync(() => AddStockAsync(second, 1, 10));
        await second.Database.RollbackTransactionAsync();
        await waiting;
        await first.Database.CommitTransactionAsync();

        Assert.That((error.SqlState, error.IsTransient), Is.EqualTo((LoomSqlStates.DeadlockDetected, true)));
        Assert.That(await StocksAsync(), Is.EqualTo([1, 1, 0]));
    }

    [Test]
    public async Task A_statement_that_waits_for_its_first_row_leaves_its_later_rows_free()
    {
        ShopDb holder = await BeginAsync();
        await AddStockAsync(holder, 1, 10);
        Task<int> waiting = Open()
            .Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1));
        await UntilLockEntriesAsync(2);

        await AddStockAsync(holder, 3, 10);
        await holder.Database.CommitTransactionAsync();

        Assert.That(await waiting, Is.EqualTo(3));
        Assert.That(await StocksAsync(), Is.EqualTo([11, 1, 11]));
    }

    [Test]
    public async Task A_second_insert_of_a_unique_value_waits_and_fails_only_if_the_first_commits([Values] bool commits)
    {
        ShopDb first = await BeginAsync();
        first.Add(new Customer { Name = "a", Email = "x" });
        await first.SaveChangesAsync();
        Task second = SaveAsync(new Customer { Name = "b", Email = "x" });
        await UntilLockEntriesAsync(2);

        await (commits ? first.Database.CommitTransactionAsync() : first.Database.RollbackTransactionAsync());

        await (commits ? FailureOfAsync(() => second) : second);
        Assert.That((await Open().Customers.SingleAsync()).Name, Is.EqualTo(commits ? "a" : "b"));
    }

    [Test]
    public async Task A_child_that_arrives_before_the_commit_of_its_parents_delete_is_deleted_too()
    {
        await SaveAsync(new Customer { Name = "a" });
        ShopDb deleter = await BeginAsync();
        await deleter.Customers.ExecuteDeleteAsync();
        await SaveAsync(new Order { CustomerId = 1 });

        await deleter.Database.CommitTransactionAsync();

        Assert.That(await Open().Orders.CountAsync(), Is.Zero);
    }

    [Test]
    public async Task A_child_cannot_commit_after_its_parent_was_deleted_and_the_transaction_has_then_ended()
    {
        await SaveAsync(new Customer { Name = "a" });
        ShopDb db = await BeginAsync();
        db.Add(new Order { CustomerId = 1 });
        await db.SaveChangesAsync();
        await Open().Customers.ExecuteDeleteAsync();

        Assert.That(
            await StateOfAsync(() => db.Database.CommitTransactionAsync()),
            Is.EqualTo(LoomSqlStates.ForeignKeyViolation)
        );
        await Assert.ThatAsync(
            () => AddStockAsync(db, 1, 1),
            Throws.InvalidOperationException.With.Message.Contain("has ended")
        );
        await db.Database.RollbackTransactionAsync();
        Assert.That(await db.Orders.CountAsync(), Is.Zero);
    }

    [Test]
    public async Task RepeatableRead_sees_one_revision_and_cannot_write_a_row_that_has_changed_since()
    {
        ShopDb db = await BeginAsync(IsolationLevel.RepeatableRead);
        int before = await db.Products.SumAsync(one => one.Stock);
        await AddStockAsync(Open(), 1, 5);

        Assert.That(await db.Products.SumAsync(one => one.Stock), Is.EqualTo(before));
        Assert.That(await AddStockAsync(db, 2, 1), Is.EqualTo(1));
        Assert.That(await StateOfAsync(() => AddStockAsync(db, 1, 1)), Is.EqualTo(LoomSqlStates.SerializationFailure));
    }

    [TestCase(IsolationLevel.RepeatableRead, 2)]
    [TestCase(IsolationLevel.Serializable, 1)]
    public async Task Only_Serializable_stops_two_inserts_that_each_found_none(IsolationLevel level, int rows)
    {
        ShopDb[] both = [await BeginAsync(level), await BeginAsync(level)];
        foreach (ShopDb db in both)
        {
            Assert.That(await db.Products.AnyAsync(one => one.Name == "c"), Is.False);
            db.Add(new Product { Name = "c" });
            await db.SaveChangesAsync();
        }

        await both[0].Database.CommitTransactionAsync();
        Task second = both[1].Database.CommitTransactionAsync();

        await (rows == 2 ? second : FailureOfAsync(() => second));
        Assert.That(await Open().Products.CountAsync(one => one.Name == "c"), Is.EqualTo(rows));
    }

    [Test]
    public async Task A_wait_for_a_row_ends_with_the_commands_timeout_or_its_token()
    {
        await AddStockAsync(await BeginAsync(), 1, 1);
        using CancellationTokenSource stop = new();
        Task cancelled = Open().Products.ExecuteDeleteAsync(stop.Token);
        await UntilLockEntriesAsync(2);
        await stop.CancelAsync();

        await Assert.ThatAsync(() => cancelled, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(
            await StateOfAsync(() => AddStockAsync(Open(loom => loom.CommandTimeout(1)), 1, 1)),
            Is.EqualTo(LoomSqlStates.LockNotAvailable)
        );
        Assert.That(LockEntries(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_server_that_was_paused_loses_its_locks_and_cannot_overwrite_the_next_writer()
    {
        LoomTestProcess paused = Test.StartProcess();
        await using ShopDb late = ShopDb.On(paused.Store);
        await late.Database.BeginTransactionAsync();
        await AddStockAsync(late, 1, 10);
        paused.Pause();
        await Test.AdvanceAsync(TimeSpan.FromSeconds(20));

        await AddStockAsync(Open(), 1, 1);
        await paused.ResumeAsync();

        Assert.That(
            await StateOfAsync(() => late.Database.CommitTransactionAsync()),
            Is.EqualTo(LoomSqlStates.SerializationFailure)
        );
        Assert.That(await StocksAsync(), Is.EqualTo([1, 0, 0]));
    }

    [Test]
    public async Task Disposing_of_a_context_releases_its_locks()
    {
        ShopDb db = await BeginAsync();
        await AddStockAsync(db, 1, 1);

        await db.DisposeAsync();

        Assert.That(LockEntries(), Is.Zero);
        Assert.That(await StocksAsync(), Is.EqualTo([0, 0, 0]));
    }

    private static Task<int> AddStockAsync(ShopDb db, int id, int more) =>
        db
            .Products.Where(one => one.Id == id)
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + more));

    private async Task<ShopDb> BeginAsync(IsolationLevel level = IsolationLevel.ReadCommitted)
    {
        ShopDb db = Open();
        await db.Database.BeginTransactionAsync(level);
        return db;
    }

    private Task<List<int>> StocksAsync() =>
        Open().Products.OrderBy(one => one.Id).Select(one => one.Stock).ToListAsync();

    private async Task<string> NamesAsync() =>
        string.Join(' ', await Open().Products.OrderBy(one => one.Name).Select(one => one.Name).ToListAsync());
}
