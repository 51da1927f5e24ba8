using System.Text;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Jobs;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: SaveChanges is one commit, and enforces the model with the errors of PostgreSQL.</summary>
public sealed class SavingTests : ShopTests
{
    [Test]
    public async Task A_graph_gets_its_ids_and_is_written_at_one_revision()
    {
        Customer ann = await SaveAsync(
            new Customer { Name = "Ann", Orders = [new() { Lines = [new() { Product = new() }] }, new()] }
        );

        IEnumerable<KeyValue> rows = Store
            .Range(KeyRange.Prefix("db/"))
            .KeyValues.Where(one => Encoding.UTF8.GetString(one.Key.Span).Contains("/r/", StringComparison.Ordinal));
        Assert.That(ann.Orders.Select(one => (one.Id, one.CustomerId)), Is.EqualTo([(1, 1), (2, 1)]));
        Assert.That(ann.Orders[0].PlacedAt, Is.EqualTo(DateTime.UtcNow).Within(TimeSpan.FromMinutes(10)));
        Assert.That(rows.CountBy(one => one.ModRevision).Single().Value, Is.EqualTo(5));
    }

    [Test]
    public async Task Ids_rise_across_servers_and_start_above_given_ones()
    {
        await using ShopDb other = ShopDb.On(Test.StartProcess().Store);
        int first = (await SaveAsync(new Product())).Id;
        Product second = other.Add(new Product()).Entity;
        await other.SaveChangesAsync();
        int third = (await SaveAsync(new Product())).Id;
        await SaveAsync(new Product { Id = 500 });

        Assert.That((first, second.Id, third), Is.EqualTo((1, 2, 3)));
        Assert.That((await SaveAsync(new Product())).Id, Is.EqualTo(501));
    }

    [Test]
    public async Task Two_writers_of_different_columns_keep_both_changes()
    {
        await SaveAsync(new Product { Name = "pear" });
        ShopDb first = Open();
        ShopDb second = Open();
        (await first.Products.SingleAsync()).Stock = 7;
        (await second.Products.SingleAsync()).Price = 2.345m;

        await first.SaveChangesAsync();
        await second.SaveChangesAsync();

        Assert.That(
            await Open().Products.Select(one => new { one.Stock, one.Price }).SingleAsync(),
            Is.EqualTo(new { Stock = 7, Price = 2.35m })
        );
    }

    [Test]
    public async Task A_row_version_changes_with_each_write_also_of_ExecuteUpdate()
    {
        await SaveAsync(new Account { Id = "a" });
        ShopDb stale = Open();
        Account account = await stale.Accounts.SingleAsync();
        await Open().Accounts.ExecuteUpdateAsync(set => set.SetProperty(one => one.Balance, 5));
        account.Balance = 1;
        stale.Add(new Product());

        await Assert.ThatAsync(() => stale.SaveChangesAsync(), Throws.TypeOf<DbUpdateConcurrencyException>());
        Assert.That(await Open().Products.CountAsync(), Is.Zero);
        await stale.Entry(account).ReloadAsync();
        account.Balance++;
        await stale.SaveChangesAsync();
        Assert.That((await Open().Accounts.SingleAsync()).Balance, Is.EqualTo(6));
    }

    [TestCaseSource(nameof(Faults))]
    public async Task A_row_that_breaks_a_rule_saves_nothing_and_names_the_rule(
        object entity,
        string state,
        string rule
    )
    {
        await SaveAsync(new Customer { Name = "Ann", Email = "a@x" });
        ShopDb db = Open();
        db.AddRange(new Account { Id = "a" }, entity);

        DbUpdateException error = (await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync()))!;

