using System.Globalization;
using System.Text.Json;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a query uses keys and indexes, shows its plan, and stays within its memory and its time.</summary>
public sealed class QueryTests : ShopTests
{
    private static readonly int[] SomeIds = [1, 2];

    private static readonly string?[] SomeMails = ["a", "b"];

    private static readonly (string Plan, Func<ShopDb, IQueryable> Query)[] Plans =
    [
        ("Seek Orders AS o by its key (Id)", db => db.Orders.Where(one => SomeIds.Contains(one.Id))),
        ("Seek Orders AS o by the index IX_Orders_PlacedAt (PlacedAt)", db =>
            db.Orders.Where(one => one.PlacedAt > DateTime.UtcNow.AddDays(-1))
        ),
        ("Seek Products AS p by the index IX_Products_Name (Name)", db =>
            db.Products.Where(one => one.Name.StartsWith("pe"))
        ),
        ("Seek Customers AS c by the index IX_Customers_Email_all (Email)", db =>
            db.Customers.Where(one => one.Email == null)
        ),
        ("Scan Orders AS o in the order of the index IX_Orders_PlacedAt", db =>
            db.Orders.OrderByDescending(one => one.PlacedAt).Take(5)
        ),
        ("Seek Lines AS l by its key (OrderId), for each outer row", db =>
            db.Orders.Include(one => one.Lines).ThenInclude(one => one.Product).Where(one => one.Id == 1)
        ),
        ("Seek Orders AS o by the index IX_Orders_CustomerId (CustomerId), for each outer row", db =>
            db.Customers.Include(one => one.Orders.OrderBy(order => order.PlacedAt).Take(2))
        ),
        ("Seek Orders AS o by the index IX_Orders_CustomerId (CustomerId), for each outer row", db =>
            db.Orders.Where(one => one.Customer!.Email == "x")
        ),
        ("Seek Orders AS o by the index IX_Orders_CustomerId (CustomerId), for each outer row", db =>
            db.Orders.Where(one => one.Customer!.Name == "not indexed")
        ),
        ("Seek Customers AS c by the index IX_Customers_Email_all (Email)", db =>
            db.Customers.Where(one => SomeMails.Contains(one.Email))
        ),
        ("Seek Orders AS o0 by the index IX_Orders_Number (Number), for each outer row", db =>
            db.Orders.Where(one => db.Orders.Any(other => other.Number == one.Number))
        ),
        ("Scan Lines AS l, once, and keep the rows in a hash table", db =>
            db.Products.Where(one => db.Lines.Any(line => line.Quantity == one.Stock))
        ),
    ];

    [TestCaseSource(nameof(Plans))]
    public void ToQueryString_shows_the_key_or_the_index((string Plan, Func<ShopDb, IQueryable> Query) one) =>
        Assert.That(one.Query(Open()).ToQueryString(), Does.Contain(one.Plan));

    [Test]
    public async Task Like_ignores_case_only_in_a_context_that_asks_for_it()
    {
        await SaveManyAsync([new Product { Name = "Pear" }, new Product { Name = "pe_r" }]);

        Assert.That(await CountAsync(Open()), Is.EqualTo((1, 0)));
        Assert.That(await CountAsync(Open(loom => loom.UseCaseInsensitiveLike())), Is.EqualTo((2, 1)));
        Assert.That(await CountAsync(Open()), Is.EqualTo((1, 0)));

        static async Task<(int, int)> CountAsync(ShopDb db) =>
            (
                await db.Products.CountAsync(one => EF.Functions.Like(one.Name, "pe%")),
                await db.Products.CountAsync(one => EF.Functions.Like(one.Name, "PE!_R", "!"))
            );
    }

    [Test]
    public async Task Nulls_sort_last_in_a_context_that_asks_for_it()
    {
        await SaveAsync(new Customer { Name = "a", Orders = [new() { Number = 2 }, new(), new() { Number = 1 }] });
        ShopDb db = Open(loom => loom.UseNullsLast());
        IQueryable<int?> numbers = db.Orders.Select(one => one.Number);

        Assert.That(await numbers.Order().ToListAsync(), Is.EqualTo(new int?[] { 1, 2, null }));
        Assert.That(await numbers.OrderDescending().Take(2).ToListAsync(), Is.EqualTo(new int?[] { null, 2 }));
        Assert.That(await numbers.Order().LastAsync(), Is.Null);
        Assert.That(
            await db
                .Customers.AsSplitQuery()
                .Select(one => one.Orders.OrderBy(x => x.Number).Select(x => x.Number).Take(2).ToList())
                .SingleAsync(),
            Is.EqualTo(new int?[] { 1, 2 })
        );
        Assert.That(await Open().Orders.Select(one => one.Number).Order().FirstAsync(), Is.Null);
        await db.Orders.OrderBy(one => one.Number).Take(1).ExecuteDeleteAsync();
        Assert.That(await numbers.ToListAsync(), Is.EquivalentTo(new int?[] { 2, null }));
    }

