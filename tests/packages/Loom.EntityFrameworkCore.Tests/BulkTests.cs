using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a large write is one commit or none, and its error names a call that works.</summary>
[Category(Tier.Slow)]
public sealed class BulkTests : ShopTests
{
    private const int Many = 20_000;

    [Test]
    public async Task One_ExecuteDelete_removes_twenty_thousand_rows_that_are_no_neighbors()
    {
        await SaveAsync(new Customer { Name = "a" });
        await SaveManyAsync(Enumerable.Range(1, Many + 100).Select(i => new Order { CustomerId = 1, Number = i }));

        Assert.That(await Open().Orders.Where(one => one.Id % 201 != 0).ExecuteDeleteAsync(), Is.EqualTo(Many));
        Assert.That(await Open().Orders.CountAsync(), Is.EqualTo(100));
    }

    [Test]
    public async Task One_cascade_removes_twenty_thousand_rows([Values] bool inTransaction)
    {
        await SaveManyAsync([new Customer { Name = "a" }, new Product()]);
        await SaveManyAsync(
            Enumerable.Range(1, Many / 2).Select(_ => new Order { CustomerId = 1, Lines = [new() { ProductId = 1 }] })
        );
        ShopDb db = Open();
        await using Microsoft.EntityFrameworkCore.Storage.IDbContextTransaction? transaction = inTransaction
            ? await db.Database.BeginTransactionAsync()
            : null;

        db.Remove(await db.Customers.SingleAsync());
        await db.SaveChangesAsync();
        await (transaction?.CommitAsync() ?? Task.CompletedTask);

        Assert.That(
            (await Open().Orders.CountAsync(), await Open().Lines.CountAsync(), LockEntries()),
            Is.EqualTo((0, 0, 0))
        );
    }

    [Test]
    public async Task A_write_beyond_one_commit_changes_nothing_and_its_advice_works()
    {
        await SaveManyAsync(Enumerable.Range(0, 3000).Select(i => new Product { Name = $"{i}" }));
        string text = new('x', 2000);
        ShopDb db = Open();

        LoomDbException error = await FailureOfAsync(() =>
            db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Name, one => one.Name + text))
        );

        Assert.That(error.SqlState, Is.EqualTo(LoomSqlStates.ProgramLimitExceeded));
        Assert.That(error.Message, Does.Contain("ExecuteUpdateInStepsAsync").And.Contain("ExecuteDeleteInStepsAsync"));
        Assert.That(await db.Products.MaxAsync(one => one.Name.Length), Is.EqualTo(4));

        // The update moves each row ahead in the index by which it searches.
        Assert.That(
            await db
                .Products.Where(one => one.Name.CompareTo("0") > 0)
                .ExecuteUpdateInStepsAsync(LoomUpdate.Idempotent, set =>
                    set.SetProperty(one => one.Name, one => "9" + one.Name + text)
                        .SetProperty(one => one.Stock, one => one.Stock + 1)
                ),
            Is.EqualTo(2999)
        );
        Assert.That(await db.Products.CountAsync(one => one.Stock == 1), Is.EqualTo(2999));
        Assert.That(await db.Products.Where(one => one.Stock == 1).ExecuteDeleteInStepsAsync(), Is.EqualTo(2999));
    }

    [Test]
    public async Task A_write_in_steps_says_how_far_it_has_come_and_is_no_part_of_a_transaction()
    {
        await SaveManyAsync(Enumerable.Range(0, 1500).Select(_ => new Product()));
        await SaveAsync(new Customer { Name = "a", Orders = [new() { Lines = [new() { ProductId = 1400 }] }] });
        ShopDb db = Open();

        LoomDbException error = await FailureOfAsync(() => db.Products.ExecuteDeleteInStepsAsync());
        await db.Database.BeginTransactionAsync();

        Assert.That(
            (error.SqlState, await db.Products.CountAsync()),
            Is.EqualTo((LoomSqlStates.ForeignKeyViolation, 500))
        );
        Assert.That(error.Message, Does.Contain("after 1,000 rows"));
        await Assert.ThatAsync(() => db.Products.ExecuteDeleteInStepsAsync(), Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_large_delete_ends_while_others_keep_writing_its_table()
    {
        await SaveManyAsync(Enumerable.Range(0, 5000).Select(_ => new Product()));
        using CancellationTokenSource stop = new();
        int updates = 0;
        Task others = Task.Run(async () =>
        {
            for (; !stop.IsCancellationRequested; updates++)
            {
                await using ShopDb db = ShopDb.On(Store);
                await db
                    .Products.Where(one => one.Id == 2500)
                    .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1));
                await SaveAsync(new Product { Name = "new" });
            }
        });
        await Wait.UntilAsync(() => updates > 0, () => "no update");

        int deleted = await Open().Products.Where(one => one.Name == "" && one.Id != 2500).ExecuteDeleteAsync();
        await stop.CancelAsync();
        await others;

        Assert.That(deleted, Is.EqualTo(4999));
        Assert.That((await Open().Products.SingleAsync(one => one.Name == "")).Stock, Is.EqualTo(updates));
        Assert.That(await Open().Products.CountAsync(), Is.EqualTo(updates + 1));
    }
}
