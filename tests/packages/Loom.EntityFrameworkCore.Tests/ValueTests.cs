using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: keys and values of each kind are generated, found and computed correctly, or are rejected.</summary>
public sealed class ValueTests : ShopTests
{
    [Test]
    public async Task Find_seeks_a_key_of_any_type()
    {
        await FindAsync(7);
        await FindAsync(7L);
        await FindAsync((short)7);
        await FindAsync("seven");
        await FindAsync(Guid.NewGuid());
        await FindAsync(DayOfWeek.Friday);
        await FindAsync(new DateOnly(2027, 1, 2));
        await FindAsync(new DateTime(2027, 1, 2));
        await FindAsync(7.5m);
        await FindAsync(new byte[] { 7 });
        await FindAsync(new Uri("https://example.org/7"));

        async Task FindAsync<T>(T key)
        {
            List<string> log = [];
            DbContext db = OpenModel(
                model => model.Entity<Keyed<T>>().ToTable("Of" + typeof(T).Name, typeof(T).Name),
                options => options.LogTo(log.Add)
            );
            db.Add(new Keyed<T> { Id = key });
            await db.SaveChangesAsync();
            db.ChangeTracker.Clear();

            Assert.That(await db.FindAsync<Keyed<T>>(key), Is.Not.Null);
            Assert.That(log, Has.Some.Contain("by its key (Id)"), typeof(T).Name);
        }
    }

    [Test]
    public async Task The_concrete_tables_of_a_hierarchy_share_their_ids()
    {
        DbContext db = OpenModel(model =>
        {
            model.Entity<Keyed<int>>().UseTpcMappingStrategy().ToTable("Bases");
            model.Entity<Derived>();
        });
        foreach (Keyed<int> row in new[] { new Keyed<int>(), new Derived(), new Keyed<int>() })
        {
            db.Add(row);
            await db.SaveChangesAsync();
        }

        Assert.That(await db.Set<Keyed<int>>().Select(one => one.Id).ToListAsync(), Is.EquivalentTo([1, 2, 3]));
    }

    [Test]
    public async Task Concurrent_inserts_behind_a_high_given_id_raise_the_counter_once()
    {
        await SaveAsync(new Product { Id = 1_000_000_000 });

        Product[] saved = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => SaveAsync(new Product())));

        Assert.That(saved.Select(one => one.Id), Is.Unique.And.All.InRange(1_000_000_001, 1_000_001_000));
    }

    [Test]
    public async Task Arithmetic_is_rejected_where_a_converter_would_change_its_result()
    {
        DbContext db = OpenModel(model =>
        {
            model.Entity<Product>().Property(one => one.Stock).HasConversion<string>();
            model
                .Entity<Product>()
                .Property(one => one.Price)
                .HasConversion(euros => (long)(euros * 100), cents => cents / 100m);
        });
        db.Add(new Product { Stock = 10, Price = 10 });
        await db.SaveChangesAsync();
        DbSet<Product> products = db.Set<Product>();
        Func<Task>[] wrong =
        [
            () => products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1)),
            () => products.SumAsync(one => one.Stock),
            () => products.Select(one => -one.Stock).ToListAsync(),
            () => products.SumAsync(one => one.Price + one.Id),
            () => products.SumAsync(one => (double)one.Price),
            () => products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Price, one => one.Price * 1.1m)),
        ];

        foreach ((int position, Func<Task> call) in wrong.Index())
        {
            await Assert.ThatAsync(
                () => call(),
                Throws.TypeOf<NotSupportedException>().With.Message.Contain("converter"),
                $"call {position}"
            );
        }

        await products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Price, one => one.Price + 1.5m));
        Assert.That(await products.Select(one => one.Price).SingleAsync(), Is.EqualTo(11.5m));
        Assert.That(await products.SumAsync(one => one.Price * (one.Id + 1)), Is.EqualTo(23m));
        Assert.That(await products.SumAsync(one => one.Id * one.Price), Is.EqualTo(11.5m));
        Assert.That(await products.CountAsync(one => "#" + one.Stock == "#10"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_list_is_compared_with_exactly_its_elements()
    {
        DbContext db = OpenModel(model =>
        {
            model.Entity<Product>().Property(one => one.Name).HasConversion(name => "hash of " + name, hash => hash);
            model.Entity<Product>().Property<byte>("Level");
            model.Entity<Product>().Property<double>("Weight");
        });
        db.Add(new Product { Name = "a" }).Property("Level").CurrentValue = (byte)1;
        db.Add(new Product { Name = "b" }).Property("Weight").CurrentValue = double.PositiveInfinity;
        await db.SaveChangesAsync();
        DbSet<Product> products = db.Set<Product>();
        byte[] levels = [1];
        HashSet<string> names = ["a", "\ud800"];
        IEnumerable<double> weights = [double.PositiveInfinity, double.NaN];

        Assert.That(
            (await products.SingleAsync(one => !levels.Contains(EF.Property<byte>(one, "Level")))).Name,
            Is.EqualTo("b")
        );
        Assert.That((await products.SingleAsync(one => names.Contains(one.Name))).Name, Is.EqualTo("a"));
        Assert.That(
            (await products.SingleAsync(one => weights.Contains(EF.Property<double>(one, "Weight")))).Name,
            Is.EqualTo("b")
        );
    }

    [Test]
    public async Task No_error_quotes_a_stored_value()
    {
        await SaveAsync(new Product { Name = "SECRET" });

#pragma warning disable CA1305
        LoomDbException error = await FailureOfAsync(() => Open().Products.CountAsync(one => int.Parse(one.Name) > 1));
#pragma warning restore CA1305

        Assert.That(error.ToString(), Does.Contain("FormatException").And.Not.Contain("SECRET"));
    }

    [Test]
    public async Task A_text_that_no_index_can_hold_is_named_as_such()
    {
        await SaveAsync(new Product { Name = new('A', 30_000) });

        LoomDbException error = await FailureOfAsync(() => SaveAsync(new Product { Name = new('a', 70_000) }));

        Assert.That(error.ConstraintName, Is.EqualTo("IX_Products_Name"));
    }

    [Test]
    public async Task A_list_keeps_a_local_time_without_its_offset_and_may_default_to_an_empty_array()
    {
        DbContext old = OpenModel(model => model.Entity<Product>());
        old.Add(new Product());
        await old.SaveChangesAsync();
        DbContext db = OpenModel(model =>
            model.Entity<Product>().PrimitiveCollection<List<DateTime>>("Times").IsRequired().HasDefaultValueSql("'{}'")
        );
        db.Add(new Product()).Property("Times").CurrentValue = new List<DateTime>
        {
            new(2027, 1, 2, 0, 30, 0, DateTimeKind.Local),
        };
        await db.SaveChangesAsync();

        List<List<DateTime>> lists = await db.Set<Product>()
            .Select(one => EF.Property<List<DateTime>>(one, "Times"))
            .ToListAsync();

        Assert.That(
            lists.SelectMany(list => list).Select(one => one.ToString("O")),
            Is.EqualTo(["2027-01-02T00:30:00.0000000"])
        );
    }

    public class Keyed<T>
    {
        public T Id { get; set; } = default!;
    }

    public sealed class Derived : Keyed<int>;
}