    [Test]
    public async Task A_method_of_a_number_that_is_stored_by_a_cast_gets_the_number_of_the_model()
    {
        DbContext db = OpenModel(model =>
        {
            model.Entity<Product>().Property<ulong?>("Snowflake").HasConversion<long>();
            model.Entity<Product>().Property(one => one.Stock).HasConversion(stock => stock + 1, stock => stock - 1);
        });
        db.Add(new Product()).Property("Snowflake").CurrentValue = ulong.MaxValue;
        db.Add(new Product());
        await db.SaveChangesAsync();
        IQueryable<IGrouping<int, Product>> all = db.Set<Product>().GroupBy(one => 1);

#pragma warning disable CA1305 // Loom runs this call, and applications write it without a culture.
        Assert.That(
            await all.Select(g => g.Max(one => EF.Property<ulong?>(one, "Snowflake").ToString())).SingleAsync(),
            Is.EqualTo($"{ulong.MaxValue}")
        );
#pragma warning restore CA1305
        Assert.That(
            await all.Select(g => g.Select(one => Math.Abs(one.Stock)).Distinct().Count()).SingleAsync(),
            Is.EqualTo(1)
        );
    }

    [Test]
    public async Task A_null_that_another_release_has_written_is_named_by_its_column()
    {
        DbContext old = OpenModel(model => model.Entity<Product>());
        await old.Database.MigrateAsync();
        DbContext later = OpenModel(model => model.Entity<Product>().Property(one => one.Name).IsRequired(false));
        later.Add(new Product { Name = null! });
        await later.SaveChangesAsync();

        await Assert.ThatAsync(
            () => old.Set<Product>().ToListAsync(),
            Throws.InvalidOperationException.With.Message.StartsWith("The column Name is null")
        );
    }

    [Test]
    public async Task A_half_is_rounded_to_even_unless_the_query_asks_for_the_way_of_SQL()
    {
        await SaveAsync(new Product { Price = 25.61m });
        DbSet<Product> products = Open().Products;

        Assert.That(await products.SumAsync(one => Math.Round(one.Price / 2, 2)), Is.EqualTo(12.80m));
        Assert.That(
            await products.SumAsync(one => Math.Round(one.Price / 2, 2, MidpointRounding.AwayFromZero)),
            Is.EqualTo(12.81m)
        );
    }

    [TestCase("null")]
    [TestCase("""{ "a": [1, 2.50, "é"], /* why */ }""")]
    public async Task A_JSON_document_comes_back_as_it_was_written(string text)
    {
        using JsonDocument document = JsonDocument.Parse(
            text,
            new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip }
        );
        DbContext db = OpenModel(model => model.Entity<Form>().Property(one => one.Document).HasColumnType("jsonb"));
        db.AddRange(new Form(1, document, document.RootElement), new Form(2, null, null));
        await db.SaveChangesAsync();

        Form[] read = await db.Set<Form>().AsNoTracking().OrderBy(one => one.Id).ToArrayAsync();