        LoomDbException cause = (LoomDbException)error.InnerException!;
        Assert.That((cause.SqlState, cause.ConstraintName ?? cause.ColumnName), Is.EqualTo((state, rule)));
        Assert.That(cause.Message, Does.Contain("Nothing was applied").And.Not.Contain("a@x"));
        Assert.That(error.Entries.Select(one => one.Entity), Does.Contain(entity));
        Assert.That(await db.Accounts.CountAsync(), Is.Zero);
    }

    [Test]
    public async Task A_filtered_unique_index_skips_nulls_and_the_rows_outside_its_filter()
    {
        await SaveManyAsync([new Customer { Name = "a" }, new Customer { Name = "b" }]);
        await SaveAsync(
            new Customer
            {
                Name = "c",
                Email = "x",
                IsDeleted = true,
            }
        );
        await SaveAsync(new Customer { Name = "d", Email = "x" });

        Assert.That(await Open().Customers.CountAsync(one => one.Email == "x"), Is.EqualTo(2));
        Assert.That(
            await StateOfAsync(() =>
                Open().Customers.ExecuteUpdateAsync(set => set.SetProperty(one => one.IsDeleted, false))
            ),
            Is.EqualTo(LoomSqlStates.UniqueViolation)
        );
    }

    [Test]
    public async Task A_delete_cascades_to_rows_that_were_never_loaded_and_stops_at_a_restriction()
    {
        await SaveAsync(new Customer { Name = "Ann", Orders = [new() { Lines = [new() { Product = new() }] }] });
        ShopDb db = Open();

        Assert.That(
            await StateOfAsync(() => db.Products.ExecuteDeleteAsync()),
            Is.EqualTo(LoomSqlStates.ForeignKeyViolation)
        );
        db.Remove(await db.Customers.SingleAsync());
        await db.SaveChangesAsync();

        Assert.That(
            (await db.Orders.CountAsync(), await db.Lines.CountAsync(), await db.Products.CountAsync()),
            Is.EqualTo((0, 0, 1))
        );
    }

    [Test]
    public async Task A_job_commits_with_its_rows_and_knows_their_ids()
    {
        JobQueue queue = Store.Jobs("mail");
        ShopDb db = Open();
        Customer ann = db.Add(new Customer { Name = "Ann" }).Entity;
        string id = "";

        await db.SaveChangesAsync(t => id = t.Enqueue(queue, new Mail(), new() { Id = $"customer-{ann.Id}" }));
        await db.SaveChangesAsync(t => t.Enqueue(queue, new Mail(), new() { Id = "alone" }));
        Customer tooLong = db.Add(new Customer { Name = "a name that is too long" }).Entity;
        await FailureOfAsync(() => db.SaveChangesAsync(t => t.Enqueue(queue, new Mail(), new() { Id = "lost" })));

        Assert.That((id, tooLong.Id), Is.EqualTo(("customer-1", 0)));
        Assert.That(await queue.GetAsync(id), Is.Not.Null);
        Assert.That(await queue.GetAsync("alone"), Is.Not.Null);
        Assert.That(await queue.GetAsync("lost"), Is.Null);
    }

    [Test]
    public async Task A_job_in_a_transaction_is_enqueued_by_its_commit_and_undone_by_a_savepoint()
    {
        JobQueue queue = Store.Jobs("mail");
        ShopDb db = Open();
        await db.Database.BeginTransactionAsync();
        for (int i = 0; i < 3; i++)
        {
            await db.Database.CurrentTransaction!.CreateSavepointAsync("last");
            db.Add(new Product());
            await db.SaveChangesAsync(t => t.Enqueue(queue, new Mail(), new() { Id = $"job-{i}" }));
        }

        await db.Database.CurrentTransaction!.RollbackToSavepointAsync("last");
        Assert.That(await queue.GetAsync("job-0"), Is.Null);
        await db.Database.CommitTransactionAsync();

        Assert.That((await queue.ListAsync().ToListAsync()).Select(one => one.Id), Is.EquivalentTo(["job-0", "job-1"]));
        Assert.That(await db.Products.CountAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_context_goes_on_after_another_server_has_deleted_the_database()
    {
        await SaveAsync(new Customer { Name = "Ann", Email = "x" });
        await using ShopDb other = ShopDb.On(Test.StartProcess().Store);
        Assert.That(await other.Database.EnsureDeletedAsync(), Is.True);
        Assert.That(Store.Range(KeyRange.All).TotalCount, Is.Zero);

        Assert.That((await SaveAsync(new Customer { Name = "Bob", Email = "x" })).Id, Is.EqualTo(1));
        Assert.That(
            await StateOfAsync(() => SaveAsync(new Customer { Name = "Cy", Email = "x" })),
            Is.EqualTo(LoomSqlStates.UniqueViolation)
        );
    }

    private static IEnumerable<TestCaseData> Faults()
    {
        yield return Case(new Customer { Id = 1, Name = "Bob" }, LoomSqlStates.UniqueViolation, "PK_Customers");
        yield return Case(
            new Customer { Name = "Bob", Email = "a@x" },
            LoomSqlStates.UniqueViolation,
            "IX_Customers_Email"
        );
        yield return Case(
            new Order { CustomerId = 9 },
            LoomSqlStates.ForeignKeyViolation,
            "FK_Orders_Customers_CustomerId"
        );
        yield return Case(new Customer { Name = null! }, LoomSqlStates.NotNullViolation, "Name");
        yield return Case(new Customer { Name = "eleven long" }, LoomSqlStates.StringDataRightTruncation, "Name");
        yield return Case(new Customer { Name = "half \uD83D" }, LoomSqlStates.DataException, "Name");
        yield return Case(new Product { Price = 9999.995m }, LoomSqlStates.NumericValueOutOfRange, "Price");

        static TestCaseData Case(object entity, string state, string rule) =>
            new TestCaseData(entity, state, rule).SetArgDisplayNames(state, rule);
    }

    private sealed record Mail;
}