        Assert.That(read[0].Document!.RootElement.GetRawText(), Is.EqualTo(text));
        Assert.That(read[0].Element!.Value.GetRawText(), Is.EqualTo(text));
        Assert.That(read[1], Is.EqualTo(new Form(2, null, null)));
    }

    [Test]
    public async Task A_list_of_tuples_finds_the_rows_that_have_all_items_of_one()
    {
        await SaveManyAsync([
            new Product { Name = "a", Stock = 1 },
            new Product { Name = "a", Stock = 2 },
            new Product { Name = "b", Stock = 2 },
        ]);
        List<(string, int)> wanted = [("a", 1), ("b", 2), ("b", 1)];
        IQueryable<int> ids = Open()
            .Products.Where(one => wanted.Contains(ValueTuple.Create(one.Name, one.Stock)))
            .Select(one => one.Id);

        Assert.That(await ids.ToListAsync(), Is.EqualTo([1, 3]));
        wanted = [("a", 2)];
        Assert.That(await ids.ToListAsync(), Is.EqualTo([2]));
    }

    [Test]
    public async Task The_log_has_the_plan_and_no_value_of_a_parameter()
    {
        List<string> log = [];
        await using ShopDb db = new(new DbContextOptionsBuilder().UseLoom(Store).LogTo(log.Add).Options);
        string secret = "hunter2";

        _ = await db.Products.Where(one => one.Name == secret).ToListAsync();

        Assert.That(
            string.Concat(log),
            Does.Contain("-- Seek Products AS p by the index IX_Products_Name").And.Not.Contain(secret)
        );
    }

    [Test]
    public async Task A_query_gives_the_same_rows_while_the_store_lacks_its_index()
    {
        await SaveManyAsync(Enumerable.Range(0, 60).Select(i => new Product { Name = $"{"aÁb_"[i % 4]}{i % 7}" }));
        ShopDb db = Open();
        IQueryable<int> query = db
            .Products.Where(one => db.Products.Count(other => other.Name == one.Name) > 2)
            .OrderByDescending(one => one.Name)
            .ThenBy(one => one.Id)
            .Take(9)
            .Select(one => one.Id);
        List<int> before = await query.ToListAsync();

        MapKeys map = new("db/Products");
        StoredIndex index = StoredIndex.ReadAll(Store.Range(StoredIndex.Query(map.Records))).Single();
        await Store.TransactAsync(new Transaction([], [IndexOperation.Of(IndexAction.Drop, map, index.Id)], []));

        Assert.That(await query.ToListAsync(), Has.Count.EqualTo(9).And.EqualTo(before));
    }

    [Test]
    public async Task No_function_depends_on_the_culture_of_the_server()
    {
        await SaveAsync(new Product { Name = "title", Price = 1.5m });
        CultureInfo.CurrentCulture = new("tr-TR");

#pragma warning disable CA1304, CA1305, CA1311 // This is what applications write.
        string found = await Open()
            .Products.Where(one =>
                EF.Functions.ILike(one.Name, "T_TLE") && LoomDbFunctionsExtensions.ILike(EF.Functions, one.Name, "%IT%")
            )
            .Select(one => one.Name.ToUpper() + one.Price.ToString())
            .SingleAsync();
#pragma warning restore CA1304, CA1305, CA1311

        Assert.That(found, Is.EqualTo("TITLE1.50"));
    }

    [Test]
    public async Task A_sort_beyond_its_memory_fails_and_each_piece_of_advice_works()
    {
        await SaveManyAsync(Enumerable.Range(0, 1000).Select(i => new Product { Stock = -i }));
        ShopDb db = Open(loom => loom.MaxQueryBytes(100_000));

        LoomDbException error = await FailureOfAsync(() => db.Products.OrderBy(one => one.Stock).ToListAsync());

        Assert.That(error.SqlState, Is.EqualTo(LoomSqlStates.OutOfMemory));
        Assert.That(
            (await db.Products.OrderBy(one => one.Stock).Take(3).ToListAsync()).Select(one => one.Id),
            Is.EqualTo([1000, 999, 998])
        );
        Assert.That(await db.Products.OrderBy(one => one.Id).ToListAsync(), Has.Count.EqualTo(1000));
        Assert.That(
            await Open(loom => loom.MaxQueryBytes(10_000_000)).Products.OrderBy(one => one.Stock).ToListAsync(),
            Has.Count.EqualTo(1000)
        );
    }

    [Test]
    public async Task A_long_result_is_read_at_one_revision_while_its_reader_writes()
    {
        await SaveManyAsync(Enumerable.Range(0, 1000).Select(_ => new Product()));
        ShopDb db = Open(loom => loom.MaxQueryBytes(100_000));
        int count = 0;

        await foreach (Product product in db.Products.AsNoTracking().AsAsyncEnumerable())
        {
            count++;
            if (product.Id == 1)
            {
                await Open().Products.ExecuteDeleteAsync();
            }
        }

        Assert.That((count, await db.Products.CountAsync()), Is.EqualTo((1000, 0)));
    }

    [Test]
    public async Task An_endless_join_ends_with_its_token_or_its_timeout_and_lets_others_run()
    {
        await SaveManyAsync(Enumerable.Range(0, 1000).Select(_ => new Product()));
        using CancellationTokenSource stop = new();
        Task cancelled = Endless(Open(loom => loom.CommandTimeout(0))).LongCountAsync(stop.Token);

        Assert.That(
            await StateOfAsync(() => Endless(Open(loom => loom.CommandTimeout(1))).LongCountAsync()),
            Is.EqualTo(LoomSqlStates.QueryCanceled)
        );
        Assert.That(await Open().Products.CountAsync(one => one.Stock == 0), Is.EqualTo(1000));
        await stop.CancelAsync();
        await Assert.ThatAsync(() => cancelled, Throws.InstanceOf<OperationCanceledException>());

        static IQueryable<int> Endless(ShopDb db) =>
            from a in db.Products
            from b in db.Products
            from c in db.Products
            from d in db.Products
            select a.Id;
    }

    [Test]
    public async Task A_value_on_which_a_function_fails_gives_an_error_of_the_database()
    {
        await SaveAsync(new Product { Name = "pear", Stock = int.MaxValue });
        ShopDb db = Open();

        Assert.That(
            await StateOfAsync(() => db.Products.CountAsync(one => 1 / (one.Id - 1) > 0)),
            Is.EqualTo(LoomSqlStates.DivisionByZero)
        );
        Assert.That(
            await StateOfAsync(() => db.Products.CountAsync(one => one.Name.PadLeft(one.Stock) == "")),
            Is.EqualTo(LoomSqlStates.OutOfMemory)
        );
        Assert.That(
            await StateOfAsync(() => db.Products.CountAsync(one => Guid.Parse(one.Name) == Guid.Empty)),
            Is.EqualTo(LoomSqlStates.DataException)
        );
        Assert.That(
            await StateOfAsync(() =>
                db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1))
            ),
            Is.EqualTo(LoomSqlStates.NumericValueOutOfRange)
        );
    }

    public sealed record Form(int Id, JsonDocument? Document, JsonElement? Element);
}
